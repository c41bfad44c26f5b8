"""DCont: a PYTHON container and its named objects."""

from __future__ import annotations

import contextlib
import os
from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Callable, TypeVar

from .._native import abi
from .._native.container import locate
from .._native.errors import PyDError
from .._native.values import object_class_id
from .dictionary import DDict, Value
from .names import Entry, Kind, Names, open_python_container
from .store import NO_TRANSACTION, new_oid, punch
from .transaction import Transaction

if TYPE_CHECKING:
    from numpy.typing import ArrayLike, DTypeLike

    from .array import DArray

_Result = TypeVar("_Result")

_OPEN_MODES = {"RO": abi.DAOS_COO_RO, "RW": abi.DAOS_COO_RW}
_OBJECT_TYPES = {Kind.DICT: abi.DAOS_OT_KV_HASHED, Kind.ARRAY: abi.DAOS_OT_ARRAY}
_TRANSACTION_TIMEOUT_S = 60.0


class DObjNotFound(Exception):  # noqa: N818 (DAOS's name)
    """The container has no object called `name`."""

    def __init__(self, name: str) -> None:
        super().__init__(name)
        self.name = name

    def __str__(self) -> str:
        return f"no object is named {self.name!r}"


class InvalidModeError(ValueError):
    """The open mode is neither "RW" nor "RO"."""


class DCont:
    """An open container of type PYTHON, given by labels or UUIDs, or by a path such as `daos://POOL/CONT`.

    It closes at the end of a `with` block, or once neither it nor its objects are referenced. A pickled copy opens it again.
    """

    def __init__(
        self, pool: str | None = None, cont: str | None = None, path: str | os.PathLike[str] | None = None, open_mode: str = "RW"
    ) -> None:
        if open_mode not in _OPEN_MODES:
            raise InvalidModeError(f'the open mode is {open_mode!r}, not "RW" or "RO"')
        self.pool, self.cont = locate(pool, cont, path)
        self._open_mode = open_mode
        self._container = open_python_container(self.pool, self.cont, _OPEN_MODES[open_mode])
        self._names = Names(self._container)

    def get(self, name: str) -> DDict | DArray:
        """Open the object of a name. DObjNotFound if there is none."""
        entry = self._names.find(name)
        if entry is None:
            raise DObjNotFound(name)
        if entry.kind == Kind.DICT:
            return DDict(self, name, entry.oid, self._container)
        from .array import DArray  # NumPy is optional.

        return DArray(self, name, entry, self._container)

    def dict(self, name: str, v: Mapping[Any, Value] | None = None, cid: str | int = "0") -> DDict:
        """Create a dictionary with the items of `v`, in the object class `cid`. DER_EXIST if the name is taken."""
        with self._creating(name, Kind.DICT, cid) as entry:
            created = DDict(self, name, entry.oid, self._container)
            created.bput(v)
        return created

    def array(
        self,
        name: str,
        v: ArrayLike | None = None,
        cid: str | int = "0",
        *,
        shape: int | Sequence[int] | None = None,
        dtype: DTypeLike | None = None,
    ) -> DArray:
        """Create an array with the values of `v`, or one of `shape` whose zeros take no space. DER_EXIST if the name is taken."""
        from .array import DArray, Layout, create_array, initial_values

        values = initial_values(v, shape, dtype)
        with self._creating(name, Kind.ARRAY, cid, Layout(values.dtype, values.shape[1:]).encode()) as entry:
            create_array(self._container, entry.oid, values.itemsize)
            created = DArray(self, name, entry, self._container)
            if v is None:
                created.resize(len(values))
            else:
                created.append(values)
        return created

    def destroy(self, name: str) -> None:
        """Remove an object and its name, atomically. DObjNotFound if there is none."""

        def remove(tx: Transaction) -> None:
            entry = self._names.find(name, tx.handle)
            if entry is None:
                raise DObjNotFound(name)
            punch(self._container, entry.oid, f"{name!r} in container {self}", tx.handle)
            self._names.remove(name, tx.handle)

        self.run_transaction(remove)

    def transaction(self, *, read_only: bool = False) -> Transaction:
        """Begin a transaction, for a `with` block. A conflict raises PyDError with DER_TX_RESTART; `run_transaction` retries instead."""
        return Transaction(self._container, read_only)

    def snapshot(self, name: str) -> Transaction:
        """Begin a transaction that reads the snapshot of this name, for a `with` block. DER_NONEXIST if there is none."""
        return Transaction(self._container, True, name)

    def run_transaction(self, body: Callable[[Transaction], _Result], *, timeout: float = _TRANSACTION_TIMEOUT_S) -> _Result:
        """Call `body` in a transaction, commit, and return its result.

        After a conflict it is called again, for up to `timeout` seconds, so it must have no effects outside the transaction.
        """
        return self.transaction().run(body, timeout)

    def close(self) -> None:
        """Close the container and its objects. Later operations fail with DER_NO_HDL."""
        self._container.close()

    @contextlib.contextmanager
    def _creating(self, name: str, kind: Kind, cid: str | int, layout: bytes = b"") -> Iterator[Entry]:
        """The name is added last, so no reader sees an object that is partly filled."""
        subject = f"{name!r} in container {self}"
        if name in self:
            raise PyDError(f"cannot create {subject}; open it with get(), or destroy it first", -abi.DER_EXIST)
        entry = Entry(new_oid(self._container, _OBJECT_TYPES[kind], object_class_id(cid)), kind, layout)
        may_have_name = False
        try:
            yield entry
            may_have_name = True
            self._names.insert(name, entry)
        except BaseException as error:
            # An insert that timed out may have succeeded. If an object is left without a name, `check` finds it.
            if not may_have_name or (isinstance(error, PyDError) and error.rc == -abi.DER_EXIST):
                with contextlib.suppress(PyDError):
                    punch(self._container, entry.oid, subject, NO_TRANSACTION)
            raise

    def __getitem__(self, name: str) -> DDict | DArray:
        return self.get(name)

    def __contains__(self, name: str) -> bool:
        return self._names.find(name) is not None

    def __iter__(self) -> Iterator[str]:
        return iter(self._names)

    def __enter__(self) -> DCont:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __reduce__(self) -> tuple[Any, ...]:
        return type(self), (self.pool, self.cont, None, self._open_mode)

    def __str__(self) -> str:
        return f"{self.pool}/{self.cont}"

    def __repr__(self) -> str:
        return f"daos://{self}"
