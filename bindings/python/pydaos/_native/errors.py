"""From the status codes of the C libraries to exceptions."""

from __future__ import annotations

import os

from . import abi
from .library import lib, process

_NO_AGENT = "daos_agent cannot be reached; start it, or set DAOS_AGENT_DRPC_DIR to the directory of its socket"
_NO_BRIDGE = "the bridge process was killed or could not start; it needs Node.js 20.17 or later, on the path or in DAOS_NODE"


class DaosErrorCode:
    """A negative DER code `err`, with its `name` and `message`."""

    def __init__(self, err_num: int) -> None:
        self.err = err_num
        self.name: str = lib.d_errstr(err_num).decode()
        self.message: str = lib.d_errdesc(err_num).decode()

    def __str__(self) -> str:
        return f"{self.name} ({self.message})"


class PyDError(Exception):
    """A DAOS operation failed. `rc` is the negative DER code, and `code` its name, such as "DER_EXIST". `error` has both, as in DAOS."""

    def __init__(self, message: str, rc: int) -> None:
        super().__init__(message, rc)
        self.error = DaosErrorCode(rc)
        self.rc, self.code = rc, self.error.name
        self.message = f"{message}: {self.error}"

    def __str__(self) -> str:
        return self.message


def check(rc: int, message: str) -> None:
    """Raise PyDError unless a function of libdaos succeeded."""
    if rc == 0:
        return
    if rc == -abi.DER_AGENT_COMM:
        message = f"{message}: {_NO_AGENT}"
    elif rc == -abi.DER_UNREACH and _replace_dead_bridge():
        message = f"{message}: {_NO_BRIDGE}"
    raise PyDError(message, rc)


def check_errno(code: int, path: str) -> None:
    """Raise OSError unless a function of libdfs or libduns succeeded."""
    if code == 0:
        return
    is_bridge_dead = code == lib.daos_der2errno(-abi.DER_UNREACH) and _replace_dead_bridge()
    raise OSError(code, _NO_BRIDGE if is_bridge_dead else os.strerror(code), path)


def require_bridge(message: str) -> None:
    """Start the bridge before the first call. Looking for the cause after a failure would start it again, and repeat its message."""
    if not process.has_connected and _replace_dead_bridge():
        raise PyDError(f"{message}: {_NO_BRIDGE}", -abi.DER_UNREACH)


def as_os_error(error: PyDError) -> OSError:
    """The same failure, for callers that deal with files."""
    return OSError(lib.daos_der2errno(error.rc), error.message)


def _replace_dead_bridge() -> bool:
    """Unreachable servers have the same code as a dead bridge. A running bridge rejects the null handle without asking them."""
    with process.lock:
        if lib.daos_tx_close(0, None) != -abi.DER_UNREACH:
            return False
        process.end_bridge()
        return True
