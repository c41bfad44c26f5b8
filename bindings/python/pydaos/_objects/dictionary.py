"""DDict: a key-value object with the operators of a dictionary."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, MutableMapping
from typing import TYPE_CHECKING, Any, TypeVar, Union

from .._native import abi
from .._native.container import Container
from .._native.values import c_string, decode
from .named import NamedObject
from .store import Store

if TYPE_CHECKING:
    from .container import DCont

Key = Union[str, bytes]
Value = Union[str, bytes, bytearray, memoryview, None]

_Request = TypeVar("_Request", bound="MutableMapping[Any, Any] | None")


class DDict(NamedObject):
    """Maps text to bytes. Text values are stored as UTF-8, and read back as bytes. Keys have no order.

    As in DAOS, and unlike in a dict, `get` raises KeyError, storing None or an empty value removes the key, and removing a missing key is
    not an error. Other failures raise PyDError.
    """

    value_size = 1 << 20
    """The buffer with which a read begins, in bytes. A larger value takes a second round trip."""

    def __init__(self, cont: DCont, name: str, oid: abi.daos_obj_id_t, container: Container) -> None:
        super().__init__(cont, name, oid)
        self._store = Store(container, oid, self._subject)

    def get(self, key: Key) -> bytes:
        """The value of a key. KeyError if it has none."""
        value = self._store.get(c_string(key, "key"), self.value_size, self._tx)
        if value is None:
            raise KeyError(key)
        return value

    def put(self, key: Key, val: Value) -> None:
        """Store a value of up to 64 MiB. It is durable when this returns."""
        self._store.put(c_string(key, "key"), _encode(key, val), self._tx)

    def pop(self, key: Key) -> None:
        """Remove a key."""
        self.put(key, None)

    def bget(self, d: _Request, value_size: int | None = None) -> _Request:
        """Set each key of `d` to its stored value, or to None, with one RPC per target and batch. Return `d`.

        `value_size` is the expected size of a value. It determines the number of keys in the first batch.
        """
        if d is not None:
            keys, capacity = list(d), self.value_size if value_size is None else value_size
            for key, value in zip(keys, self._store.get_all([c_string(key, "key") for key in keys], capacity, self._tx)):
                d[key] = value
        return d

    def bput(self, d: Mapping[Any, Value] | None) -> None:
        """Store all items, with one RPC per target and batch. This is atomic only within a transaction."""
        if d is not None:
            # All are encoded first, so a bad item stops the call before it has changed anything.
            items = {c_string(key, "key"): _encode(key, value) for key, value in d.items()}
            self._store.put_all(items.items(), self._tx)

    def dump(self) -> dict[str, bytes]:
        """All items."""
        keys = list(self._store.keys(self._tx))
        values = self._store.get_all(keys, self.value_size, self._tx)
        return {decode(key): value for key, value in zip(keys, values) if value is not None}

    def __getitem__(self, key: Key) -> bytes:
        return self.get(key)

    def __setitem__(self, key: Key, val: Value) -> None:
        self.put(key, val)

    def __delitem__(self, key: Key) -> None:
        self.pop(key)

    def __contains__(self, key: Key) -> bool:
        return self._store.has(c_string(key, "key"), self._tx)

    def __iter__(self) -> Iterator[str]:
        return map(decode, self._store.keys(self._tx))

    def __len__(self) -> int:
        """This lists all keys."""
        return sum(1 for _ in self._store.keys(self._tx))

    def __bool__(self) -> bool:
        return any(self._store.keys(self._tx, page_keys=1))

    def __eq__(self, other: object) -> bool:
        if isinstance(other, DDict):
            other = other.dump()
        if not isinstance(other, Mapping):
            return NotImplemented
        return self.dump() == {decode(key) if isinstance(key, bytes) else key: value for key, value in other.items()}

    __hash__ = None  # type: ignore[assignment]


def _encode(key: Key, value: Value) -> bytes:
    if value is None:
        return b""
    if isinstance(value, str):
        return value.encode()
    if isinstance(value, (bytes, bytearray, memoryview)):
        return bytes(value)
    raise TypeError(f"the value of key {key!r} is {type(value).__name__}, not str or bytes; serialize it first, for example with pickle")
