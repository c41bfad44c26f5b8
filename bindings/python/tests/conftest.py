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
def python():
    """Runs a program in a new interpreter."""

    def run(program, **environment):
        return subprocess.run([sys.executable, "-c", program], env={**os.environ, **environment}, capture_output=True, text=True)

    return run
