"""The file system of a POSIX container, by absolute path. Failures raise OSError."""

from __future__ import annotations

import errno
import os
import posixpath
import stat
import time
import uuid
from collections.abc import Sequence
from ctypes import addressof, byref, c_char_p, c_size_t, c_uint32, c_uint64, c_void_p, create_string_buffer
from typing import Any, Callable, NamedTuple, TypeVar

from .._native import abi
from .._native.container import Container
from .._native.errors import PyDError, as_os_error, check_errno
from .._native.library import Handle, lib, process
from .._native.snapshots import find_snapshot
from .._native.values import c_string, decode, pointer_to
from .entry import Entry

_Result = TypeVar("_Result")

# The longest target of a symbolic link, value of an extended attribute, and list of their names.
_VALUE_BYTES_MAX = 64 << 10


def current_umask() -> int:
    """The mask of this process. `os.umask` cannot read it without changing it for the other threads."""
    with open("/proc/self/status", "rb") as status:
        return int(status.read().partition(b"\nUmask:")[2].split()[0], 8)


class Creation(NamedTuple):
    """How a missing file is created. Without a mode, the umask decides. A class or chunk size of 0 is the directory's default."""

    mode: int | None = None
    class_id: int = 0
    chunk_size: int = 0
    makes_parents: bool = False

    @property
    def permissions(self) -> int:
        """Those of a file that is created now."""
        return 0o666 & ~current_umask() if self.mode is None else stat.S_IMODE(self.mode)


class _Connection(NamedTuple):
    handle: Handle
    container_uuid: uuid.UUID
    container: Handle


