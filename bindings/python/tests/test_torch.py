"""Datasets and checkpoints by themselves. torch_loader.py tests them with PyTorch."""

import io
import os
import threading
from unittest.mock import Mock

import pytest

from pydaos._native.library import lib
from pydaos.torch import Checkpoint, Dataset, IterableDataset
from pydaos.torch._samples import share_of

FILES = {"a": b"1", "d/b": b"", "d/e/c": b"333", "d/f": b"4444", "z": b"5" * 1_500_000}


@pytest.fixture
def root(fs, directory, name):
    fs.pipe({f"{directory}/{path}": data for path, data in FILES.items()})
    return f"/{name}"


def test_a_dataset_has_all_files_in_the_order_of_their_paths(root):
    dataset = Dataset("tank", "home", root, readdir_batch_size=1)
    dataset.worker_init(0)
    assert dataset.objects == [(f"{root}/{path}", len(data)) for path, data in FILES.items()]
    assert (len(dataset), list(dataset)) == (5, list(FILES.values()))
    assert Dataset(pool="tank", cont="home", path=root, transform_fn=len).__getitems__([3, 0, 3]) == [4, 1, 4]


def test_a_scan_covers_all_parts_of_a_wide_directory():
    dataset = Dataset("tank", "home", "/wide")
    with dataset._mount.open_directory("/wide") as directory:
        assert directory.part_count() > 1
    assert sorted(map(int, dataset)) == list(range(20))


@pytest.mark.parametrize("kind", [Dataset, IterableDataset])
def test_a_scan_with_one_worker_starts_no_thread(monkeypatch, kind):
    monkeypatch.setattr(threading, "Thread", None)
    assert len(kind("tank", "home", "/wide", readdir_workers=1).objects) == 20
    with pytest.raises(ValueError, match="readdir_workers"):
        kind("tank", "home", "/wide", readdir_workers=0)


def test_a_file_that_changed_after_the_scan_is_read_whole(fs, directory, root):
    dataset = Dataset("tank", "home", root)
    fs.pipe({f"{directory}/a": b"longer", f"{directory}/d/f": b"4"})
    assert dataset.__getitems__([0, 3]) == [b"longer", b"4"]
    fs.rm(f"{directory}/a")
    with pytest.raises(FileNotFoundError, match=f"{root}/a"):
        dataset.__getitems__([3, 0])


def test_a_batch_takes_one_call_and_opens_only_its_large_files(monkeypatch, root):
    dataset = Dataset("tank", "home", root)
    for function in ("dfs_sys_read_small", "dfs_lookup"):
        monkeypatch.setattr(lib, function, Mock(wraps=getattr(lib, function)))
    assert dataset.__getitems__(range(5)) == list(FILES.values())
    assert (lib.dfs_sys_read_small.call_count, lib.dfs_lookup.call_count) == (1, 1)


def test_an_iterable_dataset_yields_each_sample_once(root):
    dataset = IterableDataset("tank", "home", root, bytes, batch_size=2)
    assert list(dataset) == list(FILES.values())
    for workers in (1, 2, 7):
        assert [each for worker in range(workers) for each in share_of(dataset.objects, worker, workers)] == dataset.objects


def test_a_dataset_warns_of_the_option_that_it_ignores(root):
    with pytest.warns(UserWarning, match="dir_cache_size"):
        assert len(Dataset("tank", "home", root, dir_cache_size=1)) == len(FILES)


def test_a_dataset_rejects_a_wrong_place():
    with pytest.raises(ValueError, match="pool"):
        Dataset(cont="home")
    with pytest.raises(ValueError, match="slash"):
        Dataset("tank", "home", "relative")
    with pytest.raises(FileNotFoundError, match="tank/home/none"):
        Dataset("tank", "home", "/none")


@pytest.mark.parametrize("chunk_bytes", [0, 1000, 64 << 20])
def test_a_checkpoint_replaces_a_longer_one(fs, directory, name, chunk_bytes, stored):
    checkpoint = Checkpoint("tank", "home", f"/{name}", mode=0o600, transfer_chunk_size=chunk_bytes, chunks_limit=2)
    for data in (os.urandom(9000), os.urandom(4321), b""):
        with checkpoint.writer("run/model") as writer:
            assert writer.write(data[:10]) + writer.write(data[10:]) == writer.tell() == len(data)
        assert checkpoint.reader("run/model").read() == checkpoint.reader("run/model", io.BytesIO()).read() == data
    assert [(info["name"], info["mode"]) for info in fs.ls(f"{directory}/run")] == [(f"{directory}/run/model", 0o100600)]
    assert stored(f"{directory}/run") == ["model"]


def test_a_failed_checkpoint_leaves_the_earlier_one(fs, directory, name, stored):
    checkpoint = Checkpoint("tank", "home", f"/{name}", transfer_chunk_size=2)
    with checkpoint.writer("model") as writer:
        writer.write(b"good")
    with pytest.raises(ZeroDivisionError), checkpoint.writer("model") as writer:
        writer.write(b"partial") / 0
    writer = checkpoint.writer("model")
    writer._replacement.entry.close()
    writer.write(b"lost")
    with pytest.raises(OSError, match="model"):
        writer.close()
    assert fs.cat(f"{directory}/*") == {f"{directory}/model": b"good"}
    assert stored(directory) == ["model"]


def test_open_flags_decide_whether_a_checkpoint_may_exist(directory, name):
    with pytest.raises(FileNotFoundError):
        Checkpoint("tank", "home", f"/{name}", open_flags=os.O_RDWR).writer("model")
    checkpoint = Checkpoint("tank", "home", f"/{name}", open_flags=os.O_RDWR | os.O_CREAT | os.O_EXCL)
    first, second = checkpoint.writer("model"), checkpoint.writer("model")
    first.close()
    for late in (second.close, lambda: checkpoint.writer("model")):
        with pytest.raises(FileExistsError):
            late()


def test_datasets_and_checkpoints_close_with_their_block(root):
    with Dataset("tank", "home", root) as dataset, Checkpoint("tank", "home", root) as checkpoint:
        assert dataset[0] == checkpoint.reader("a").read()
    assert (dataset._mount._connection, checkpoint._mount._connection) == (None, None)
