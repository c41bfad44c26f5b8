"""Loads the C libraries that the wheel carries, and tracks the handles that they return."""

from __future__ import annotations

import ctypes
import os
import threading
import weakref
from pathlib import Path
from typing import TYPE_CHECKING, Any, Callable

from . import abi

LIBRARY_DIRECTORY = Path(__file__).parent.parent / "_sdk" / "lib64"
# Each is loaded by its path before those that need it, so LD_LIBRARY_PATH cannot mix in another build.
_LIBRARIES = ("libgurt.so.4", "libdaos.so.2", "libdfs.so", "libduns.so")


class _Functions:
    """The functions of `abi.PARAMETERS`. They release the interpreter lock while they run."""

    def __init__(self) -> None:
        try:
            *_, dfs, duns = [ctypes.CDLL(str(LIBRARY_DIRECTORY / name)) for name in _LIBRARIES]
        except OSError as error:
            raise ImportError(f'pydaos cannot load its C library ({error}): install the wheel that "npm run sdk" builds') from None
        for name, parameters in abi.PARAMETERS.items():
            function = (duns if name.startswith("duns_") else dfs)[name]
            function.argtypes = parameters
            function.restype = abi.RESULTS.get(name, ctypes.c_int)
            setattr(self, name, function)

    if TYPE_CHECKING:

        def __getattr__(self, name: str) -> Any: ...


class _Process:
    """The state that a fork or a new bridge invalidates."""

    def __init__(self) -> None:
        self.lock = threading.RLock()
        # A handle of an earlier generation belongs to the parent process, or to a bridge that has ended.
        self.generation = 0
        self.has_connected = False

    def enter_child(self) -> None:
        self.lock = threading.RLock()
        self.generation += 1

    def end_bridge(self) -> None:
        """Drop all handles. The next call starts a new bridge, with the environment of that moment."""
        with self.lock:
            self.generation += 1
            self.has_connected = False
            lib.daos_fini()
            lib.daos_init()


lib = _Functions()
process = _Process()

lib.daos_init()
os.register_at_fork(after_in_child=process.enter_child)
# This runs after atexit functions and finalizers, which may still write. It returns once the servers have closed the handles, so the next
# command of a script does not find the container busy.
ctypes.pythonapi.Py_AtExit(lib.daos_fini)


class Handle:
    """A handle of the C library, which ctypes accepts as an argument. It keeps its parent open, and closes when it is collected.

    Handles are never reused, so a call with a closed one fails with DER_NO_HDL or EINVAL.
    """

    def __init__(self, value: ctypes.c_uint64, close: Callable[[int], object], parent: Handle | None = None) -> None:
        self._as_parameter_ = value.value
        self._generation = process.generation
        self._children: weakref.WeakSet[Handle] = weakref.WeakSet()
        self._finalizer = weakref.finalize(self, _release, close, value.value, self._generation, parent)
        self._finalizer.atexit = False  # type: ignore[misc]  # a property, which the stubs take for a slot
        if parent is not None:
            parent._children.add(self)

    @property
    def is_current(self) -> bool:
        """Whether this process opened it, through the bridge that is running."""
        return self._generation == process.generation

    def close(self) -> None:
        """Close it, after the handles that were opened through it."""
        for child in list(self._children):
            child.close()
        self._finalizer()

    def __enter__(self) -> Handle:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def _release(close: Callable[[int], object], value: int, generation: int, _parent: Handle | None) -> None:
    # The status is of no use: completed writes are durable, and the library frees the handle even if the servers cannot be reached.
    if generation == process.generation:
        close(value)


def blocking(close: Callable[[int, None], object]) -> Callable[[int], object]:
    """Adapt a close function that takes an event."""
    return lambda value: close(value, None)
