"""DArray: an array object with the indexing of NumPy."""

from __future__ import annotations

import contextlib
import math
import operator
from collections.abc import Iterator, Sequence
from ctypes import byref, c_uint64
from typing import TYPE_CHECKING, Any, NamedTuple

import numpy as np
from numpy.typing import ArrayLike, DTypeLike, NDArray

from .._native import abi
from .._native.container import Container
from .._native.errors import PyDError, check
from .._native.library import Handle, blocking, lib
from .._native.values import ScatterList
from .named import NamedObject
from .names import LAYOUT_BYTES_MAX, Entry
from .selection import Ranges, one_range, select
from .store import NO_TRANSACTION, open_mode

if TYPE_CHECKING:
    from .container import DCont

_CHUNK_BYTES = 1 << 20
_CELLS_MAX = 2**63 - 1


def initial_values(values: ArrayLike | None, shape: int | Sequence[int] | None, dtype: DTypeLike | None) -> NDArray[Any]:
    """The contents of a new array. Zeros are one broadcast element."""
    if values is not None and shape is not None:
        raise ValueError("give the values of an array or its shape, not both")
    array = np.broadcast_to(np.zeros((), dtype), 0 if shape is None else shape) if values is None else np.asarray(values, dtype)
    if array.ndim == 0:
        raise ValueError("cannot store a scalar: an array needs at least one axis")
    return array


class Layout(NamedTuple):
    """What NumPy needs besides the cells, stored as text such as "<f4,3,224". The number of rows follows from the size of the array."""

    dtype: np.dtype[Any]
    row_shape: tuple[int, ...]

    def encode(self) -> bytes:
        """The stored form."""
        text = ",".join((self.dtype.str, *map(str, self.row_shape)))
        if self.dtype.itemsize == 0 or self.dtype.kind not in "biufcmMSUV" or self.dtype.fields:
            raise TypeError(f"cannot store an array of dtype {self.dtype}: convert it to numbers, fixed-length strings or opaque bytes")
        if 0 in self.row_shape or len(text) > LAYOUT_BYTES_MAX:
            raise ValueError(f"cannot store rows of shape {self.row_shape}: they are empty, or have too many axes")
        return text.encode()

    @staticmethod
    def decode(stored: bytes, cell_bytes: int, subject: str) -> Layout:
        """An array that another language made has no layout: it is one axis of bytes, or of opaque cells."""
        if not stored:
            return Layout(np.dtype("u1" if cell_bytes == 1 else f"V{cell_bytes}"), ())
        with contextlib.suppress(TypeError, ValueError):
            dtype, *lengths = stored.decode().split(",")
            layout = Layout(np.dtype(dtype), tuple(abs(int(length)) for length in lengths))
            # Encoding repeats the checks, so stored bytes are never taken for pointers to objects.
            if layout.encode() == stored and layout.dtype.itemsize == cell_bytes:
                return layout
        raise PyDError(f"the stored dtype or shape of {subject} is corrupt", -abi.DER_INVAL)


