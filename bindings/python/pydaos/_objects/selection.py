"""From a NumPy index to the ranges of cells that an array transfers. An array is stored in C order, so a row is contiguous."""

from __future__ import annotations

from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

# One (first cell, cell count) per line, which is the layout of daos_range_t.
Ranges = NDArray[np.uint64]


class Selection(NamedTuple):
    """`array[index]` equals `array[rows][local]`. The rows ascend, and none is repeated."""

    rows: range | NDArray[np.int64]
    local: Any

    def ranges(self, row_cells: int) -> Ranges:
        """The cells of the rows."""
        if isinstance(self.rows, range) and self.rows.step == 1:
            return one_range(self.rows.start * row_cells, len(self.rows) * row_cells)
        return _runs(self._row_numbers()) * np.uint64(row_cells)

    def masked_ranges(self, mask: NDArray[np.bool_]) -> Ranges:
        """The cells for which a mask over the rows is set."""
        flat = mask.reshape(len(self.rows), -1)
        rows, columns = np.nonzero(flat)
        return _runs(self._row_numbers()[rows] * flat.shape[1] + columns)

    def _row_numbers(self) -> NDArray[np.int64]:
        rows = self.rows
        return np.arange(rows.start, rows.stop, rows.step, dtype=np.int64) if isinstance(rows, range) else rows


def one_range(first: int, count: int) -> Ranges:
    """Consecutive cells."""
    return np.array([[first, count]], dtype=np.uint64)


def select(index: Any, length: int) -> Selection:
    """Narrow an index to the rows that its first element names. One that names no rows, such as an ellipsis, selects them all."""
    first, *rest = index if isinstance(index, tuple) and index else (index,)
    if isinstance(first, slice):
        rows = range(length)[first]
        return Selection(rows, (slice(None), *rest)) if rows.step > 0 else Selection(rows[::-1], (slice(None, None, -1), *rest))
    numbers = np.asarray(first)
    if numbers.dtype == np.bool_ and numbers.shape == (length,):
        numbers = np.flatnonzero(numbers)
    if numbers.dtype.kind not in "iu":
        return Selection(range(length), index)
    if numbers.size > 0 and not -length <= int(numbers.min()) <= int(numbers.max()) < length:
        raise IndexError(f"index {first} is out of bounds for axis 0 with size {length}")
    unique, inverse = np.unique(numbers.astype(np.int64) % max(length, 1), return_inverse=True)
    return Selection(unique, (inverse.reshape(numbers.shape) if numbers.ndim > 0 else 0, *rest))


def _runs(numbers: NDArray[Any]) -> Ranges:
    """Merge ascending numbers into ranges."""
    starts = np.flatnonzero(np.diff(numbers, prepend=-2) != 1)
    return np.column_stack((numbers[starts], np.diff(starts, append=len(numbers)))).astype(np.uint64)
