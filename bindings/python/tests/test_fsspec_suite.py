"""The abstract test suite that fsspec ships for its implementations."""

import fsspec
import pytest
from fsspec.tests import abstract


class Fixtures(abstract.AbstractFixtures):
    @pytest.fixture
    def fs(self):
        return fsspec.filesystem("daos")

    @pytest.fixture
    def fs_path(self, directory):
        return directory


class TestCopy(abstract.AbstractCopyTests, Fixtures):
    pass


class TestGet(abstract.AbstractGetTests, Fixtures):
    pass


class TestPut(abstract.AbstractPutTests, Fixtures):
    pass


class TestOpenAndPipe(abstract.AbstractOpenTests, abstract.AbstractPipeTests, Fixtures):
    pass
