"""File objects: the buffered classes of `io` over an open entry."""

from __future__ import annotations

import contextlib
import errno
import io
import operator
import os
from typing import TYPE_CHECKING, Any

from .._native.errors import check_errno
from .entry import Entry
from .mount import Creation, Mount
from .replacement import Replacement

if TYPE_CHECKING:
    from _typeshed import ReadableBuffer, WriteableBuffer

# Formats such as HDF5 read small pieces at scattered offsets. Larger requests bypass the buffer.
_READ_BUFFER_BYTES = 128 << 10
# The default chunk size: one full update for one target.
_WRITE_BUFFER_BYTES = 1 << 20
_OFFSET_MAX = 2**63 - 1
_FLAGS = {"r": 0, "w": os.O_CREAT | os.O_TRUNC, "x": os.O_CREAT | os.O_EXCL, "a": os.O_CREAT}

# The garbage collector would release the handle of a forgotten file before it flushes the file's buffer.
_open_entries: set[Entry] = set()


def open_stream(mount: Mount, path: str, mode: str, creation: Creation, buffer_size: int | None, deferred: bool) -> io.BufferedIOBase:
    """Open a file in a binary mode of `open`. If it is `deferred`, what is written appears only with `commit`."""
    kind, is_update = mode.replace("b", "", 1).replace("+", "", 1), "+" in mode
    if kind not in _FLAGS:
        raise ValueError(f"invalid mode: {mode!r}")
    if kind == "r" and not is_update:
        return Reader(mount, path, buffer_size or _READ_BUFFER_BYTES)
    if deferred:
        if kind not in "wx" or is_update:
            raise ValueError(f"a transaction can only write whole files: open {mount.url(path)} with mode 'wb' or 'xb', not {mode!r}")
        replacement = Replacement.overwriting(mount, path, creation) if kind == "w" else None
        return DeferredWriter(replacement or Replacement(mount, path, kind == "x", creation), buffer_size or _WRITE_BUFFER_BYTES)
    if kind == "w" and not is_update and (replacement := Replacement.overwriting(mount, path, creation)):
        return ReplacingWriter(replacement, buffer_size or _WRITE_BUFFER_BYTES)
    raw = RawFile(mount.open(path, _FLAGS[kind] | (os.O_RDWR if is_update else os.O_WRONLY), creation), f"{kind}b{'+' * is_update}")
    return Updater(raw, buffer_size or _READ_BUFFER_BYTES) if is_update else Writer(raw, buffer_size or _WRITE_BUFFER_BYTES)


class RawFile(io.RawIOBase):
    """An entry with a position."""

    def __init__(self, entry: Entry, mode: str) -> None:
        super().__init__()
        self.entry, self.name, self.mode = entry, entry.url, mode
        self._position = entry.size() if "a" in mode else 0
        self.has_failed = False
        _open_entries.add(entry)

    def readable(self) -> bool:
        return "r" in self.mode or "+" in self.mode

    def writable(self) -> bool:
        return "r" not in self.mode or "+" in self.mode

    def seekable(self) -> bool:
        return True

    def seek(self, offset: int, whence: int = os.SEEK_SET, /) -> int:
        if whence not in (os.SEEK_SET, os.SEEK_CUR, os.SEEK_END):
            raise ValueError(f"invalid whence: {whence}")
        origin = self.entry.size() if whence == os.SEEK_END else self._position if whence == os.SEEK_CUR else 0
        self._position = self._checked(origin + operator.index(offset))
        return self._position

    def readinto(self, buffer: WriteableBuffer, /) -> int:
        count = self.entry.read_into(memoryview(buffer), self._position)
        self._position += count
        return count

    def readall(self) -> bytes:
        data = self.entry.read(self._position)
        self._position += len(data)
        return bytes(data)

    def write(self, data: ReadableBuffer, /) -> int:
        view = memoryview(data).cast("B")
        if "a" in self.mode:
            self._position = self.entry.size()
        try:
            self.entry.write(view, self._position)
        except BaseException:
            self.has_failed = True
            raise
        self._position += len(view)
        return len(view)

    def truncate(self, size: int | None = None, /) -> int:
        size = self._position if size is None else self._checked(operator.index(size))
        self.entry.truncate(size)
        return size

    def close(self) -> None:
        super().close()
        self.entry.close()
        _open_entries.discard(self.entry)

    def __del__(self) -> None:
        """The buffered file closes this one, after its flush. The garbage collector might finalize this one first."""

    def _checked(self, offset: int) -> int:
        if not 0 <= offset <= _OFFSET_MAX:
            check_errno(errno.EINVAL, self.name)
        return offset


class _Sized:
    """fsspec's functions expect this attribute."""

    @property
    def size(self: Any) -> int:
        """The present size of the file."""
        self.flush()
        return int(self.raw.entry.size())


class Reader(_Sized, io.BufferedReader):
    """A file in mode "rb". A pickled copy opens it again, at the same position."""

    def __init__(self, mount: Mount, path: str, buffer_size: int, position: int = 0) -> None:
        self._arguments = (mount, path, buffer_size)
        super().__init__(RawFile(mount.open(path), "rb"), buffer_size)
        self.seek(position)

    def __reduce_ex__(self, protocol: object) -> tuple[Any, ...]:
        return Reader, (*self._arguments, self.tell()), vars(self)


class Writer(_Sized, io.BufferedWriter):
    """A file in mode "wb", "xb" or "ab"."""


class Updater(_Sized, io.BufferedRandom):
    """A file in a mode with "+"."""


class ReplacingWriter(Writer):
    """A file in mode "wb". The old one stays until the first `flush` or `close`, and for good if a write has failed by then."""

    def __init__(self, replacement: Replacement, buffer_size: int) -> None:
        self._directory = replacement.follow_directory()
        _open_entries.add(self._directory)
        self._file = RawFile(replacement.entry, "wb")
        self._replacement: Replacement | None = replacement
        self._owner = os.getpid()
        super().__init__(self._file, buffer_size)

    def flush(self) -> None:
        super().flush()
        # A forked child finalizes its copy when it exits, while the parent may still be writing.
        if self._replacement and os.getpid() == self._owner:
            if self._file.has_failed:
                raise OSError(errno.EIO, "an earlier write has failed, so the file is not stored", self._file.name)
            self._replacement.publish()
            self._replacement = None

    def close(self) -> None:
        try:
            super().close()
        finally:
            if self._replacement and os.getpid() == self._owner:
                self._replacement.discard()
                self._replacement = None
            _open_entries.discard(self._directory)


class DeferredWriter(Writer):
    """A file of an fsspec transaction."""

    def __init__(self, replacement: Replacement, buffer_size: int) -> None:
        super().__init__(RawFile(replacement.entry, "wb"), buffer_size)
        self._replacement = replacement

    def commit(self) -> None:
        """Make the file appear."""
        self.close()
        self._replacement.commit()

    def discard(self) -> None:
        """Drop what was written."""
        with contextlib.suppress(OSError):
            self.close()
        self._replacement.discard()
