"""Forks, spawns, exits, and a missing library, Node.js, agent or bridge. Each test has an interpreter of its own."""

import shutil
from pathlib import Path

import pytest

import pydaos


@pytest.mark.parametrize("method", ["fork", "spawn"])
def test_workers_use_what_they_are_given(python, cont, directory, name, method):
    result = python(f"""
import fsspec, multiprocessing, pydaos, pydaos.torch
fs, d = fsspec.filesystem("daos"), pydaos.DCont("tank", "objects").dict("{name}")
fs.pipe_file("{directory}/parent", b"parent")
dataset = pydaos.torch.Dataset("tank", "home", "/{name}")
with multiprocessing.get_context("{method}").Pool(1) as pool:
    pool.apply(fs.cp_file, ("{directory}/parent", "{directory}/child"))
    pool.apply(d.bput, ({{"k": "child"}},))
    print(pool.apply(dataset.__getitems__, ([0],)))
print(fs.cat_file("{directory}/child"), d["k"])
""")
    assert (result.stdout, result.stderr) == ("[bytearray(b'parent')]\nb'parent' b'child'\n", "")


def test_a_forked_child_that_exits_leaves_its_parent_working(python, directory, name):
    result = python(f"""
import fsspec, os, sys, pydaos, pydaos.torch
d, writer = pydaos.DCont("tank", "objects").dict("{name}"), pydaos.torch.Checkpoint("tank", "home", "/{name}").writer("file")
writer.write(b"before ")
if os.fork() == 0:
    d["k"] = "child"
    d.cont.close()
    sys.exit()
os.wait()
writer.write(d["k"])
writer.close()
print(fsspec.filesystem("daos").cat_file("{directory}/file"))
""")
    assert (result.stdout, result.stderr) == ("b'before child'\n", "")


def test_an_exit_flushes_files_and_closes_containers(python, fs, directory):
    result = python(f"""
import fsspec, pydaos
file, cont = fsspec.filesystem("daos").open("{directory}/file", "wb"), pydaos.DCont("tank", "exited")
def forget(): file.write(b"buffered")
forget()
""")
    assert (result.stderr, fs.cat_file(f"{directory}/file"), pydaos.check("tank", "exited")) == ("", b"buffered", [])


FIND_BRIDGE = """
import fsspec, os, pathlib, signal, threading, time
fs = fsspec.filesystem("daos")
fs.exists("tank/home")
for process in pathlib.Path("/proc").glob("[0-9]*"):
    try:
        if int(process.name) != os.getpid() and b"BRIDGE_OF=" + os.environb[b"BRIDGE_OF"] in (process / "environ").read_bytes():
            bridge = int(process.name)
    except OSError:
        pass
"""


@pytest.mark.parametrize(
    "blocked",
    [
        "file.raw.write(b'late')",
        "fs.cat_ranges([path] * 40, 0, 1)",
        "with writer: writer.write(b'late')",
    ],
)
def test_ctrl_c_cancels_a_blocked_call(python, directory, name, blocked):
    result = python(
        f"""{FIND_BRIDGE}
import pydaos.torch
signal.signal(signal.SIGINT, signal.default_int_handler)
path = "{directory}/file"
file, writer = fs.open(path, "wb"), pydaos.torch.Checkpoint("tank", "home", "/{name}", transfer_chunk_size=1).writer("model")
file.flush()
os.kill(bridge, signal.SIGSTOP)
try:
    threading.Timer(1, os.kill, (os.getpid(), signal.SIGINT)).start()
    {blocked}
except KeyboardInterrupt:
    print("interrupted")
finally:
    os.kill(bridge, signal.SIGCONT)
print(fs.cat_file(path), fs.exists("{directory}/model"))
""",
        BRIDGE_OF=name,
    )
    assert (result.stdout, result.stderr) == ("interrupted\nb'' False\n", "")


def test_ctrl_c_in_a_call_of_pydaos_raw_is_raised_before_its_next_one(python, name):
    result = python(
        f"""{FIND_BRIDGE}
import ctypes, pydaos
signal.signal(signal.SIGINT, signal.default_int_handler)
os.kill(bridge, signal.SIGSTOP)
try:
    threading.Timer(1, os.kill, (os.getpid(), signal.SIGINT)).start()
    print(ctypes.CDLL(str(pydaos.LIBRARY_DIRECTORY / "libdaos.so.2")).daos_tx_close(0, None))
    pydaos.DaosClient()
except KeyboardInterrupt:
    print("interrupted")
finally:
    os.kill(bridge, signal.SIGCONT)
print(fs.exists("tank/home"))
""",
        BRIDGE_OF=name,
    )
    assert (result.stdout, result.stderr) == ("-1006\ninterrupted\nTrue\n", "")


def test_a_handler_that_returns_runs_during_a_call_and_leaves_it_alone(python, directory, name):
    result = python(
        f"""{FIND_BRIDGE}
signal.signal(signal.SIGALRM, lambda *_: (os.kill(bridge, signal.SIGCONT), fs.pipe_file("{directory}/saved", b"1")))
with fs.open("{directory}/file", "wb") as file:
    os.kill(bridge, signal.SIGSTOP)
    signal.setitimer(signal.ITIMER_REAL, 0.1)
    file.raw.write(b"2")
    file.write(b"3")
print(list(fs.cat("{directory}/*").values()))
""",
        BRIDGE_OF=name,
    )
    assert (result.stdout, result.stderr) == ("[b'23', b'1']\n", "")


def test_a_killed_bridge_fails_one_call_and_is_replaced(python, name):
    result = python(
        f"""{FIND_BRIDGE}
os.kill(bridge, signal.SIGKILL)
try:
    fs.exists("tank/home")
except OSError as error:
    print(error.strerror)
print(fs.exists("tank/home"))
""",
        BRIDGE_OF=name,
    )
    assert result.stdout.startswith("the bridge process was killed")
    assert result.stdout.endswith("\nTrue\n")


@pytest.mark.parametrize(("variable", "problem"), [("DAOS_NODE", "Node.js"), ("DAOS_AGENT_DRPC_DIR", "daos_agent")])
def test_a_missing_prerequisite_is_named_and_can_be_corrected(python, tmp_path, variable, problem):
    result = python(f"""
import fsspec, os, pydaos
good, os.environ["{variable}"] = os.environ.get("{variable}", ""), "{tmp_path}/none"
for attempt in (lambda: pydaos.DCont("tank", "objects"), lambda: fsspec.filesystem("daos").find("tank/home")):
    try:
        attempt()
    except (pydaos.PyDError, OSError) as error:
        print(error)
os.environ["{variable}"] = good
print(pydaos.DCont("tank", "objects"))
""")
    *errors, last = result.stdout.splitlines()
    assert ([problem in line and variable in line for line in errors], last) == ([True, True], "tank/objects")
    assert [line.startswith("libdaos: ") for line in result.stderr.splitlines()] == [True, True]


def test_a_missing_library_is_named(python, tmp_path):
    shutil.copytree(Path(pydaos.__file__).parent, tmp_path / "pydaos", ignore=shutil.ignore_patterns("_sdk"))
    result = python("import pydaos", PYTHONPATH=str(tmp_path))
    assert result.stderr.splitlines()[-1].startswith("ImportError: pydaos cannot load its C library")


def test_dictionaries_need_no_other_package(python):
    assert python("import sys, pydaos; print({'numpy', 'fsspec', 'torch'} & set(sys.modules))").stdout == "set()\n"
