"""Key-value objects, and the operations that all objects have."""

from __future__ import annotations

import ctypes
import mmap
from collections.abc import Iterable, Iterator, Sequence
from ctypes import addressof, byref, c_int64, c_uint32, c_uint64

from .._native import abi
from .._native.concurrency import run, run_all
from .._native.container import Container
from .._native.errors import check
from .._native.library import Handle, blocking, lib
from .._native.values import ScatterList, decode, iov_array, pointer_to

# In place of a transaction: each operation is atomic on its own.
NO_TRANSACTION = 0

_VALUE_BYTES_MAX = 64 << 20
_PAGE_KEYS = 1024
# Larger than the longest key, so that every page has one.
_PAGE_BYTES = 64 << 10
# What one call of the C library carries.
_BATCH_KEYS = 16384
_BATCH_BYTES = 16 << 20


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
        """As `get`, in batches. `capacity` sizes the first batch, and the values found size the next."""
        values: list[bytes | None] = []
        while len(values) < len(keys):
            count = max(1, min(_BATCH_KEYS, _BATCH_BYTES // max(1, capacity)))
            batch = self._get_batch(keys[len(values) : len(values) + count], tx)
            capacity = 2 * sum(len(value or b"") for value in batch) // len(batch)
            values += batch
        return values

    def _get_batch(self, keys: Sequence[bytes], tx: Handle | int) -> list[bytes | None]:
        sizes, buffer = (c_int64 * len(keys))(), mmap.mmap(-1, _BATCH_BYTES, flags=mmap.MAP_PRIVATE)
        rc = lib.daos_kv_get_many(self.handle, tx, len(keys), iov_array(keys), sizes, _BATCH_BYTES, pointer_to(memoryview(buffer)), None)
        check(rc, f"cannot read {len(keys)} keys of {self.subject}")
        values: list[bytes | None] = [None] * len(keys)
        left_out, offset = {}, 0
        for index, size in enumerate(sizes):
            if offset + size > _BATCH_BYTES:
                left_out[index] = _Get(self, keys[index], size, tx)
            elif size >= 0:
                values[index] = buffer[offset : offset + size]
                offset += size
        run_all(left_out.values())
        for index, operation in left_out.items():
            values[index] = operation.value
        return values

    def has(self, key: bytes, tx: Handle | int) -> bool:
        """Whether the key exists, without a transfer of its value."""
        rc = lib.daos_kv_get(self.handle, tx, abi.DAOS_COND_KEY_GET, key, byref(c_uint64()), None, None)
        if rc == -abi.DER_NONEXIST:
            return False
        check(rc, f"cannot read key {decode(key)!r} of {self.subject}")
        return True

    def put(self, key: bytes, value: bytes, tx: Handle | int, flags: int = 0) -> None:
        """Store a value. An empty one removes the key."""
        if value:
            rc = lib.daos_kv_put(self.handle, tx, flags, key, len(value), value, None)
        else:
            rc = lib.daos_kv_remove(self.handle, tx, flags, key, None)
        check(rc, f"cannot write key {decode(key)!r} of {self.subject}")

    def put_all(self, items: Iterable[tuple[bytes, bytes]], tx: Handle | int) -> None:
        """As `put`, in batches."""
        for batch in _batches(items):
            keys, values = zip(*batch)
            rc = lib.daos_kv_put_many(self.handle, tx, len(batch), iov_array(keys), iov_array(values), None)
            check(rc, f"cannot write {len(batch)} keys of {self.subject}, from {decode(keys[0])!r} on")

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


def _batches(items: Iterable[tuple[bytes, bytes]]) -> Iterator[list[tuple[bytes, bytes]]]:
    batch: list[tuple[bytes, bytes]] = []
    size = 0
    for key, value in items:
        if batch and (len(batch) == _BATCH_KEYS or size + len(key) + len(value) > _BATCH_BYTES):
            yield batch
            batch, size = [], 0
        batch.append((key, value))
        size += len(key) + len(value)
    if batch:
        yield batch
