"""A file that appears whole or not at all."""

from __future__ import annotations

import contextlib
import errno
import os
import posixpath
import uuid

from .._native.errors import check_errno
from .mount import Creation, Mount


class Replacement:
    """`entry` is a temporary file beside `path`, which `commit` renames. If it is `exclusive`, `path` must not exist."""

    def __init__(self, mount: Mount, path: str, exclusive: bool, creation: Creation) -> None:
        if exclusive and mount.exists(path):
            check_errno(errno.EEXIST, mount.url(path))
        self._mount, self._path, self._exclusive = mount, path, exclusive
        self._temporary = posixpath.join(posixpath.dirname(path), f".pydaos-{uuid.uuid4().hex}.tmp")
        self.entry = mount.open(self._temporary, os.O_RDWR | os.O_CREAT | os.O_EXCL, creation)
        self.entry.url = mount.url(path)

    def commit(self) -> None:
        """Give the file its name."""
        self.entry.close()
        if self._exclusive:
            # A rename always replaces. Of two who commit, only one can create this placeholder.
            self._mount.open(self._path, os.O_WRONLY | os.O_CREAT | os.O_EXCL).close()
        self._mount.rename(self._temporary, self._path)

    def discard(self) -> None:
        """Remove the file. The caller is reporting another failure, which this must not hide."""
        self.entry.close()
        # Ctrl-C has ended the connection because the servers do not respond. A new one would block again.
        if not self.entry.handle.is_current:
            return
        with contextlib.suppress(OSError):
            self._mount.remove(self._temporary)
