"""Datasets whose samples are the files below a directory."""

from __future__ import annotations

import importlib.util
import warnings
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Any, Callable

from .._files.entry import PAGE_ENTRIES
from .._native.concurrency import IN_FLIGHT
from ._connected import Connected
from ._samples import Sample, connect, read_batch, scan, share_of

if not TYPE_CHECKING and importlib.util.find_spec("torch"):
    from torch.utils.data import Dataset as _MapBase
    from torch.utils.data import IterableDataset as _IterableBase
    from torch.utils.data import get_worker_info
else:
    # Without PyTorch there is no DataLoader, and so no worker: the datasets are a plain sequence and a plain iterable.
    _MapBase = object
    _IterableBase = object

    def get_worker_info() -> Any:
        return None


_BATCH_SAMPLES = 32


def _unchanged(data: bytearray) -> bytearray:
    return data


class _Files(Connected):
    """`objects` lists the path and the size of each sample. `transform_fn` turns the bytearray of a file into a sample.
    `readdir_workers` threads list the directories.

    `dir_cache_size` is accepted for programs that were written for DAOS. Setting it only warns: the client sizes its own directory cache.
    """

    def __init__(
        self,
        pool: str | None = None,
        cont: str | None = None,
        path: str | None = None,
        transform_fn: Callable[[bytearray], Any] = _unchanged,
        readdir_batch_size: int = PAGE_ENTRIES,
        dir_cache_size: int | None = None,
        readdir_workers: int = IN_FLIGHT,
    ) -> None:
        super().__init__()
        if dir_cache_size is not None:
            warnings.warn("dir_cache_size has no effect: the client sizes its own directory cache", stacklevel=2)
        root = "/" if path is None else str(path)
        if not root.startswith("/"):
            raise ValueError(f"the path {root!r} must begin with a slash, which is the root of the container")
        if readdir_batch_size < 1:
            raise ValueError(f"readdir_batch_size is {readdir_batch_size}, but must be at least 1")
        if readdir_workers < 1:
            raise ValueError(f"readdir_workers is {readdir_workers}, but must be at least 1")
        self._mount = connect(pool, cont, read_only=True)
        self._transform = transform_fn
        self.objects: list[Sample] = scan(self._mount, root, readdir_batch_size, readdir_workers)

    def worker_init(self, worker_id: int | None) -> None:
        """Connect a worker of a DataLoader, as its `worker_init_fn`. Without this, a worker connects at its first read."""
        self._mount.connect()

    def _load(self, samples: Sequence[Sample]) -> list[Any]:
        # Only the reads are parallel: a transform may draw random numbers, in an order that must be reproducible.
        return [self._transform(data) for data in read_batch(self._mount, samples)]


class Dataset(_Files, _MapBase):
    """A map-style dataset of the files below `path`, sorted by path. It works in forked and in spawned workers."""

    def __len__(self) -> int:
        return len(self.objects)

    def __getitem__(self, idx: int) -> Any:
        return self._load([self.objects[idx]])[0]

    def __getitems__(self, indices: Sequence[int]) -> list[Any]:
        """The samples of a batch. Small ones take one request per target."""
        return self._load([self.objects[index] for index in indices])


class IterableDataset(_Files, _IterableBase):
    """As `Dataset`, in the iterable style. It reads `batch_size` samples at a time. Each worker of a DataLoader yields its own share."""

    def __init__(
        self,
        pool: str | None = None,
        cont: str | None = None,
        path: str | None = None,
        transform_fn: Callable[[bytearray], Any] = _unchanged,
        readdir_batch_size: int = PAGE_ENTRIES,
        batch_size: int = _BATCH_SAMPLES,
        dir_cache_size: int | None = None,
        readdir_workers: int = IN_FLIGHT,
    ) -> None:
        if batch_size < 1:
            raise ValueError(f"batch_size is {batch_size}, but must be at least 1")
        super().__init__(pool, cont, path, transform_fn, readdir_batch_size, dir_cache_size, readdir_workers)
        self._batch_size = batch_size

    @property
    def workset(self) -> list[Sample]:
        """The samples that this process yields."""
        worker = get_worker_info()
        return self.objects if worker is None else share_of(self.objects, worker.id, worker.num_workers)

    def __iter__(self) -> Iterator[Any]:
        samples = self.workset
        for start in range(0, len(samples), self._batch_size):
            yield from self._load(samples[start : start + self._batch_size])
