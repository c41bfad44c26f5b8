"""Arrays, with NumPy as the model."""

import pickle

import numpy as np
import pytest
from numpy.testing import assert_array_equal

import pydaos
from pydaos._native import abi

MODEL = np.arange(60, dtype="i4").reshape(5, 4, 3)
S = np.s_
INDICES = [
    *(0, -1, np.int64(2), S[:], S[1:3], S[3:1], S[::2], S[::-1], S[4:0:-3], S[2:99], ..., (), None, []),
    *(S[1, 2], S[1, 2, 0], S[:, 1], S[1:4, ::2, -1], S[..., 0], S[2, None], S[1, :, [0, 2]], S[:, 0:0]),
    *([3, 0, -1], np.array([[0, 1], [4, 2]]), ([0, 4], [1, 3]), MODEL[:, 0, 0] > 20, MODEL % 7 == 0),
]


def test_every_index_reads_and_writes_as_in_numpy(cont, name):
    model, array = MODEL.copy(), cont.array(name, MODEL)
    for round_number, index in enumerate(INDICES):
        assert_array_equal(array[index], model[index], strict=True, err_msg=repr(index))
        model[index] = array[index] = -model[index] + round_number
        assert_array_equal(np.asarray(array), model, strict=True, err_msg=repr(index))


@pytest.mark.parametrize("index", [5, -6, [0, 5], (0, 4), 1.5, "field", np.array([True, False])], ids=repr)
def test_a_bad_index_raises_index_error(cont, name, index):
    array = cont.array(name, MODEL)
    with pytest.raises(IndexError):
        array[index]
    with pytest.raises(IndexError):
        array[index] = 0
    assert_array_equal(array, MODEL)


@pytest.mark.parametrize("dtype", ["?", "u1", ">i2", "f8", "c16", "M8[ns]", "U5", "S3"])
def test_dtype_and_shape_are_stored(cont, name, dtype):
    values = MODEL.astype(dtype).T
    cont.array(name, values)
    array = cont[name]
    assert isinstance(array, pydaos.DArray)
    assert (array.shape, array.ndim, array.size) == (values.shape, 3, 60)
    assert_array_equal(np.asarray(array), values, strict=True)


@pytest.mark.parametrize("values", [np.array([{}]), np.zeros(2, "i4,f4"), np.zeros((2, 0)), np.zeros((1,) * 30), 7])
def test_what_cannot_be_stored_is_refused(cont, name, values):
    with pytest.raises((TypeError, ValueError), match="cannot store"):
        cont.array(name, values)
    assert name not in cont


def test_the_first_axis_grows_and_shrinks(cont, name):
    array = cont.array(name, shape=(0, 2), dtype="i2")
    array.append([[1, 2], [3, 4]])
    array.append(np.array([[5, 6]], "i8"))
    array.resize(2)
    array.resize(3)
    assert [row.tolist() for row in array] == [[1, 2], [3, 4], [0, 0]]
    with pytest.raises(ValueError, match="rows have shape"):
        array.append([1, 2])
    with pytest.raises(ValueError, match="cannot have -1 rows"):
        array.resize(-1)
    array.resize(0)
    assert cont[name][:].shape == (0, 2)


def test_a_huge_array_is_sparse(cont, name):
    array = cont.array(name, shape=10**15)
    array[-2] = 1.5
    assert (len(array), array[-3:].tolist()) == (10**15, [0, 1.5, 0])


def test_transfers_span_chunks_and_batches_of_ranges(cont, name, monkeypatch):
    monkeypatch.setattr(abi, "DAOS_ARRAY_LIST_IO_LIMIT", 64)
    model = np.random.default_rng(1).random((150, 2000))
    array = cont.array(name, model)
    model[:, 3] = array[:, 3] = 7
    assert_array_equal(array[:], model)


def test_a_view_changes_the_type_of_the_cells(cont, name):
    records = np.array([(1, 2.5)], "i4,f4")
    view = cont.array(name, records.view("V8")).view(records.dtype)
    assert_array_equal(pickle.loads(pickle.dumps(view))[:], records, strict=True)
    with pytest.raises(ValueError, match="8 bytes"):
        view.view("i4")
