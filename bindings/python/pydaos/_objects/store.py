"""Key-value objects, and the operations that all objects have."""

from __future__ import annotations

import ctypes
import mmap
from collections.abc import Iterable, Iterator, Sequence
from ctypes import addressof, byref, c_uint32, c_uint64

from .._native import abi
from .._native.concurrency import run, run_all
from .._native.container import Container
from .._native.errors import check
from .._native.library import Handle, blocking, lib
from .._native.values import ScatterList, decode, pointer_to

# In place of a transaction: each operation is atomic on its own.
NO_TRANSACTION = 0

_VALUE_BYTES_MAX = 64 << 20
_PAGE_KEYS = 1024
# Larger than the longest key, so that every page has one.
_PAGE_BYTES = 64 << 10


def new_oid(container: Container, object_type: int, class_id: int) -> abi.daos_obj_id_t:
    """Ask the service for each ID: a forked child would repeat those of a range that was reserved in advance."""
    oid, message = abi.daos_obj_id_t(), f"cannot create an object in container {container.name}"
    check(lib.daos_cont_alloc_oids(container.handle, 1, byref(oid, abi.daos_obj_id_t.lo.offset), None), message)
    check(lib.daos_obj_generate_oid2(container.handle, byref(oid), object_type, class_id, 0, 0), message)
    return oid


def open_mode(container: Container) -> int:
    """The widest mode in which the objects of a container can be opened."""
    return abi.DAOS_OO_RW if container.is_writable else abi.DAOS_OO_RO


def punch(container: Container, oid: abi.daos_obj_id_t, subject: str, tx: Handle | int) -> None:
    """Remove all contents of an object of any type."""
    value, message = c_uint64(), f"cannot destroy {subject}"
    check(lib.daos_obj_open(container.handle, oid, open_mode(container), byref(value), None), message)
    with Handle(value, blocking(lib.daos_obj_close), container.handle) as handle:
        check(lib.daos_obj_punch(handle, tx, 0, None), message)


class Store:
    """An open key-value object. `subject` names it in errors."""

    def __init__(self, container: Container, oid: abi.daos_obj_id_t, subject: str) -> None:
        self.subject = subject
        value = c_uint64()
        check(lib.daos_kv_open(container.handle, oid, open_mode(container), byref(value), None), f"cannot open {subject}")
        self.handle = Handle(value, blocking(lib.daos_kv_close), container.handle)

    def get(self, key: bytes, capacity: int, tx: Handle | int) -> bytes | None:
        """The value, or None. One that exceeds `capacity` takes a second round trip."""
        operation = _Get(self, key, capacity, tx)
        run(operation)
        return operation.value

    def get_all(self, keys: Sequence[bytes], capacity: int, tx: Handle | int) -> list[bytes | None]:
        """As `get`, in parallel."""
        operations = [_Get(self, key, capacity, tx) for key in keys]
        run_all(operations)
        return [operation.value for operation in operations]

    def has(self, key: bytes, tx: Handle | int) -> bool:
        """Whether the key exists, without a transfer of its value."""
        rc = lib.daos_kv_get(self.handle, tx, abi.DAOS_COND_KEY_GET, key, byref(c_uint64()), None, None)
        if rc == -abi.DER_NONEXIST:
            return False
        check(rc, f"cannot read key {decode(key)!r} of {self.subject}")
        return True

    def put(self, key: bytes, value: bytes, tx: Handle | int, flags: int = 0) -> None:
        """Store a value. An empty one removes the key."""
        run(_Put(self, key, value, tx, flags))

    def put_all(self, items: Iterable[tuple[bytes, bytes]], tx: Handle | int) -> None:
        """As `put`, in parallel."""
        run_all(_Put(self, key, value, tx, 0) for key, value in items)

    def keys(self, tx: Handle | int, page_keys: int = _PAGE_KEYS) -> Iterator[bytes]:
        """All keys, in no particular order."""
        anchor, descriptors = abi.daos_anchor_t(), (abi.daos_key_desc_t * page_keys)()
        buffer = ctypes.create_string_buffer(_PAGE_BYTES)
        while anchor.da_type != abi.DAOS_ANCHOR_TYPE_EOF:
            count, sgl = c_uint32(page_keys), ScatterList(addressof(buffer), _PAGE_BYTES)
            rc = lib.daos_kv_list(self.handle, tx, byref(count), descriptors, byref(sgl), byref(anchor), None)
            check(rc, f"cannot list {self.subject}")
            page, offset = buffer.raw, 0
            for descriptor in descriptors[: count.value]:
                yield page[offset : offset + descriptor.kd_key_len]
                offset += descriptor.kd_key_len


class _Get:
    def __init__(self, store: Store, key: bytes, capacity: int, tx: Handle | int) -> None:
        self._store, self._key, self._capacity, self._tx = store, key, capacity, tx
        self._size = c_uint64()
        self.value: bytes | None = None

    def start(self, event: int | None) -> int:
        self._size.value = max(1, min(self._capacity, _VALUE_BYTES_MAX))
        # Unlike a bytearray, a mapping costs only the pages that the value touches.
        self._buffer = mmap.mmap(-1, self._size.value, flags=mmap.MAP_PRIVATE)
        # The condition distinguishes a missing key from an empty value, which other languages can store.
        flags, address = abi.DAOS_COND_KEY_GET, pointer_to(memoryview(self._buffer))
        return int(lib.daos_kv_get(self._store.handle, self._tx, flags, self._key, byref(self._size), address, event))

    def finish(self, rc: int) -> None:
        # The value may grow meanwhile. Doubling bounds the attempts.
        while rc == -abi.DER_REC2BIG and self._capacity < _VALUE_BYTES_MAX:
            self._capacity = max(self._size.value, 2 * self._capacity)
            rc = self.start(None)
        if rc != -abi.DER_NONEXIST:
            check(rc, f"cannot read key {decode(self._key)!r} of {self._store.subject}")
            self.value = self._buffer[: self._size.value]
        del self._buffer


class _Put:
    def __init__(self, store: Store, key: bytes, value: bytes, tx: Handle | int, flags: int) -> None:
        self._store, self._key, self._value, self._tx, self._flags = store, key, value, tx, flags

    def start(self, event: int | None) -> int:
        if not self._value:
            return int(lib.daos_kv_remove(self._store.handle, self._tx, self._flags, self._key, event))
        return int(lib.daos_kv_put(self._store.handle, self._tx, self._flags, self._key, len(self._value), self._value, event))

    def finish(self, rc: int) -> None:
        check(rc, f"cannot write key {decode(self._key)!r} of {self._store.subject}")
