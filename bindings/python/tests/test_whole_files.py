"""Whole files appear atomically, with the attributes that a write in place would leave."""

import errno
import gzip
import os
from concurrent.futures import ThreadPoolExecutor

import pytest

from pydaos._files.entry import Entry
from pydaos.torch import Checkpoint, Dataset

SIZES = [0, 100, 200_000]
# One test replaces it.
WRITE = Entry.write


@pytest.fixture(params=["pipe", "open", "put", "copy", "options"])
def write(request, fs, name, tmp_path):
    def through_open(path, data):
        with fs.open(path, "wb", block_size=4096) as file:
            for start in range(0, len(data), 50_000):
                file.write(data[start : start + 50_000])

    def put(path, data):
        (tmp_path / "source").write_bytes(data)
        fs.put_file(str(tmp_path / "source"), path)

    def copy(path, data):
        mount, inner = fs._locate(f"tank/home/{name}.source")
        with mount.open(inner, os.O_WRONLY | os.O_CREAT | os.O_TRUNC) as entry:
            WRITE(entry, memoryview(data), 0)
        fs.cp_file(f"tank/home/{name}.source", path)

    def with_options(path, data):
        fs.pipe_file(path, data, block_size=4096)

    return {"pipe": fs.pipe_file, "open": through_open, "put": put, "copy": copy, "options": with_options}[request.param]


def test_a_reader_beside_a_writer_gets_whole_contents(fs, directory, write, stored):
    path, contents = f"{directory}/chunk", [bytes([size % 251 + 1]) * size for size in (10, 200_000, 3000, 70_000)]
    writer = ThreadPoolExecutor().submit(lambda: [write(path, content) for content in contents * 6])
    seen = set()
    while not writer.done():
        if seen or fs.exists(path):
            seen.add(fs.cat_file(path))
            assert fs.ls(directory, detail=False) == [path]
    writer.result()
    assert len(seen) > 1
    assert seen <= set(contents)
    assert stored(directory) == ["chunk"]


def test_a_failed_write_leaves_the_old_file(fs, directory, write, stored, monkeypatch):
    def full(*_):
        raise OSError(errno.ENOSPC, "full")

    fs.pipe_file(f"{directory}/file", b"old")
    monkeypatch.setattr(Entry, "write", full)
    with pytest.raises(OSError, match=r"full|write has failed"):
        write(f"{directory}/file", bytes(200_000))
    assert (stored(directory), fs.cat_file(f"{directory}/file")) == (["file"], b"old")


def test_a_replaced_file_keeps_its_attributes(fs, directory, write):
    mount, inner = fs._locate(f"{directory}/file")
    fs.pipe_file(f"{directory}/file", b"old")
    mount.chown(inner, 12, 34)
    mount.chmod(inner, 0o660)
    mount.set_xattr(inner, b"user.origin", b"lab")
    write(f"{directory}/file", b"new")
    info = fs.info(f"{directory}/file")
    assert (info["mode"] & 0o777, info["uid"], info["gid"], mount.xattrs(inner)) == (0o660, 12, 34, {b"user.origin": b"lab"})


def test_a_replaced_file_keeps_its_layout(fs, directory, write):
    mount, inner = fs._locate(f"{directory}/file")
    type(fs)(object_class="S1", chunk_size=8192).pipe_file(f"{directory}/file", b"old")
    with mount.open(inner) as old:
        write(f"{directory}/file", b"new")
        with mount.open(inner) as new:
            assert new.layout() == (old.layout()[0], 8192)


def test_a_transaction_keeps_the_permissions(fs, directory):
    mount, inner = fs._locate(f"{directory}/file")
    fs.pipe_file(f"{directory}/file", b"old")
    mount.chmod(inner, 0o600)
    with fs.transaction:
        fs.pipe_file(f"{directory}/file", b"new")
    assert fs.info(f"{directory}/file")["mode"] & 0o777 == 0o600


def test_compression_applies_to_a_whole_file(fs, directory):
    fs.pipe_file(f"{directory}/file.gz", b"text", compression="infer")
    assert gzip.decompress(fs.cat_file(f"{directory}/file.gz")) == b"text"


def test_an_unfinished_file_is_no_sample_and_moves_with_its_directory(fs, directory, stored):
    fs.mkdir(f"{directory}/old")
    with fs.open(f"{directory}/old/file", "wb", block_size=4) as file:
        file.write(b"unfinished")
        assert len(Dataset("tank", "home", directory.removeprefix("tank/home"))) == 0
        with pytest.raises(OSError, match="unfinished files"):
            fs.rmdir(f"{directory}/old")
        fs.mv(f"{directory}/old", f"{directory}/new", recursive=True)
    assert (stored(f"{directory}/new"), fs.cat_file(f"{directory}/new/file")) == (["file"], b"unfinished")


def test_an_open_file_appears_with_its_first_flush(fs, directory):
    fs.pipe_file(f"{directory}/log", b"old")
    with fs.open(f"{directory}/log", "wb", block_size=4) as file:
        file.write(b"first line")
        assert fs.cat_file(f"{directory}/log") == b"old"
        file.flush()
        assert fs.cat_file(f"{directory}/log") == b"first line"
        file.write(b", more")
    assert fs.cat_file(f"{directory}/log") == b"first line, more"


@pytest.mark.parametrize("size", SIZES)
def test_mode_create_does_not_replace(fs, directory, stored, size):
    fs.pipe_file(f"{directory}/file", b"a" * size, mode="create")
    with pytest.raises(FileExistsError):
        fs.pipe_file(f"{directory}/file", b"b" * size, mode="create")
    assert (stored(directory), fs.cat_file(f"{directory}/file")) == (["file"], b"a" * size)


def test_the_umask_of_the_moment_applies(fs, directory, write):
    before = os.umask(0o027)
    try:
        write(f"{directory}/new/file", b"x")
        Checkpoint("tank", "home", directory.removeprefix("tank/home")).writer("model").close()
    finally:
        os.umask(before)
    assert [fs.info(f"{directory}/{name}")["mode"] & 0o777 for name in ("new", "new/file", "model")] == [0o750, 0o640, 0o640]


def test_a_checkpoint_is_whole_beside_its_writer(directory):
    checkpoint, content = Checkpoint("tank", "home", directory.removeprefix("tank/home")), b"weights" * 1000

    def save():
        with checkpoint.writer("model") as file:
            file.write(content)

    save()
    writer = ThreadPoolExecutor().submit(lambda: [save() for _ in range(60)])
    seen = set()
    while not writer.done():
        seen.add(checkpoint.reader("model").read())
    writer.result()
    assert seen == {content}
