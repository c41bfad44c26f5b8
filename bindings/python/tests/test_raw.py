"""What DAOS's pydaos.raw needs. It is not part of this project, so these tests load and call the libraries in its manner."""

import os
from pathlib import Path

import pytest

import pydaos
from pydaos import pydaos_shim

LOAD = """
import ctypes, pathlib
from ctypes import byref, c_uint64
version = pathlib.Path(directory, "daos/API_VERSION").read_text().strip()
daos, _, tests = [ctypes.CDLL(f"{directory}/lib{name}") for name in (f"daos.so.{version}", "daos_common.so", "daos_tests.so")]
pool, cont, tx = c_uint64(), c_uint64(), c_uint64()
"""
FROM_WHEEL = f"import pydaos\ndirectory = pydaos.LIBRARY_DIRECTORY{LOAD}"
FROM_SDK = f"directory = {str(Path(os.environ['DAOS_TEST_SDK'], 'lib64'))!r}{LOAD}daos.daos_init()\n"
OPEN = """
assert daos.daos_pool_connect(b"tank", None, 2, byref(pool), None, None) == 0
assert daos.daos_cont_open(pool, b"objects", 2, byref(cont), None, None) == 0
"""


def test_the_shim_has_object_classes_and_container_properties():
    assert (pydaos_shim.OC_RP_XSF, pydaos_shim.OC_RP_4GX) == (80, pydaos.ObjClassID.OC_RP_4GX)
    assert (pydaos_shim.DAOS_PROP_CO_REDUN_LVL, pydaos_shim.DAOS_PROP_CO_LAYOUT_HDF5) == (4104, 2)


@pytest.mark.parametrize("load", [FROM_WHEEL, FROM_SDK], ids=["wheel", "sdk"])
def test_the_libraries_are_found_by_their_api_version(python, load):
    result = python(f"{load}{OPEN}print(tests.dts_oid_gen(9), tests.dts_oid_gen(9), daos.daos_fini())")
    assert (result.stdout, result.stderr) == ("1 2 0\n", "")


def test_the_handle_of_a_transaction_can_be_passed_as_an_int(python):
    result = python(f"""{FROM_WHEEL}{OPEN}
assert daos.daos_tx_open(cont, byref(tx), 0, None) == 0
first = tx.value
print(daos.daos_tx_commit(first, None), daos.daos_tx_close(first, None))
assert daos.daos_tx_open(cont, byref(tx), 0, None) == 0
print(daos.daos_tx_commit(first, None))
""")
    assert (result.stdout, result.stderr) == ("0 0\n-1002\n", "")
