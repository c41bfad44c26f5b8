"""The declarations of pydaos against the headers of the SDK in DAOS_TEST_SDK."""

import ctypes
import os
import re
import subprocess
from pathlib import Path

from pydaos._native import abi

HEADERS = "".join(f"#include <{name}.h>\n" for name in ("stddef", "sys/stat", "daos", "daos_fs_sys", "daos_uns"))
ID_TYPES = ("dfs_t *", "dfs_sys_t *", "dfs_obj_t *")


def compile_c(source, *flags):
    include = Path(os.environ["DAOS_TEST_SDK"]) / "include"
    result = subprocess.run(["cc", "-xc", f"-I{include}", *flags, "-"], input=HEADERS + source, capture_output=True, text=True)
    assert result.returncode == 0, result.stderr
    return result.stdout


def assert_in_c(conditions):
    assert conditions
    compile_c("".join(f'_Static_assert({condition}, "{condition}");\n' for condition in conditions), "-fsyntax-only")


def test_constants_have_the_values_of_the_headers():
    constants = {name: value for name, value in vars(abi).items() if re.fullmatch(r"[A-Z]\w+", name) and isinstance(value, int)}
    assert_in_c([f"{name} == {value}{'ULL' * (value > 2**63)}" for name, value in constants.items()])


def test_structures_have_the_layouts_of_the_headers():
    conditions = []
    for structure in ctypes.Structure.__subclasses__():
        if structure.__module__ == abi.__name__:
            name = structure.__name__.replace("struct_", "struct ")
            conditions.append(f"sizeof({name}) == {ctypes.sizeof(structure)}")
            for field, kind in structure._fields_:
                if not field.startswith("_"):
                    conditions.append(f"offsetof({name}, {field}) == {getattr(structure, field).offset}")
                    conditions.append(f"sizeof((({name} *)0)->{field}) == {ctypes.sizeof(kind)}")
    assert_in_c(conditions)


def test_functions_have_the_parameters_of_the_headers():
    declarations = compile_c("", "-E", "-P")
    conditions = []
    for function, kinds in abi.PARAMETERS.items():
        listed = re.search(rf"^[\w *]+\b{function}\((.*)\);", declarations, re.MULTILINE)[1]
        types = [re.sub(r"\w+$", "", parameter).strip() for parameter in listed.split(",") if parameter != "void"]
        is_pointer = [each.endswith("*") and each not in ID_TYPES for each in types]
        assert is_pointer == [kind in (ctypes.c_void_p, ctypes.c_char_p) for kind in kinds], function
        conditions += [f"sizeof({each}) == {ctypes.sizeof(kind)} /* {function} */" for each, kind in zip(types, kinds)]
    assert_in_c(conditions)
