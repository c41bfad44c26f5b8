"""Pool connections and open containers, of any layout."""

from __future__ import annotations

import os
import uuid
from ctypes import byref, c_uint64

from . import abi
from .errors import PyDError, check, check_errno, require_bridge
from .library import Handle, blocking, lib, process
from .values import c_string, decode

_UNLABELED = b"container_label_not_set"
# Containers may be created between the call that counts them and the one that lists them.
_SPARE_CONTAINERS = 256


def connect(pool: str) -> Handle:
    """Connect read-only, which is enough to write to the pool's containers."""
    value, message = c_uint64(), f"cannot connect to pool {pool}"
    with process.lock:
        require_bridge(message)
        rc = lib.daos_pool_connect2(c_string(pool, "pool"), None, abi.DAOS_PC_RO, byref(value), None, None)
        # The bridge has a copy of the environment. A new one sees a corrected DAOS_AGENT_DRPC_DIR.
        if rc == -abi.DER_AGENT_COMM and not process.has_connected:
            process.end_bridge()
        check(rc, message)
        process.has_connected = True
        return Handle(value, blocking(lib.daos_pool_disconnect))


def list_containers(pool: str) -> list[str]:
    """The label of each container, or its UUID if it has none."""
    count, message = c_uint64(), f"cannot list the containers of pool {pool}"
    with connect(pool) as handle:
        check(lib.daos_pool_list_cont(handle, byref(count), None, None), message)
        count.value += _SPARE_CONTAINERS
        found = (abi.struct_daos_pool_cont_info * count.value)()
        check(lib.daos_pool_list_cont(handle, byref(count), found, None), message)
    return [
        str(uuid.UUID(bytes=bytes(each.pci_uuid))) if each.pci_label in (b"", _UNLABELED) else decode(each.pci_label)
        for each in found[: count.value]
    ]


def locate(pool: str | None, cont: str | None, path: str | os.PathLike[str] | None) -> tuple[str, str]:
    """The pool and the container that a path leads to: `daos://POOL/CONT`, a link or a mount. Without a path, those that are given."""
    if path is None:
        if pool is None or cont is None:
            raise PyDError("give a pool and a container, or a path", -abi.DER_INVAL)
        return str(pool), str(cont)
    attributes, message = abi.struct_duns_attr_t(), f"cannot find a container at {path}"
    require_bridge(message)
    try:
        check_errno(lib.duns_resolve_path(c_string(os.fspath(path), "path"), byref(attributes)), os.fspath(path))
    except OSError as error:
        rc = abi.DER_NONEXIST if isinstance(error, FileNotFoundError) else abi.DER_INVAL
        raise PyDError(f"{message} ({error.strerror})", -rc) from None
    lib.duns_destroy_attr(byref(attributes))
    return decode(attributes.da_pool), decode(attributes.da_cont)


class Container:
    """An open container with a pool connection of its own. `mode` is one of the DAOS_COO flags."""

    def __init__(self, pool: str, cont: str, mode: int) -> None:
        self.name = f"{pool}/{cont}"
        self.is_writable = mode != abi.DAOS_COO_RO
        self.pool_handle = connect(pool)
        try:
            value = c_uint64()
            rc = lib.daos_cont_open2(self.pool_handle, c_string(cont, "container"), mode, byref(value), None, None)
            check(rc, f"cannot open container {self.name}")
            self.handle = Handle(value, blocking(lib.daos_cont_close), self.pool_handle)
            self._query()
        except BaseException:
            self.close()
            raise

    def close(self) -> None:
        """Close it, and all that is open in it."""
        self.pool_handle.close()

    def _query(self) -> None:
        properties = lib.daos_prop_alloc(2)
        if properties is None:
            raise MemoryError
        try:
            layout, roots = (abi.struct_daos_prop_entry * 2).from_address(abi.daos_prop_t.from_address(properties).dpp_entries)
            layout.dpe_type, roots.dpe_type = abi.DAOS_PROP_CO_LAYOUT_TYPE, abi.DAOS_PROP_CO_ROOTS
            info = abi.daos_cont_info_t()
            check(lib.daos_cont_query(self.handle, byref(info), properties, None), f"cannot query container {self.name}")
            layout, roots = (abi.struct_daos_prop_entry * 2).from_address(abi.daos_prop_t.from_address(properties).dpp_entries)
            root = abi.daos_obj_id_t.from_address(roots.dpe_val)
            self.uuid = uuid.UUID(bytes=bytes(info.ci_uuid))
            self.layout: int = layout.dpe_val
            self.root_oid = abi.daos_obj_id_t(root.lo, root.hi)
        finally:
            lib.daos_prop_free(properties)
