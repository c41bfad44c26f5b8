"""Runs signal handlers while the main thread waits in a C call, and cancels a call that stays blocked after one of them has raised."""

from __future__ import annotations

import atexit
import ctypes
import functools
import os
import sys
import threading
import time
from collections.abc import Iterator
from typing import Callable

from . import abi
from .library import lib, process

# Cancelling drops all handles. A call that returns within this time spares the program that.
_GRACE_SECONDS = 0.4
_POLL_SECONDS = 0.01


class _Watch:
    """An exception cannot pass through C, so it is kept until the call returns."""

    def __init__(self) -> None:
        self._raised: BaseException | None = None
        self._deadline = 0.0
        self._has_cancelled = False
        periods = self._handle_signals()
        next(periods)
        # In a function, a handler would raise on entry, before any `try`. A generator resumes inside one.
        self._callback = abi.daos_waiting_cb_t(functools.partial(next, periods, None))

    def start(self) -> None:
        """Watch the main thread, which is another one after a fork."""
        self._raised, self._has_cancelled = None, False
        lib.daos_while_waiting(threading.main_thread().ident, self._callback)

    def after_call(self, result: object, *_: object) -> object:
        """Raise what a handler raised during the call."""
        if self._raised is None or threading.current_thread() is not threading.main_thread():
            return result
        raised, self._raised = self._raised, None
        if self._has_cancelled:
            self._has_cancelled = False
            process.end_bridge()
        raise raised

    def _handle_signals(self) -> Iterator[None]:
        while True:
            try:
                while True:
                    yield
                    ctypes.pythonapi.PyErr_CheckSignals()
                    if self._raised is not None and time.monotonic() >= self._deadline:
                        self._has_cancelled = True
                        lib.daos_cancel_all()
            except GeneratorExit:
                return
            except BaseException as raised:
                if self._raised is None:
                    self._raised, self._deadline = raised, time.monotonic() + _GRACE_SECONDS


def cancel_if_interrupted(is_running: Callable[[], bool]) -> None:
    """While Ctrl-C or an exit unwinds the main thread, end the calls that other threads make on its behalf."""
    if threading.current_thread() is not threading.main_thread() or not isinstance(sys.exc_info()[1], (KeyboardInterrupt, SystemExit)):
        return
    deadline = time.monotonic() + _GRACE_SECONDS
    while is_running():
        if time.monotonic() >= deadline:
            lib.daos_cancel_all()
            process.end_bridge()
            return
        time.sleep(_POLL_SECONDS)


def raise_if_interrupted() -> None:
    """Raise what a signal handler raised during a call that other code made to the library."""
    _watch.after_call(None)


_watch = _Watch()
for _name in abi.PARAMETERS.keys() - {"daos_cancel_all"}:
    getattr(lib, _name).errcheck = _watch.after_call
_watch.start()
os.register_at_fork(after_in_child=_watch.start)
# The last call of the library comes after the interpreter has ended.
atexit.register(lib.daos_while_waiting, 0, abi.daos_waiting_cb_t())
