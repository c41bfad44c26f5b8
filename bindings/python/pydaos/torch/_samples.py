"""Finds and reads the files of a dataset."""

from __future__ import annotations

import posixpath
import stat
from collections.abc import Sequence

from .._files.entry import TRANSFER_BYTES
from .._files.mount import Mount
from .._files.replacement import is_temporary
from .._native import abi
from .._native.concurrency import parallel_map

# A path in the container, and the size of the file.
Sample = tuple[str, int]

# Files of up to this size share requests. One call reads at most 32 MiB of them.
_SMALL_BYTES = 64 << 10
_SMALL_PER_CALL = 512


def connect(pool: str | None, cont: str | None, read_only: bool) -> Mount:
    """Connect now, so that a wrong name fails where it was given."""
    if pool is None or cont is None:
        raise ValueError("give the label or UUID of a pool and of a container")
    mount = Mount(str(pool), str(cont), read_only)
    mount.connect()
    return mount


def scan(mount: Mount, root: str, page_entries: int, workers: int) -> list[Sample]:
    """The files below a directory, and the symbolic links to files. They are sorted, so all ranks of a job number them alike."""

    def split(path: str) -> list[tuple[str, int]]:
        with mount.open_directory(path) as directory:
            return [(path, part) for part in range(directory.part_count())]

    def list_part(work: tuple[str, int]) -> list[tuple[str, abi.struct_stat]]:
        path, part = work
        with mount.open_directory(path) as directory:
            listed = directory.list(part, page_entries)
            return [(posixpath.join(path, name), attributes) for name, attributes in listed if not is_temporary(name)]

    samples: list[Sample] = []
    level = [root]
    while level:
        parts = [part for each in parallel_map(split, level, workers) for part in each]
        entries = [entry for each in parallel_map(list_part, parts, workers) for entry in each]
        level = [path for path, attributes in entries if stat.S_ISDIR(attributes.st_mode)]
        links = [path for path, attributes in entries if stat.S_ISLNK(attributes.st_mode)]
        entries += zip(links, parallel_map(mount.stat, links, workers))
        samples += [(path, attributes.st_size) for path, attributes in entries if stat.S_ISREG(attributes.st_mode)]
    return sorted(samples)


def read_batch(mount: Mount, samples: Sequence[Sample]) -> list[bytearray]:
    """The whole files. The small ones are read together, and the others in parallel."""
    small = [index for index, (_, size) in enumerate(samples) if size <= _SMALL_BYTES]
    found: dict[int, bytearray] = {}
    for start in range(0, len(small), _SMALL_PER_CALL):
        indices = small[start : start + _SMALL_PER_CALL]
        contents = mount.read_small([samples[index] for index in indices])
        found.update((index, data) for index, data in zip(indices, contents) if data is not None)
    others = [index for index in range(len(samples)) if index not in found]
    found.update(zip(others, parallel_map(lambda index: _read(mount, samples[index]), others)))
    return [found[index] for index in range(len(samples))]


def _read(mount: Mount, sample: Sample) -> bytearray:
    """The whole file. Its known size saves a round trip; one more byte shows whether it has grown since the scan."""
    path, size = sample
    with mount.open(path) as entry:
        if size < TRANSFER_BYTES and len(data := entry.read(0, size + 1)) <= size:
            return data
        return entry.read(0)


def share_of(samples: list[Sample], worker: int, workers: int) -> list[Sample]:
    """The consecutive samples of one worker. The shares differ by at most one."""
    return samples[len(samples) * worker // workers : len(samples) * (worker + 1) // workers]
