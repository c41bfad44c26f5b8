"""Several operations in flight: with events where the C functions take one, else with threads."""

from __future__ import annotations

import threading
from collections import deque
from collections.abc import Iterable, Sequence
from ctypes import addressof
from typing import Callable, Protocol, TypeVar

from . import abi
from .errors import check
from .interruption import cancel_if_interrupted
from .library import lib

IN_FLIGHT = 16

_Item = TypeVar("_Item")
_Result = TypeVar("_Result")


class Operation(Protocol):
    """One C call. It owns the buffers that the call fills."""

    def start(self, event: int | None) -> int:
        """Make the call with the address of an event, or with None to wait for it. Return its status."""

    def finish(self, rc: int) -> None:
        """Take the result, or raise."""


# The library writes to an event and its buffers until it completes, even if a KeyboardInterrupt has ended the caller.
_running: dict[int, tuple[abi.daos_event_t, Operation]] = {}


def run(operation: Operation) -> None:
    """Run one operation, and wait for it."""
    operation.finish(operation.start(None))


def run_all(operations: Iterable[Operation]) -> None:
    """Run operations with IN_FLIGHT at a time. After a failure, start no more and wait for the others."""
    window: deque[tuple[int, Operation]] = deque()

    def finish_oldest() -> None:
        event, operation = window.popleft()
        operation.finish(_wait(event))

    try:
        for operation in operations:
            if len(window) == IN_FLIGHT:
                finish_oldest()
            event = _new_event(operation)
            window.append((event, operation))
            if rc := operation.start(event):
                operation.finish(rc)
                _wait(window.pop()[0])
        while window:
            finish_oldest()
    finally:
        for event, _ in window:
            _wait(event)


def _new_event(operation: Operation) -> int:
    event = abi.daos_event_t()
    check(lib.daos_event_init(addressof(event), 0, None), "cannot create an event")
    _running[addressof(event)] = (event, operation)
    return addressof(event)


def _wait(address: int) -> int:
    lib.daos_event_test(address, abi.DAOS_EQ_WAIT, None)
    lib.daos_event_fini(address)
    event, _ = _running.pop(address)
    return int(event.ev_error)


def parallel_map(function: Callable[[_Item], _Result], items: Sequence[_Item], workers: int = IN_FLIGHT) -> list[_Result]:
    """Apply a function to `workers` items at a time, and raise its first failure. No thread outlives the call, so a later fork is safe."""
    queue = deque(enumerate(items))
    results: dict[int, _Result] = {}
    failures: list[Exception] = []

    def work() -> None:
        while not failures:
            try:
                index, item = queue.popleft()
            except IndexError:
                return
            try:
                results[index] = function(item)
            except Exception as failure:
                failures.append(failure)

    threads = [threading.Thread(target=work, name="pydaos") for _ in range(min(workers, len(items)) - 1)]
    try:
        for thread in threads:
            thread.start()
        work()
        for thread in threads:
            thread.join()
    finally:
        queue.clear()
        cancel_if_interrupted(lambda: any(thread.is_alive() for thread in threads))
    if failures:
        raise failures[0]
    return [results[index] for index in range(len(items))]
