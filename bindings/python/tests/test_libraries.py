"""Libraries that read and write through fsspec."""

import fsspec
import h5py
import numpy as np
import pandas as pd
import pyarrow as pa
import pyarrow.parquet as pq
import zarr
from numpy.testing import assert_array_equal

VALUES = np.random.default_rng(1).random((400, 400))


def test_pyarrow_writes_and_reads_parquet(fs, directory):
    table = pa.table({"id": np.arange(VALUES.size), "value": VALUES.ravel()})
    pq.write_table(table, f"{directory}/table.parquet", filesystem=fs, row_group_size=40_000)
    with pq.ParquetFile(f"{directory}/table.parquet", filesystem=fs) as file:
        assert file.read().equals(table)
        assert file.read_row_group(2, columns=["id"])["id"][0].as_py() == 80_000


def test_pandas_takes_urls(directory):
    frame = pd.DataFrame({"name": ["a", "é"], "value": [1.5, 2.5]})
    frame.to_parquet(f"daos://{directory}/frame.parquet")
    frame.to_csv(f"daos://{directory}/frame.csv.gz", index=False)
    pd.testing.assert_frame_equal(pd.read_parquet(f"daos://{directory}/frame.parquet"), frame)
    pd.testing.assert_frame_equal(pd.read_csv(f"daos://{directory}/frame.csv.gz"), frame)


def test_zarr_takes_urls(directory):
    url = f"daos://{directory}/store.zarr"
    zarr.open_group(url, mode="w").create_array("replaced", shape=1, dtype="u1")
    group = zarr.open_group(url, mode="w")
    group.create_array("plain", shape=VALUES.shape, chunks=(100, 100), dtype="f8")[:] = VALUES
    group.create_array("sharded", shape=VALUES.shape, chunks=(50, 50), shards=(200, 200), dtype="f8")[:] = VALUES
    group = zarr.open_group(url, mode="r")
    assert sorted(group) == ["plain", "sharded"]
    assert_array_equal(group["plain"][:], VALUES)
    assert_array_equal(group["sharded"][190:260, 7], VALUES[190:260, 7])


def test_h5py_creates_updates_and_reads(directory):
    url = f"daos://{directory}/data.h5"
    with fsspec.open(url, "w+b") as stream, h5py.File(stream, "w") as file:
        file.create_dataset("values", data=VALUES, chunks=(100, 100))
    with fsspec.open(url, "r+b") as stream, h5py.File(stream, "r+") as file:
        file["values"][0] = 0
        file["more"] = [1, 2]
    with fsspec.open(url) as stream, h5py.File(stream) as file:
        assert_array_equal(file["values"][1:], VALUES[1:])
        assert (file["values"][0].any(), list(file["more"])) == (False, [1, 2])


def test_numpy_saves_and_loads(fs, directory):
    with fs.open(f"{directory}/values.npy", "wb") as file:
        np.save(file, VALUES)
    with fs.open(f"{directory}/values.npy") as file:
        assert_array_equal(np.load(file), VALUES)
