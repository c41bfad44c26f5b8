"""Finds the objects of a PYTHON container that have no name."""

from __future__ import annotations

import contextlib
import os
from collections.abc import Iterator
from ctypes import byref, c_uint32, c_uint64

from .._native import abi, errors
from .._native.container import Container, locate
from .._native.library import Handle, blocking, lib
from .names import Entry, Kind, Names, open_python_container

_KINDS = {abi.DAOS_OT_KV_HASHED: Kind.DICT, abi.DAOS_OT_ARRAY: Kind.ARRAY}
_PAGE_IDS = 1024


def check(pool: str | None = None, cont: str | None = None, path: str | os.PathLike[str] | None = None) -> list[str]:
    """Name each dictionary and array that has no name "HI.LO", after its ID, and return these names.

    It opens the container exclusively, so it fails with DER_BUSY while the container is in use.
    """
    with contextlib.closing(open_python_container(*locate(pool, cont, path), abi.DAOS_COO_EX)) as container:
        names = Names(container)
        known = {_name_of(entry.oid) for entry in map(names.find, names) if entry} | {_name_of(names.oid)}
        with _object_table(container) as table:
            unnamed = [oid for oid in _list(container, table) if _name_of(oid) not in known]
        entries = [Entry(oid, kind) for oid in unnamed if (kind := _KINDS.get(oid.hi >> abi.OID_FMT_TYPE_SHIFT)) is not None]
        for entry in entries:
            names.insert(_name_of(entry.oid), entry)
        return [_name_of(entry.oid) for entry in entries]


def _name_of(oid: abi.daos_obj_id_t) -> str:
    return f"{oid.hi}.{oid.lo}"


@contextlib.contextmanager
def _object_table(container: Container) -> Iterator[Handle]:
    """The object ID table of a temporary snapshot."""
    epoch, value, message = c_uint64(), c_uint64(), f"cannot take a snapshot of container {container.name}"
    options = abi.DAOS_SNAP_OPT_CR | abi.DAOS_SNAP_OPT_OIT
    try:
        errors.check(lib.daos_cont_create_snap_opt(container.handle, byref(epoch), None, options, None), message)
        errors.check(lib.daos_oit_open(container.handle, epoch, byref(value), None), message)
        with Handle(value, blocking(lib.daos_oit_close), container.handle) as table:
            yield table
    finally:
        if epoch.value != 0:
            rc = lib.daos_cont_destroy_snap(container.handle, abi.daos_epoch_range_t(epoch, epoch), None)
            errors.check(rc, f"cannot destroy snapshot {epoch.value} of container {container.name}")


def _list(container: Container, table: Handle) -> Iterator[abi.daos_obj_id_t]:
    anchor = abi.daos_anchor_t()
    while anchor.da_type != abi.DAOS_ANCHOR_TYPE_EOF:
        oids, count = (abi.daos_obj_id_t * _PAGE_IDS)(), c_uint32(_PAGE_IDS)
        errors.check(lib.daos_oit_list(table, oids, byref(count), byref(anchor), None), f"cannot list container {container.name}")
        yield from oids[: count.value]
