"""The table of a container's named objects, which `cont.kv(name)` and `cont.array(name)` of the TypeScript client use too."""

from __future__ import annotations

import enum
import struct
from collections.abc import Iterator
from typing import NamedTuple

from .._native import abi
from .._native.container import Container
from .._native.errors import PyDError
from .._native.library import Handle
from .._native.values import c_string, decode
from .store import NO_TRANSACTION, Store

LAYOUT_BYTES_MAX = 40
# The object ID (lo, hi), the kind, the version of the layout, and the layout. DAOS and the TypeScript client write zeros to the last two,
# and ignore them.
_ENTRY = struct.Struct(f"<QQII{LAYOUT_BYTES_MAX}s")
_LAYOUT_VERSION = 1


class Kind(enum.IntEnum):
    """As stored in an entry."""

    DICT = 0
    ARRAY = 1


class Entry(NamedTuple):
    """What a name stands for. `layout` describes the cells of an array to NumPy."""

    oid: abi.daos_obj_id_t
    kind: Kind
    layout: bytes = b""


def open_python_container(pool: str, cont: str, mode: int) -> Container:
    """Open a container, and fail with DER_INVAL unless its type is PYTHON."""
    container = Container(pool, cont, mode)
    if container.layout == abi.DAOS_PROP_CO_LAYOUT_PYTHON:
        return container
    container.close()
    remedy = 'create one with "daos container create POOL LABEL --type PYTHON"'
    raise PyDError(f"the type of container {container.name} is not PYTHON; {remedy}", -abi.DER_INVAL)


class Names:
    """The table is the container's first root object."""

    def __init__(self, container: Container) -> None:
        root = container.root_oid
        self.oid = abi.daos_obj_id_t(root.lo, root.hi | abi.DAOS_OT_KV_HASHED << abi.OID_FMT_TYPE_SHIFT)
        self._store = Store(container, self.oid, f"the names of container {container.name}")

    def find(self, name: str, tx: Handle | int = NO_TRANSACTION) -> Entry | None:
        """The entry of a name, if it has one."""
        value = self._store.get(c_string(name, "name"), _ENTRY.size, tx)
        if value is None:
            return None
        try:
            lo, hi, kind, version, layout = _ENTRY.unpack(value)
            return Entry(abi.daos_obj_id_t(lo, hi), Kind(kind), layout.rstrip(b"\0") if version == _LAYOUT_VERSION else b"")
        except (struct.error, ValueError):
            raise PyDError(f"the entry {name!r} among {self._store.subject} is corrupt", -abi.DER_INVAL) from None

    def insert(self, name: str, entry: Entry) -> None:
        """Add an entry. DER_EXIST if the name is taken."""
        value = _ENTRY.pack(entry.oid.lo, entry.oid.hi, entry.kind, _LAYOUT_VERSION if entry.layout else 0, entry.layout)
        self._store.put(c_string(name, "name"), value, NO_TRANSACTION, abi.DAOS_COND_KEY_INSERT)

    def remove(self, name: str, tx: Handle | int) -> None:
        """Remove an entry, but not its object."""
        self._store.put(c_string(name, "name"), b"", tx)

    def __iter__(self) -> Iterator[str]:
        return map(decode, self._store.keys(NO_TRANSACTION))