class Mount:
    """Connects at first use, and again in a forked child, in an unpickled copy, and after the bridge or the handle was lost.

    Unless it is `read_only`, it is writable if the container's ACL allows that. `CONTAINER@NAME` is a snapshot.
    """

    def __init__(self, pool: str, cont: str, read_only: bool = False) -> None:
        self._pool, self._cont, self._read_only = pool, cont, read_only
        self._connection: _Connection | None = None

    def connect(self) -> _Connection:
        """The connection of this process."""
        connection = self._connection
        if connection is None or not connection.handle.is_current:
            with process.lock:
                if self._connection is None or not self._connection.handle.is_current:
                    self._connection = self._mount()
                connection = self._connection
        return connection

    def disconnect(self) -> None:
        """Let go of the connection, which closes with the last entry that is open in it."""
        self._connection = None

    def url(self, path: str) -> str:
        """The name of a path for users."""
        return f"daos://{self._pool}/{self._cont}{path}"

    def stat(self, path: str, follow: bool = True) -> abi.struct_stat:
        """The attributes of an entry."""
        attributes = abi.struct_stat()
        self._call(lib.dfs_sys_stat, path, 0 if follow else os.O_NOFOLLOW, byref(attributes))
        return attributes

    def exists(self, path: str) -> bool:
        """Whether there is an entry, even a dangling symbolic link."""
        try:
            self.stat(path, follow=False)
        except (FileNotFoundError, NotADirectoryError):
            return False
        return True

    def open_directory(self, path: str) -> Entry:
        """Open a directory."""
        return self._lookup(path, os.O_RDONLY, stat.S_IFDIR)

    def open(self, path: str, flags: int = os.O_RDONLY, creation: Creation = Creation()) -> Entry:  # noqa: B008 (immutable)
        """Open a file, with the access mode, O_CREAT, O_EXCL and O_TRUNC of open(2)."""
        if not flags & os.O_CREAT:
            return self._lookup(path, flags, stat.S_IFREG)
        return self._creating(path, creation, lambda: self._create(path, flags, creation))

    def create_small(self, path: str, data: memoryview, creation: Creation) -> None:
        """Create a file with its content, in one commit. EFBIG if that is too large for one."""
        arguments = (creation.permissions, creation.class_id, creation.chunk_size, pointer_to(data), len(data))
        self._creating(path, creation, lambda: self._call(lib.dfs_sys_create_small, path, *arguments))

    def read_small(self, files: Sequence[tuple[str, int]]) -> list[bytearray | None]:
        """Whole files by path and greatest size, with one request per target. None for one that has to be opened and read on its own."""
        count = len(files)
        buffers = [create_string_buffer(size) for _, size in files]
        paths = (c_char_p * count)(*(c_string(path, "path") for path, _ in files))
        addresses = (c_void_p * count)(*map(addressof, buffers))
        sizes = (c_size_t * count)(*map(len, buffers))
        self._run(lambda mount: lib.dfs_sys_read_small(mount, count, paths, addresses, sizes), files[0][0])
        return [bytearray(buffer.raw[:size]) if size <= len(buffer) else None for buffer, size in zip(buffers, sizes)]

    def mkdir(self, path: str, parents: bool = False) -> None:
        """Create a directory. With `parents` also its ancestors, and it may exist."""
        self._call(lib.dfs_sys_mkdir_p if parents else lib.dfs_sys_mkdir, path, 0o777 & ~current_umask(), 0)

    def remove(self, path: str, recursive: bool = False) -> None:
        """Remove a file, a symbolic link or a directory."""
        self._call(lib.dfs_sys_remove, path, recursive, None)

    def rename(self, source: str, target: str, replaces: bool = True) -> None:
        """Rename atomically, as rename(2)."""
        paths = [c_string(path, "path") for path in (source, target)]
        self._run(lambda mount: lib.dfs_sys_rename(mount, *paths, not replaces), f"{source} -> {self.url(target)}")

    def readlink(self, path: str) -> str:
        """The target of a symbolic link."""
        return decode(self._value(lib.dfs_sys_readlink, path).rstrip(b"\0"))

    def chmod(self, path: str, mode: int) -> None:
        """Change the permissions."""
        self._call(lib.dfs_sys_chmod, path, mode)

    def chown(self, path: str, uid: int, gid: int) -> None:
        """Change the owner and the group."""
        self._call(lib.dfs_sys_chown, path, uid, gid, 0)

    def xattrs(self, path: str) -> dict[bytes, bytes]:
        """The extended attributes of an entry."""
        names = self._value(lib.dfs_sys_listxattr, path, after=(0,)).split(b"\0")[:-1]
        return {name: self._value(lib.dfs_sys_getxattr, path, (name,), (0,)) for name in names}

    def set_xattr(self, path: str, name: bytes, value: bytes | None) -> None:
        """Set an extended attribute, or without a value remove it."""
        if value is None:
            self._call(lib.dfs_sys_removexattr, path, name, 0)
        else:
            self._call(lib.dfs_sys_setxattr, path, name, value, len(value), 0, 0)

    def touch(self, path: str) -> None:
        """Set the access and the modification time to the present."""
        now = abi.struct_timespec(*divmod(time.time_ns(), 10**9))
        self._call(lib.dfs_sys_utimens, path, (abi.struct_timespec * 2)(now, now), 0)

    def __reduce__(self) -> tuple[Any, ...]:
        return Mount, (self._pool, self._cont, self._read_only)

    def _call(self, function: Any, path: str, *arguments: object) -> Handle:
        return self._run(lambda mount: function(mount, c_string(path, "path"), *arguments), path)

    def _run(self, call: Callable[[Handle], int], path: str) -> Handle:
        connection = self.connect()
        code = call(connection.handle)
        if code == errno.EINVAL and _is_lost(connection):
            with process.lock:
                if self._connection is connection:
                    self.disconnect()
            connection = self.connect()
            code = call(connection.handle)
        check_errno(code, self.url(path))
        return connection.handle

    def _value(self, function: Any, path: str, before: tuple[object, ...] = (), after: tuple[object, ...] = ()) -> bytes:
        buffer, size = create_string_buffer(_VALUE_BYTES_MAX), c_uint64(_VALUE_BYTES_MAX)
        self._call(function, path, *before, buffer, byref(size), *after)
        return buffer.raw[: size.value]

    def _creating(self, path: str, creation: Creation, create: Callable[[], _Result]) -> _Result:
        try:
            return create()
        except FileNotFoundError:
            if not creation.makes_parents:
                raise
        self.mkdir(posixpath.dirname(path), parents=True)
        return create()

    def _lookup(self, path: str, flags: int, file_type: int) -> Entry:
        value, mode = c_uint64(), c_uint32()
        entry = Entry(self._call(lib.dfs_lookup, path, flags, byref(value), byref(mode), None), value, self.url(path))
        if stat.S_IFMT(mode.value) != file_type:
            entry.close()
            code = errno.ENOTDIR if file_type == stat.S_IFDIR else errno.EISDIR if stat.S_ISDIR(mode.value) else errno.EINVAL
            check_errno(code, self.url(path))
        return entry

    def _create(self, path: str, flags: int, creation: Creation) -> Entry:
        value, mode = c_uint64(), stat.S_IFREG | creation.permissions
        try:
            mount = self._call(lib.dfs_sys_open, path, mode, flags, creation.class_id, creation.chunk_size, None, byref(value))
        except OSError as error:
            # This function does not follow a symbolic link, and has one code for all entries that are not files.
            if error.errno not in (errno.EINVAL, errno.ELOOP) or not self.exists(path):
                raise
            return self._lookup(path, flags & ~os.O_CREAT, stat.S_IFREG)
        return Entry(mount, value, self.url(path))

    def _mount(self) -> _Connection:
        cont, at, snapshot = self._cont.partition("@")
        try:
            container = Container(self._pool, cont, abi.DAOS_COO_RO) if at else self._open_container()
            epoch = find_snapshot(container, snapshot) if at else 0
        except PyDError as error:
            raise as_os_error(error) from None
        if container.layout != abi.DAOS_PROP_CO_LAYOUT_POSIX:
            container.close()
            raise OSError(errno.ENOTDIR, f"the type of container {container.name} is not POSIX, so it holds no files")
        value, flags = c_uint64(), os.O_RDWR if container.is_writable else os.O_RDONLY
        opened = (container.pool_handle, container.handle, flags)
        rc = lib.dfs_mount_snap(*opened, epoch, None, byref(value)) if at else lib.dfs_mount(*opened, byref(value))
        check_errno(rc, self.url("/"))
        # A file in a snapshot is not the present file, and can be copied over it.
        identity = uuid.uuid5(container.uuid, str(epoch)) if at else container.uuid
        return _Connection(Handle(value, lib.dfs_umount, container.handle), identity, container.handle)

    def _open_container(self) -> Container:
        if not self._read_only:
            try:
                return Container(self._pool, self._cont, abi.DAOS_COO_RW)
            except PyDError as error:
                if error.rc != -abi.DER_NO_PERM:
                    raise
        return Container(self._pool, self._cont, abi.DAOS_COO_RO)


def _is_lost(connection: _Connection) -> bool:
    """Whether the handle was evicted, or its container destroyed. Calls for files report that as any invalid argument."""
    return -lib.daos_cont_query(connection.container, byref(abi.daos_cont_info_t()), None, None) in (abi.DER_NO_HDL, abi.DER_NONEXIST)
