"""Named snapshots of containers of any type."""

from __future__ import annotations

from contextlib import closing
from ctypes import addressof, byref, c_int, c_uint64, c_void_p, create_string_buffer

from . import abi
from .container import Container
from .errors import PyDError, check
from .library import lib
from .values import c_string, decode

_SPARE_SNAPSHOTS = 64


def create_snapshot(pool: str, cont: str, name: str) -> None:
    """Take a snapshot with a name of 1 to 127 bytes. DER_EXIST if the name is taken."""
    if not name:
        raise ValueError("the name of a snapshot cannot be empty")
    with closing(Container(pool, cont, abi.DAOS_COO_RW)) as container:
        rc = lib.daos_cont_create_snap_opt(container.handle, byref(c_uint64()), c_string(name, "snapshot"), abi.DAOS_SNAP_OPT_CR, None)
        check(rc, f"cannot take snapshot {name!r} of container {container.name}")


def list_snapshots(pool: str, cont: str) -> list[str]:
    """The names of the snapshots, oldest first. One without a name is called by its epoch, such as "0x2a"."""
    with closing(Container(pool, cont, abi.DAOS_COO_RO)) as container:
        return list(_epochs(container))


def destroy_snapshot(pool: str, cont: str, name: str) -> None:
    """Destroy a snapshot. DER_NONEXIST if there is none of that name."""
    with closing(Container(pool, cont, abi.DAOS_COO_RW)) as container:
        epoch = find_snapshot(container, name)
        rc = lib.daos_cont_destroy_snap(container.handle, abi.daos_epoch_range_t(epoch, epoch), None)
        check(rc, f"cannot destroy snapshot {name!r} of container {container.name}")


def find_snapshot(container: Container, name: str) -> int:
    """The epoch of a snapshot. DER_NONEXIST."""
    epoch = _epochs(container).get(name)
    if epoch is None:
        raise PyDError(f"container {container.name} has no snapshot {name!r}", -abi.DER_NONEXIST)
    return epoch


def _epochs(container: Container, capacity: int = _SPARE_SNAPSHOTS) -> dict[str, int]:
    texts = [create_string_buffer(abi.DAOS_SNAPSHOT_MAX_LEN) for _ in range(capacity)]
    count, epochs, names = c_int(capacity), (c_uint64 * capacity)(), (c_void_p * capacity)(*map(addressof, texts))
    rc = lib.daos_cont_list_snap(container.handle, byref(count), epochs, names, None, None)
    check(rc, f"cannot list the snapshots of container {container.name}")
    if count.value > capacity:
        return _epochs(container, count.value + _SPARE_SNAPSHOTS)
    return {decode(texts[i].value) or hex(epochs[i]): epochs[i] for i in range(count.value)}
