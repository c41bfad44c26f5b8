"""Snapshots by name."""

import pytest

import pydaos


def test_a_file_is_read_and_copied_back_from_a_snapshot(fs, directory, name):
    path, old = f"{directory}/file", f"daos://tank/home@{name}/{name}/file"
    fs.pipe_file(path, b"old")
    pydaos.create_snapshot("tank", "home", name)
    fs.pipe_file(path, b"new")
    assert pydaos.list_snapshots("tank", "home") == [name]
    assert fs.cat_file(old) == b"old"
    with pytest.raises(PermissionError):
        fs.pipe_file(old, b"changed")
    fs.cp_file(old, path)
    assert fs.cat_file(path) == b"old"
    pydaos.destroy_snapshot("tank", "home", name)
    with pytest.raises(FileNotFoundError, match="no snapshot"):
        fs.ls("tank/home@unknown")


def test_a_dictionary_is_read_in_a_snapshot(cont, name):
    items = cont.dict(name, {"key": "old"})
    pydaos.create_snapshot("tank", "objects", name)
    items["key"] = "new"
    with cont.snapshot(name) as tx:
        assert items.within(tx)["key"] == b"old"
    pydaos.destroy_snapshot("tank", "objects", name)
    with pytest.raises(pydaos.PyDError, match="no snapshot"):
        cont.snapshot(name)
