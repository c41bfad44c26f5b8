"""DAOS for Python: named dictionaries and NumPy arrays, with transactions.

`pydaos.fs` is the fsspec file system for `daos://`, and `pydaos.torch` has datasets and checkpoints for PyTorch.
"""

from typing import TYPE_CHECKING

from ._native.errors import DaosErrorCode, PyDError
from ._native.interruption import raise_if_interrupted
from ._native.library import LIBRARY_DIRECTORY
from ._native.snapshots import create_snapshot, destroy_snapshot, list_snapshots
from ._native.values import ObjClassID
from ._objects.checker import check
from ._objects.container import DCont, DObjNotFound, InvalidModeError
from ._objects.dictionary import DDict
from ._objects.transaction import Transaction

__all__ = [
    "LIBRARY_DIRECTORY",
    "DCont",
    "DDict",
    "DObjNotFound",
    "DaosClient",
    "DaosErrorCode",
    "InvalidModeError",
    "ObjClassID",
    "PyDError",
    "Transaction",
    "check",
    "create_snapshot",
    "destroy_snapshot",
    "list_snapshots",
]

if TYPE_CHECKING:
    from ._objects.array import DArray as DArray
else:

    def __getattr__(name: str) -> object:
        """Import NumPy only for programs that use arrays."""
        if name != "DArray":
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        from ._objects.array import DArray

        return DArray


class DaosClient:
    """In DAOS, an instance keeps the library initialized. Here the import does that, for the life of the process."""

    connected = True

    def __init__(self) -> None:
        # DAOS's pydaos.raw makes an instance before each of its calls, which do not pass through our declarations.
        raise_if_interrupted()

    @classmethod
    def cleanup(cls) -> None:
        """As `_cleanup`."""


def _cleanup() -> None:
    """Programs for DAOS call this to end the library early. Here each container closes with its last reference, which leaves no work."""
