"""Streams for `torch.save` and `torch.load`."""

from __future__ import annotations

import io
import os
import posixpath
from collections import deque
from concurrent.futures import Future, ThreadPoolExecutor
from typing import TYPE_CHECKING, BinaryIO

from .._files.entry import TRANSFER_BYTES
from .._files.mount import Creation, current_umask
from .._files.replacement import Replacement
from .._native.interruption import cancel_if_interrupted
from .._native.values import object_class_id
from ._connected import Connected
from ._samples import connect

if TYPE_CHECKING:
    from _typeshed import ReadableBuffer


class WriteBuffer(io.BufferedIOBase):
    """Made by `Checkpoint.writer`. Closing it replaces the file atomically.

    The earlier checkpoint of that name remains if a write fails, if the `with` block raises, or if the process dies.
    """

    def __init__(self, replacement: Replacement, chunk_bytes: int, chunks_limit: int, workers: int) -> None:
        super().__init__()
        self._replacement, self._chunk_bytes, self._chunks_limit = replacement, chunk_bytes, chunks_limit
        self._workers = ThreadPoolExecutor(workers, "pydaos")
        # A write leaves the queue only once it has succeeded, so a failure that the caller ignored still prevents the commit.
        self._pending: deque[Future[None]] = deque()
        self._chunk = bytearray()
        self._offset = 0
        self._owner = os.getpid()

    def writable(self) -> bool:
        return True

    def tell(self) -> int:
        return self._offset + len(self._chunk)

    def write(self, data: ReadableBuffer, /) -> int:
        if self.closed:
            raise ValueError("write to a closed checkpoint")
        view = memoryview(data)
        rest = view.cast("B") if view.nbytes else memoryview(b"")
        while self._chunk_bytes and len(rest) >= (space := self._chunk_bytes - len(self._chunk)):
            self._chunk += rest[:space]
            rest = rest[space:]
            self._wait(self._chunks_limit - 1)
            self._pending.append(self._workers.submit(self._replacement.entry.write, memoryview(self._chunk), self._offset))
            self._offset, self._chunk = self.tell(), bytearray()
        self._chunk += rest
        return view.nbytes

    def close(self) -> None:
        self._end(commit=True)

    def __exit__(self, failure: type[BaseException] | None, *_: object) -> None:
        self._end(commit=failure is None)

    def _wait(self, pending_max: int) -> None:
        while len(self._pending) > pending_max:
            self._pending[0].result()
            self._pending.popleft()

    def _end(self, commit: bool) -> None:
        # A forked child finalizes its copy when it exits, while the parent may still be writing.
        if self.closed or os.getpid() != self._owner:
            return
        is_committed = False
        try:
            if commit:
                self._replacement.entry.write(memoryview(self._chunk), self._offset)
                self._wait(0)
                self._replacement.commit()
                is_committed = True
        finally:
            super().close()
            for write in self._pending:
                write.cancel()
            cancel_if_interrupted(lambda: not all(write.done() for write in self._pending))
            self._workers.shutdown()
            if not is_committed:
                self._replacement.discard()


class Checkpoint(Connected):
    """Reads and writes checkpoints below the directory `prefix`.

    `mode`, `class_name` and `file_chunk_size` are those of new files; the default mode is 0o644 less the umask. Of `open_flags`, O_EXCL
    forbids replacing a checkpoint, and the lack of O_CREAT forbids creating one.

    `workers` threads write chunks of `transfer_chunk_size` bytes, while at most `chunks_limit` are
    pending, by default one for each thread. A chunk size of 0 keeps all data in memory until the stream is closed.
    """

    def __init__(
        self,
        pool: str,
        cont: str,
        prefix: str = "/",
        mode: int | None = None,
        open_flags: int = os.O_CREAT | os.O_RDWR,
        class_name: str = "OC_UNKNOWN",
        file_chunk_size: int = 0,
        transfer_chunk_size: int = TRANSFER_BYTES,
        chunks_limit: int = 0,
        workers: int = 4,
    ) -> None:
        if min(file_chunk_size, transfer_chunk_size, chunks_limit, workers) < 0:
            raise ValueError("file_chunk_size, transfer_chunk_size, chunks_limit and workers must not be negative")
        self._prefix, self._flags = posixpath.join("/", prefix), open_flags
        self._creation = Creation(mode, object_class_id(class_name), file_chunk_size)
        self._chunk_bytes, self._workers = transfer_chunk_size, max(1, workers)
        self._chunks_limit = chunks_limit or self._workers
        self._mount = connect(pool, cont, read_only=False)

    def reader(self, file: str, stream: BinaryIO | None = None) -> BinaryIO:
        """Copy a checkpoint into `stream`, by default into memory, and return the stream at its start."""
        stream = io.BytesIO() if stream is None else stream
        with self._mount.open(self._path(file)) as entry:
            size, step = entry.size(), self._chunk_bytes or TRANSFER_BYTES
            for offset in range(0, size, step):
                length = min(step, size - offset)
                if len(data := entry.read(offset, length)) < length:
                    raise OSError(f"{entry.url} was truncated while it was being read")
                stream.write(data)
        stream.seek(0)
        return stream

    def writer(self, file: str, ensure_path: bool = True) -> WriteBuffer:
        """A stream that becomes the checkpoint when it is closed. With `ensure_path`, missing directories are created."""
        path = self._path(file)
        if not self._flags & (os.O_WRONLY | os.O_RDWR):
            raise io.UnsupportedOperation(f"cannot write {self._mount.url(path)}: open_flags has neither O_WRONLY nor O_RDWR")
        if not self._flags & os.O_CREAT:
            self._mount.stat(path)
        mode = 0o644 & ~current_umask() if self._creation.mode is None else self._creation.mode
        creation = self._creation._replace(mode=mode, makes_parents=ensure_path)
        replacement = Replacement(self._mount, path, bool(self._flags & os.O_EXCL), creation)
        return WriteBuffer(replacement, self._chunk_bytes, self._chunks_limit, self._workers)

    def _path(self, file: str | None) -> str:
        if not file:
            raise ValueError("give the name of a checkpoint file")
        return posixpath.join(self._prefix, file)
