"""The tests need an installed wheel, and pool `tank` with the containers that tests/test/bindings/python.long.test.ts creates."""

import os
import subprocess
import sys
import uuid

import fsspec
import pytest

import pydaos


@pytest.fixture(scope="session")
def cont():
    return pydaos.DCont("tank", "objects")


@pytest.fixture
def name():
    return uuid.uuid4().hex


@pytest.fixture
def fs():
    return fsspec.filesystem("daos")


@pytest.fixture
def directory(fs, name):
    fs.mkdir(f"tank/home/{name}")
    return f"tank/home/{name}"


@pytest.fixture
def stored(fs):
    """Lists the names in a directory, with the temporary files that `ls` leaves out."""

    def names(path):
        mount, inner = fs._locate(path)
        with mount.open_directory(inner) as directory:
            return sorted(name for name, _ in directory.list())

    return names


@pytest.fixture
def python():
    """Runs a program in a new interpreter."""

    def run(program, **environment):
        return subprocess.run([sys.executable, "-c", program], env={**os.environ, **environment}, capture_output=True, text=True)

    return run
