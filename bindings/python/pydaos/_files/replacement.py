"""Files that appear whole or not at all."""

from __future__ import annotations

import contextlib
import errno
import os
import posixpath
import re
import stat
import uuid

from .._native import abi
from .._native.errors import check_errno
from .entry import Entry
from .mount import Creation, Mount

_TEMPORARY_NAME = re.compile(r"\.pydaos-[0-9a-f]{32}\.tmp")
_ACCESS_ACL = b"system.posix_acl_access"
# A file of up to this size can be created with its content.
_SMALL_BYTES = 64 << 10
_SYMLINKS_MAX = 40


def is_temporary(name: str) -> bool:
    """Whether an entry is that of a `Replacement`."""
    return _TEMPORARY_NAME.fullmatch(name) is not None


class Replacement:
    """`entry` is a temporary file beside `path`, which `commit` renames. If it is `exclusive`, `path` must not exist."""

    def __init__(self, mount: Mount, path: str, exclusive: bool, creation: Creation) -> None:
        if exclusive and mount.exists(path):
            check_errno(errno.EEXIST, mount.url(path))
        self._mount, self._path, self._exclusive = mount, path, exclusive
        self._directory: Entry | None = None
        self._temporary = posixpath.join(posixpath.dirname(path), f".pydaos-{uuid.uuid4().hex}.tmp")
        try:
            self.entry = mount.open(self._temporary, os.O_RDWR | os.O_CREAT | os.O_EXCL, creation)
        except (FileNotFoundError, NotADirectoryError) as error:
            error.filename = mount.url(path)
            raise
        self.entry.url = mount.url(path)

    @classmethod
    def overwriting(cls, mount: Mount, path: str, creation: Creation) -> Replacement | None:
        """One with the effect of a write in place: it follows symbolic links, and keeps the permissions, owner, layout and attributes.

        None for what a rename cannot stand in for: a file with several hard links, and any entry that is no file.
        """
        for _ in range(_SYMLINKS_MAX):
            try:
                old = mount.stat(path, follow=False)
            except FileNotFoundError:
                return cls(mount, path, False, creation)
            if not stat.S_ISLNK(old.st_mode):
                break
            if (target := mount.readlink(path)).startswith("/"):
                return None
            path = posixpath.join(posixpath.dirname(path), target)
        if not stat.S_ISREG(old.st_mode) or old.st_nlink > 1:
            return None
        try:
            with mount.open(path) as file:
                class_id, chunk_size = file.layout()
        except FileNotFoundError:
            return cls(mount, path, False, creation)
        replacement = cls(mount, path, False, creation._replace(mode=old.st_mode & 0o777, class_id=class_id, chunk_size=chunk_size))
        try:
            replacement._inherit(old)
        except BaseException:
            replacement.discard()
            raise
        return replacement

    def follow_directory(self) -> Entry:
        """For a file that stays open for long: from now on, its directory may be renamed."""
        self._directory = self._mount.open_directory(posixpath.dirname(self._path))
        return self._directory

    def publish(self) -> None:
        """Give the file its name. It stays open."""
        if self._directory:
            self._directory.rename(posixpath.basename(self._temporary), posixpath.basename(self._path))
            self._directory.close()
        else:
            self._mount.rename(self._temporary, self._path, replaces=not self._exclusive)

    def commit(self) -> None:
        """Close the file, and give it its name."""
        self.entry.close()
        self.publish()

    def discard(self) -> None:
        """Remove the file. The caller is reporting another failure, which this must not hide."""
        self.entry.close()
        # Ctrl-C has ended the connection because the servers do not respond. A new one would block again.
        if not self.entry.handle.is_current:
            return
        with contextlib.suppress(OSError):
            if self._directory:
                with self._directory:
                    self._directory.remove(posixpath.basename(self._temporary))
            else:
                self._mount.remove(self._temporary)

    def __enter__(self) -> Replacement:
        return self

    def __exit__(self, failure: type[BaseException] | None, *_: object) -> None:
        try:
            if failure is None:
                self.commit()
                return
        except BaseException:
            self.discard()
            raise
        self.discard()

    def _inherit(self, old: abi.struct_stat) -> None:
        mount, path = self._mount, self._temporary
        try:
            xattrs = {name: value for name, value in mount.xattrs(self._path).items() if name == _ACCESS_ACL or name.startswith(b"user.")}
        except OSError as error:
            # Another writer has just replaced or removed it.
            if error.errno not in (errno.ENOENT, errno.ENODATA, errno.ESTALE):
                raise
            return self._inherit(old) if mount.exists(self._path) else None
        # The directory may have given it a group and an ACL, which also limits the mode.
        new = mount.stat(path)
        if (new.st_uid, new.st_gid) != (old.st_uid, old.st_gid):
            mount.chown(path, old.st_uid, old.st_gid)
        for name, value in {**dict.fromkeys(mount.xattrs(path)), **xattrs}.items():
            mount.set_xattr(path, name, value)
        if new.st_mode & 0o777 != old.st_mode & 0o777:
            mount.chmod(path, old.st_mode & 0o777)
        return None


def create_small(mount: Mount, path: str, data: memoryview, exclusive: bool, creation: Creation) -> bool:
    """Create a file with one request. False if it is too large for that, or exists and may be replaced."""
    try:
        if len(data) <= _SMALL_BYTES and path != "/":
            mount.create_small(path, data, creation)
            return True
    except OSError as error:
        if error.errno != errno.EFBIG and (exclusive or error.errno != errno.EEXIST):
            raise
    return False
