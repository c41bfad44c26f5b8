"""An open file or directory. It has no position, so threads can share it."""

from __future__ import annotations

from collections.abc import Iterator
from ctypes import byref, c_uint32, c_uint64

from .._native import abi
from .._native.errors import check_errno
from .._native.library import Handle, lib
from .._native.values import c_string, decode, pointer_to

PAGE_ENTRIES = 128
# Bounds the copy of a read-only buffer, and the buffer of a read that may end early. The library transfers its pieces in parallel.
TRANSFER_BYTES = 64 << 20


class Entry:
    """Made by `Mount`. `url` names it in errors."""

    def __init__(self, mount: Handle, value: c_uint64, url: str) -> None:
        self._mount = mount
        self.handle = Handle(value, lib.dfs_release, mount)
        self.url = url

    def oid(self) -> tuple[int, int]:
        """Identifies the entry within its container."""
        oid = abi.daos_obj_id_t()
        check_errno(lib.dfs_obj2id(self.handle, byref(oid)), self.url)
        return oid.hi, oid.lo

    def layout(self) -> tuple[int, int]:
        """The class and the chunk size of a file."""
        info = abi.dfs_obj_info_t()
        check_errno(lib.dfs_obj_get_info(self._mount, self.handle, byref(info)), self.url)
        return info.doi_oclass_id, info.doi_chunk_size

    def rename(self, name: str, new_name: str) -> None:
        """Rename an entry of a directory, wherever that has moved."""
        old, new = c_string(name, "name"), c_string(new_name, "name")
        check_errno(lib.dfs_move(self._mount, self.handle, old, self.handle, new, None), f"{self.url}/{new_name}")

    def remove(self, name: str) -> None:
        """Remove an entry of a directory, wherever that has moved."""
        check_errno(lib.dfs_remove(self._mount, self.handle, c_string(name, "name"), False, None), f"{self.url}/{name}")

    def size(self) -> int:
        """The present size of a file."""
        size = c_uint64()
        check_errno(lib.dfs_get_size(self._mount, self.handle, byref(size)), self.url)
        return size.value

    def truncate(self, size: int) -> None:
        """Shorten a file, or extend it with a hole."""
        check_errno(lib.dfs_punch(self._mount, self.handle, size, abi.DFS_MAX_FSIZE), self.url)

    def read_into(self, buffer: memoryview, offset: int) -> int:
        """Fill a buffer, and return the number of bytes read. That is less only at the end of the file."""
        if buffer.readonly:
            raise TypeError("cannot read into a read-only buffer")
        size = c_uint64(buffer.nbytes)
        check_errno(lib.dfs_sys_read(self._mount, self.handle, pointer_to(buffer), offset, byref(size), None), self.url)
        return size.value

    def read(self, offset: int, length: int | None = None) -> bytearray:
        """Up to `length` bytes, or all to the end of the file."""
        if length is None or length > TRANSFER_BYTES:
            available = self.size() - offset
            length = available if length is None else min(length, available)
        buffer = bytearray(max(0, length))
        count = self.read_into(memoryview(buffer), offset) if buffer else 0
        del buffer[count:]
        return buffer

    def write(self, data: memoryview, offset: int) -> None:
        """Write a view of bytes. They are durable when this returns."""
        for start in range(0, len(data), TRANSFER_BYTES):
            part = data[start : start + TRANSFER_BYTES]
            size = c_uint64(len(part))
            check_errno(lib.dfs_sys_write(self._mount, self.handle, pointer_to(part), offset + start, byref(size), None), self.url)

    def part_count(self) -> int:
        """Into how many parts a directory splits. Different targets hold them, so they can be listed in parallel."""
        count = c_uint32()
        check_errno(lib.dfs_obj_anchor_split(self.handle, byref(count), None), self.url)
        return count.value

    def list(self, part: int | None = None, page_entries: int = PAGE_ENTRIES) -> Iterator[tuple[str, abi.struct_stat]]:
        """The names and attributes in a directory, or in one of its parts. Symbolic links are not followed."""
        anchor = abi.daos_anchor_t()
        if part is not None:
            check_errno(lib.dfs_obj_anchor_set(self.handle, part, byref(anchor)), self.url)
        while anchor.da_type != abi.DAOS_ANCHOR_TYPE_EOF:
            names, stats, count = (abi.struct_dirent * page_entries)(), (abi.struct_stat * page_entries)(), c_uint32(page_entries)
            check_errno(lib.dfs_readdirplus(self._mount, self.handle, byref(anchor), byref(count), names, stats), self.url)
            for index in range(count.value):
                yield decode(names[index].d_name), stats[index]

    def close(self) -> None:
        """Release the handle."""
        self.handle.close()

    def __enter__(self) -> Entry:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
