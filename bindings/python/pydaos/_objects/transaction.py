"""Serializable transactions over the objects of one container."""

from __future__ import annotations

import time
from ctypes import byref, c_uint64
from typing import Callable, TypeVar

from .._native import abi
from .._native.container import Container
from .._native.errors import PyDError, check
from .._native.library import Handle, blocking, lib
from .._native.snapshots import find_snapshot

_Result = TypeVar("_Result")


class Transaction:
    """Made by `DCont.transaction`. An object takes part through `obj.within(tx)`.

    Reads see one point in time, and not the transaction's own writes. Those are buffered until the commit, which applies all or none.
    A `with` block commits at its end, or aborts if it raises.
    """

    def __init__(self, container: Container, read_only: bool, snapshot: str | None = None) -> None:
        self._subject = f"a transaction in container {container.name}"
        value, flags = c_uint64(), abi.DAOS_TF_RDONLY if read_only else 0
        if snapshot is None:
            rc = lib.daos_tx_open(container.handle, byref(value), flags, None)
        else:
            rc = lib.daos_tx_open_snap(container.handle, find_snapshot(container, snapshot), byref(value), None)
        check(rc, f"cannot begin {self._subject}")
        self.handle = Handle(value, blocking(lib.daos_tx_close), container.handle)
        # A snapshot has nothing to commit.
        self._has_ended = snapshot is not None

    def commit(self) -> None:
        """Apply all writes. PyDError with DER_TX_RESTART means that another client was faster, and that nothing was written."""
        check(lib.daos_tx_commit(self.handle, None), f"cannot commit {self._subject}")
        self._end()

    def abort(self) -> None:
        """Discard all writes, unless they are committed."""
        self._end()

    def run(self, body: Callable[[Transaction], _Result], timeout: float) -> _Result:
        """Call `body` and commit. After a conflict, repeat both until `timeout` seconds have passed."""
        deadline = time.monotonic() + timeout
        with self:
            while True:
                try:
                    result = body(self)
                    if not self._has_ended:
                        self.commit()
                    return result
                except PyDError as error:
                    if error.rc != -abi.DER_TX_RESTART or time.monotonic() >= deadline:
                        raise
                # This pauses for a random time that grows with each attempt.
                check(lib.daos_tx_restart(self.handle, None), f"cannot restart {self._subject}")

    def __enter__(self) -> Transaction:
        return self

    def __exit__(self, failure: type[BaseException] | None, *_: object) -> None:
        try:
            if failure is None and not self._has_ended:
                self.commit()
        finally:
            self._end()

    def _end(self) -> None:
        self._has_ended = True
        self.handle.close()
