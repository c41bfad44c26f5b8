"""What dictionaries and arrays have in common."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, TypeVar

from .._native import abi
from .._native.library import Handle
from .store import NO_TRANSACTION
from .transaction import Transaction

if TYPE_CHECKING:
    from .container import DCont

_Self = TypeVar("_Self", bound="NamedObject")


class NamedObject:
    """An object of `cont` that is known as `name`. `hi` and `lo` are the halves of its ID."""

    def __init__(self, cont: DCont, name: str, oid: abi.daos_obj_id_t) -> None:
        self.cont = cont
        self.name = name
        self.hi: int = oid.hi
        self.lo: int = oid.lo
        self._subject = f"{name!r} in container {cont}"
        self._tx: Handle | int = NO_TRANSACTION

    def within(self: _Self, tx: Transaction) -> _Self:
        """The same object, with every read and write in a transaction."""
        return self._with(_tx=tx.handle)

    def _with(self: _Self, **changes: object) -> _Self:
        changed = object.__new__(type(self))
        vars(changed).update(vars(self), **changes)
        return changed

    def __reduce__(self) -> tuple[Any, ...]:
        if self._tx != NO_TRANSACTION:
            raise TypeError(f"cannot pickle {self._subject} within a transaction")
        return self.cont.get, (self.name,)

    def __str__(self) -> str:
        return self.name

    def __repr__(self) -> str:
        return f"[{self.hi:#x}:{self.lo:#x}]"
