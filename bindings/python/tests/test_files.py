"""What fsspec's suite leaves out: reads, seeks, modes, moves and errors."""

import gc
import os
import pickle
import random
import shutil
import threading

import fsspec
import pytest

from pydaos._native import abi
from pydaos._native.concurrency import IN_FLIGHT
from pydaos._native.container import Container

DATA = bytes(range(256))


@pytest.fixture
def path(fs, directory):
    fs.pipe_file(f"{directory}/file", DATA)
    return f"{directory}/file"


def test_random_operations_give_the_results_of_a_local_file(fs, path, tmp_path):
    draw = random.Random(1)

    def read_into(file, size):
        buffer = bytearray(size)
        return file.readinto(buffer), buffer

    operations = [
        lambda file, size: file.read(size),
        lambda file, size: file.read(),
        lambda file, size: file.readline(size),
        lambda file, size: file.write(random.Random(size).randbytes(size)),
        lambda file, size: file.seek(size),
        lambda file, size: file.seek(size // 9, os.SEEK_END),
        lambda file, size: file.truncate(size),
        read_into,
    ]
    (tmp_path / "file").write_bytes(DATA)
    with fs.open(path, "r+b", block_size=4096) as ours, open(tmp_path / "file", "r+b", buffering=4096) as model:
        for _ in range(120):
            operation, size = draw.choice(operations), draw.choice([0, 1, 100, 5000, 1_100_000])
            assert (operation(ours, size), ours.tell()) == (operation(model, size), model.tell())
    assert fs.cat_file(path) == (tmp_path / "file").read_bytes()


def test_modes_are_those_of_open(fs, path):
    with fs.open(path, "w") as file:
        file.write("é\n")
    with fs.open(path, "a+b") as file:
        file.seek(0)
        file.write(b"more")
        assert file.size == 7
    assert fs.read_text(path) == "é\nmore"
    with fs.open(path) as file, pytest.raises(OSError, match="write"):
        file.write(b"x")
    with fs.open(path) as file, pytest.raises(OSError, match="Invalid argument"):
        file.seek(-1)
    with pytest.raises(ValueError, match="invalid mode"):
        fs.open(path, "rwb")


def test_ranges_count_as_slices(fs, path):
    bounds = [(None, None), (10, 20), (-5, None), (None, -250), (-999, 3), (20, 10), (250, 999), (999, None), (0, 2**62), (0, 0)]
    starts, ends = map(list, zip(*bounds))
    assert fs.cat_ranges([path] * len(bounds), starts, ends) == [DATA[start:end] for start, end in bounds]
    assert isinstance(fs.cat_ranges([path, f"{path}2"], 0, 1)[1], FileNotFoundError)
    assert fs.cat([path, f"{path}2"], on_error="omit") == {path: DATA}
    with pytest.raises(FileNotFoundError):
        fs.cat([path, f"{path}2"])


def test_ranges_are_read_in_parallel(fs, path, monkeypatch):
    barrier, cat_file = threading.Barrier(IN_FLIGHT, timeout=120), fs.cat_file
    monkeypatch.setattr(fs, "cat_file", lambda *request: (barrier.wait(), cat_file(*request))[1])
    assert b"".join(fs.cat_ranges([path] * IN_FLIGHT, range(IN_FLIGHT), range(1, IN_FLIGHT + 1))) == DATA[:IN_FLIGHT]


def test_errors_are_those_of_the_operating_system(fs, directory, path):
    for error, operation in [
        (FileNotFoundError, lambda: fs.open(f"{directory}/none")),
        (FileNotFoundError, lambda: fs.open(f"{directory}/none", "r+b")),
        (FileNotFoundError, lambda: fs.rm(f"{directory}/none")),
        (FileNotFoundError, lambda: fs.ls("tank/none")),
        (FileNotFoundError, lambda: fsspec.filesystem("daos", auto_mkdir=False).touch(f"{directory}/none/file")),
        (IsADirectoryError, lambda: fs.open(directory)),
        (IsADirectoryError, lambda: fs.open(directory, "wb")),
        (IsADirectoryError, lambda: fs.rm(directory)),
        (NotADirectoryError, lambda: fs.touch(f"{path}/below")),
        (NotADirectoryError, lambda: fs.rmdir(path)),
        (NotADirectoryError, lambda: fs.ls("tank/objects")),
        (FileExistsError, lambda: fs.mkdir(directory)),
        (FileExistsError, lambda: fs.makedirs(path, exist_ok=True)),
        (shutil.SameFileError, lambda: fs.cp(path, f"daos://{directory}/")),
    ]:
        with pytest.raises(error, match="tank/"):
            operation()
    with pytest.raises(OSError, match="names no container"):
        fs.rm("daos://tank", recursive=True)
    with pytest.raises(ValueError, match="zero byte"):
        fs.rm_file(f"{path}\0x")
    assert fs.cat_file(path) == DATA


def test_pools_and_containers_are_directories(fs):
    assert {"tank/home", "tank/objects"} <= set(fs.ls("daos://tank", detail=False))
    assert [fs.isdir(each) for each in ("tank", "daos://tank/home/", "none", "tank/none")] == [True, True, False, False]


def test_a_listing_has_all_pages_and_attributes(fs, directory):
    names = sorted(f"{directory}/é {index}" for index in range(130))
    for each in names:
        fs.pipe_file(each, b"abc")
    assert [(info["name"], info["size"], info["uid"]) for info in fs.ls(directory)] == [(each, 3, os.getuid()) for each in names]


def test_touch_without_truncate_keeps_the_data(fs, path):
    before = fs.modified(path)
    fs.touch(path, truncate=False)
    assert fs.modified(path) != before
    assert fs.cat_file(path) == DATA


def test_symbolic_links_to_files_are_followed(fs):
    assert [(info["name"], info["type"]) for info in fs.ls("tank/home/links")] == [
        ("tank/home/links/dangling", "other"),
        ("tank/home/links/file", "file"),
        ("tank/home/links/loop", "other"),
        ("tank/home/links/to-file", "file"),
    ]
    fs.pipe_file("tank/home/links/to-file", b"new")
    assert fs.cat_file("tank/home/links/file") == b"new"
    assert (fs.exists("tank/home/links/dangling"), fs.lexists("tank/home/links/dangling")) == (False, True)


def test_moves_follow_mv(fs, directory, path):
    fs.mv(path, f"daos://{path}")
    fs.mv(f"{directory}/*", f"{directory}/")
    fs.mv(path, f"{directory}/a/one")
    fs.mv(f"{directory}/a", f"{directory}/b")
    fs.mv(f"{directory}/b/*", f"{directory}/c/")
    fs.mv(f"{directory}/c", f"{directory}/b")
    with pytest.raises(OSError, match="Invalid argument"):
        fs.mv(f"{directory}/b", f"{directory}/b/c", recursive=True)
    assert fs.cat(directory, recursive=True) == {f"{directory}/b/c/one": DATA}
    fs.mv(f"{directory}/b", "tank/scratch/moved", recursive=True)
    assert (fs.ls(directory), fs.cat_file("tank/scratch/moved/c/one")) == ([], DATA)
    fs.rm("tank/scratch", recursive=True)
    assert fs.ls("tank/scratch") == []


def test_files_of_a_transaction_appear_at_its_end(fs, directory, path, stored):
    def write(data, fail):
        with fs.transaction:
            fs.pipe({path: data, f"{directory}/{data.decode()}": data})
            assert fs.cat_file(path) != data
            if fail:
                raise ZeroDivisionError

    write(b"kept", fail=False)
    with pytest.raises(ZeroDivisionError):
        write(b"dropped", fail=True)
    assert fs.cat(f"{directory}/*") == {path: b"kept", f"{directory}/kept": b"kept"}
    assert stored(directory) == ["file", "kept"]


def test_a_forgotten_file_is_flushed(fs, path):
    file = fs.open(path, "wb")
    file.write(b"buffered")
    file.cycle = file
    del file
    gc.collect()
    assert fs.cat_file(path) == b"buffered"


def test_file_systems_and_readers_can_be_pickled(fs, path):
    with fs.open(path) as file:
        file.seek(250)
        assert pickle.loads(pickle.dumps(file)).read() == DATA[250:]
    assert pickle.loads(pickle.dumps(fs)).cat_file(path) == DATA


def test_a_name_that_exists_is_no_pattern(fs, directory):
    fs.pipe({f"{directory}/{name}": name.encode() for name in ("run1", "run2", "run[1]", "run[2]", "d[1]/f", "d1/f")})
    assert fs.cat(f"{directory}/run[1]") == b"run[1]"
    fs.rm(f"{directory}/run[1]")
    fs.mv(f"{directory}/run[2]", f"{directory}/moved")
    fs.rm(f"{directory}/d[1]", recursive=True)
    assert fs.find(directory) == [f"{directory}/{name}" for name in ("d1/f", "moved", "run1", "run2")]
    fs.rm(f"{directory}/run[12]")
    assert len(fs.find(directory)) == 2


def test_a_name_that_looks_like_a_pattern_is_copied_like_any_other(fs, directory, tmp_path):
    fs.pipe({f"{directory}/{name}": name.encode() for name in ("f1", "f[1]", "d[1]/f", "d1/f", "into/other")})
    assert fs.glob(f"{directory}/f[1]") == [f"{directory}/f[1]"]
    fs.copy(f"{directory}/f[1]", f"{directory}/copy")
    fs.copy(f"{directory}/d[1]", f"{directory}/into", recursive=True)
    assert [fs.cat_file(f"{directory}/{name}") for name in ("copy", "into/d[1]/f")] == [b"f[1]", b"d[1]/f"]
    fs.get(f"{directory}/f[1]", tmp_path / "copy")
    fs.get(f"{directory}/d[1]", tmp_path / "new", recursive=True)
    assert [(tmp_path / name).read_bytes() for name in ("copy", "new/f")] == [b"f[1]", b"d[1]/f"]


@pytest.mark.parametrize("wrapper", ["blockcache", "filecache", "simplecache"])
def test_a_caching_wrapper_serves_the_second_read(fs, path, tmp_path, wrapper):
    def read():
        with fsspec.open(f"{wrapper}::daos://{path}", **{wrapper: {"cache_storage": str(tmp_path)}}) as file:
            file.seek(10)
            return file.read()

    assert read() == DATA[10:]
    with fsspec.open(f"{wrapper}::daos://{path}2", "wb", **{wrapper: {"cache_storage": str(tmp_path)}}) as file:
        file.write(b"through")
    fs.pipe_file(path, bytes(len(DATA)))
    assert (read(), fs.cat_file(f"{path}2")) == (DATA[10:], b"through")


def test_an_open_file_has_the_attributes_and_caches_of_fsspec(fs, path):
    with fs.open(path, block_size=64) as file, fs.open(path, block_size=64, cache_type="blockcache") as cached:
        assert [(each.fs, each.path, each.blocksize, each.read(3)) for each in (file, cached)] == [(fs, path, 64, DATA[:3])] * 2
        assert cached.cache.name == "blockcache"


def test_reconnects_after_an_eviction(fs):
    fs.pipe_file("tank/evicted/file", b"kept")
    evict = 1 << 5  # DAOS_COO_EVICT
    Container("tank", "evicted", abi.DAOS_COO_RW | evict).close()
    assert fs.cat_file("tank/evicted/file") == b"kept"