def create_array(container: Container, oid: abi.daos_obj_id_t, cell_bytes: int) -> None:
    """Create an empty array."""
    value, chunk_cells = c_uint64(), max(1, _CHUNK_BYTES // cell_bytes)
    rc = lib.daos_array_create(container.handle, oid, NO_TRANSACTION, cell_bytes, chunk_cells, byref(value), None)
    check(rc, f"cannot create an array in container {container.name}")
    lib.daos_array_close(value, None)


class DArray(NamedObject):
    """An array of any number of axes, the first of which can grow. Indexing returns and assigns NumPy arrays.

    A read transfers the rows that the first index selects. A write transfers only the selected elements, so clients can fill different
    parts at once. It is atomic only within a transaction. Elements that were never written are zeros.
    """

    def __init__(self, cont: DCont, name: str, entry: Entry, container: Container) -> None:
        oid = entry.oid
        super().__init__(cont, name, oid)
        value, cell_bytes, chunk_cells, mode = c_uint64(), c_uint64(), c_uint64(), open_mode(container)
        rc = lib.daos_array_open(container.handle, oid, NO_TRANSACTION, mode, byref(cell_bytes), byref(chunk_cells), byref(value), None)
        check(rc, f"cannot open {self._subject}")
        self._handle = Handle(value, blocking(lib.daos_array_close), container.handle)
        self.dtype, self._row_shape = Layout.decode(entry.layout, cell_bytes.value, self._subject)
        self._row_cells = math.prod(self._row_shape)

    @property
    def shape(self) -> tuple[int, ...]:
        """The present length of each axis."""
        return (len(self), *self._row_shape)

    @property
    def ndim(self) -> int:
        """The number of axes."""
        return 1 + len(self._row_shape)

    @property
    def size(self) -> int:
        """The number of elements."""
        return len(self) * self._row_cells

    def view(self, dtype: DTypeLike) -> DArray:
        """The same array, with its cells taken for another type of the same size."""
        wanted = np.dtype(dtype)
        if wanted.itemsize != self.dtype.itemsize or wanted.hasobject or wanted.shape:
            raise ValueError(f"the cells of {self._subject} have {self.dtype.itemsize} bytes, and cannot be viewed as {wanted}")
        return self._with(dtype=wanted)

    def resize(self, length: int) -> None:
        """Truncate the first axis, or extend it with zeros."""
        cells = operator.index(length) * self._row_cells
        if not 0 <= cells <= _CELLS_MAX:
            raise ValueError(f"{self._subject} cannot have {length} rows")
        check(lib.daos_array_set_size(self._handle, self._tx, cells, None), f"cannot resize {self._subject}")

    def append(self, rows: ArrayLike) -> None:
        """Add rows at the end. Clients that append at the same time must do so within transactions, with one call in each."""
        values = np.asarray(rows, self.dtype, order="C")
        if values.ndim != self.ndim or values.shape[1:] != self._row_shape:
            raise ValueError(f"cannot append an array of shape {values.shape} to {self._subject}, whose rows have shape {self._row_shape}")
        self._transfer(lib.daos_array_write, "write", one_range(self.size, values.size), values)

    def __getitem__(self, index: Any) -> Any:
        selection = select(index, len(self))
        block = np.zeros((len(selection.rows), *self._row_shape), self.dtype)
        self._transfer(lib.daos_array_read, "read", selection.ranges(self._row_cells), block)
        return block[selection.local]

    def __setitem__(self, index: Any, value: ArrayLike) -> None:
        selection = select(index, len(self))
        block = np.zeros((len(selection.rows), *self._row_shape), self.dtype)
        mask = np.zeros(block.shape, np.bool_)
        # The mask comes first: it rejects the name of a field, whose assignment would overwrite the other fields.
        mask[selection.local] = True
        block[selection.local] = value
        if mask.all():
            self._transfer(lib.daos_array_write, "write", selection.ranges(self._row_cells), block)
        else:
            self._transfer(lib.daos_array_write, "write", selection.masked_ranges(mask), block[mask])

    def __len__(self) -> int:
        cells = c_uint64()
        check(lib.daos_array_get_size(self._handle, self._tx, byref(cells), None), f"cannot read the size of {self._subject}")
        return -(-cells.value // self._row_cells)

    def __iter__(self) -> Iterator[Any]:
        step = max(1, _CHUNK_BYTES // (self._row_cells * self.dtype.itemsize))
        for start in range(0, len(self), step):
            yield from self[start : start + step]

    def __array__(self, dtype: DTypeLike | None = None, copy: bool | None = None) -> NDArray[Any]:
        if copy is False:
            raise ValueError(f"{self._subject} is not in memory, so it cannot be used without a copy")
        return np.asarray(self[:], dtype)

    def __reduce__(self) -> tuple[Any, ...]:
        return (*super().__reduce__(), {"dtype": self.dtype})

    def _transfer(self, function: Any, verb: str, ranges: Ranges, cells: NDArray[Any]) -> None:
        """Read or write contiguous memory that has exactly the size of the ranges."""
        address = cells.ctypes.data
        for start in range(0, len(ranges) if cells.size else 0, abi.DAOS_ARRAY_LIST_IO_LIMIT):
            batch = np.ascontiguousarray(ranges[start : start + abi.DAOS_ARRAY_LIST_IO_LIMIT])
            size = int(batch[:, 1].sum()) * cells.itemsize
            iod, sgl = abi.daos_array_iod_t(len(batch), batch.ctypes.data), ScatterList(address, size)
            check(function(self._handle, self._tx, byref(iod), byref(sgl), None), f"cannot {verb} {self._subject}")
            address += size
