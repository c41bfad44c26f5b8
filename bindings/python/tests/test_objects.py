"""Containers, dictionaries and transactions."""

import pickle
from concurrent.futures import ThreadPoolExecutor

import pytest

import pydaos
from pydaos import DObjNotFound, PyDError
from pydaos.pydaos_core import DCont


def fails_with(code):
    return pytest.raises(PyDError, match=code)


def test_a_container_opens_by_labels_or_by_path(cont, name):
    cont.dict(name, {"k": "v"})
    other = DCont(path="daos://tank/objects")
    assert (str(other), repr(other), other[name]["k"]) == ("tank/objects", "daos://tank/objects", b"v")
    assert name in other
    assert name in list(other)


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (("tank",), "a pool and a container.*DER_INVAL"),
        (("none", "objects"), "pool none: DER_NONEXIST"),
        (("tank", "none"), "container tank/none: DER_NONEXIST"),
        (("tank", "home"), "--type PYTHON.*DER_INVAL"),
        ((None, None, "/"), "cannot find a container at /"),
    ],
)
def test_opening_the_wrong_container_names_the_problem(arguments, message):
    with fails_with(message):
        DCont(*arguments)


def test_a_read_only_container_refuses_writes(cont, name):
    cont.dict(name, {"k": "v"})
    reader = DCont("tank", "objects", open_mode="RO")
    assert reader[name].dump() == {"k": b"v"}
    for write in (lambda: reader[name].put("k", "w"), lambda: reader[name].bput({"k": None}), lambda: reader.dict("new")):
        with fails_with("DER_NO_PERM"):
            write()
    with pytest.raises(pydaos.InvalidModeError):
        DCont("tank", "objects", open_mode="rw")


def test_a_name_is_taken_until_it_is_destroyed(cont, name):
    first = cont.dict(name, {"k": "v"})
    with fails_with("DER_EXIST"):
        cont.dict(name)
    cont.destroy(name)
    assert not first
    for use in (cont.get, cont.destroy):
        with pytest.raises(DObjNotFound, match=name):
            use(name)
    assert cont.dict(name).dump() == {}


def test_a_failed_creation_leaves_no_name(cont, name):
    with pytest.raises(TypeError, match="'b' is int"):
        cont.dict(name, {"a": "1", "b": 2})
    with fails_with("'S0' is not an object class"):
        cont.dict(name, cid="S0")
    assert name not in cont


@pytest.mark.parametrize("cid", ["OC_S1", "S1", pydaos.ObjClassID.OC_S1])
def test_a_dictionary_has_the_given_class(cont, name, cid):
    assert cont.dict(name, cid=cid).hi >> 32 == 0x08_01_0001


def test_a_dictionary_behaves_as_in_daos(cont, name):
    d = cont.dict(name)
    assert (bool(d), len(d), str(d)) == (False, 0, name)
    d["text"] = "é"
    d.put(b"bytes", b"\0\xff")
    assert (d["text"], d.get("bytes"), "text" in d, "none" in d) == ("é".encode(), b"\0\xff", True, False)
    assert (bool(d), len(d), sorted(d)) == (True, 2, ["bytes", "text"])
    assert d == {"text": "é".encode(), b"bytes": b"\0\xff"}
    assert d != {"text": "é".encode(), "bytes": b"other"}
    with pytest.raises(KeyError):
        d.get("none")
    d.bput(dict.fromkeys("abcd", "x"))
    d["a"], d["b"] = None, ""
    del d["c"], d["none"]
    d.pop("d")
    assert sorted(d) == ["bytes", "text"]


def test_bulk_operations_cover_several_pages_and_large_values(cont, name):
    items = {f"{index:0400}": str(index).encode() * index for index in range(1, 200)} | {"large": b"x" * (3 << 20)}
    d = cont.dict(name, items)
    assert d.dump() == items
    request = dict.fromkeys([*items, "none"], "stale")
    assert d.bget(request, value_size=16) is request
    assert request == {**items, "none": None}


def test_bulk_operations_span_batches_of_values_that_exceed_their_expected_size(cont, name):
    items = {f"large {index}": bytes([index]) * (7 << 20) for index in range(3)} | {f"{index}": b"v" for index in range(3)}
    d = cont.dict(name, items)
    assert d.bget(dict.fromkeys(items), value_size=1) == items
    d.bput({"0": None, "1": "", "2": "w"})
    assert d.bget(dict.fromkeys("012")) == {"0": None, "1": None, "2": b"w"}


def test_bad_keys_and_values_change_nothing(cont, name):
    d = cont.dict(name, {"a": "1"})
    with pytest.raises(ValueError, match="zero byte"):
        d["a\0b"] = "2"
    with pytest.raises(TypeError, match="not int"):
        d.bput({"a": "2", 7: "2"})
    with fails_with("DER_KEY2BIG"):
        d.bput({"k" * 9000: "2"})
    with fails_with("DER_OVERFLOW"):
        d.bput({"a": bytes(129 << 20)})
    assert d.dump() == {"a": b"1"}


def test_an_object_keeps_its_container_open_until_that_is_closed(name):
    d = DCont("tank", "objects").dict(name, {"k": "v"})
    assert d["k"] == b"v"
    copy = pickle.loads(pickle.dumps(d))
    d.cont.close()
    with fails_with("DER_NO_HDL"):
        d.bget({"k": None})
    assert copy["k"] == b"v"


def test_check_names_the_objects_that_have_no_name():
    with DCont("tank", "checked") as cont:
        cont.dict("kept", {"k": "v"})
        cont.dict("destroyed", {"k": "v"})
        cont.destroy("destroyed")
        lost = cont.dict("lost", {"k": "lost"})
        cont._names.remove("lost", 0)
        with fails_with("DER_BUSY"):
            pydaos.check("tank", "checked")
    assert pydaos.check("tank", "checked") == [f"{lost.hi}.{lost.lo}"]
    assert pydaos.check(path="daos://tank/checked") == []
    assert DCont("tank", "checked")[f"{lost.hi}.{lost.lo}"]["k"] == b"lost"


def test_a_transaction_applies_all_writes_at_its_end(cont, name):
    d, array = cont.dict(name, {"old": "1"}), cont.array(f"{name}.array", [1, 2])
    with cont.transaction() as tx:
        d.within(tx).bput({"old": None, "new": "2"})
        array.within(tx)[0] = 9
    assert (d.dump(), list(array)) == ({"new": b"2"}, [9, 2])
    with fails_with("DER_NO_HDL"):
        d.within(tx)["late"] = "3"


def test_a_transaction_that_raises_or_aborts_writes_nothing(cont, name):
    d, array = cont.dict(name), cont.array(f"{name}.array", [1])

    def write_and_raise(tx):
        d.within(tx)["k"] = "v"
        array.within(tx)[0] = 9
        raise ZeroDivisionError

    with pytest.raises(ZeroDivisionError), cont.transaction() as tx:
        write_and_raise(tx)
    with pytest.raises(ZeroDivisionError):
        cont.run_transaction(write_and_raise)
    with cont.transaction() as tx:
        d.within(tx)["k"] = "v"
        tx.abort()
    with fails_with("DER_NO_PERM"), cont.transaction(read_only=True) as tx:
        d.within(tx)["k"] = "v"
    assert (d.dump(), list(array)) == ({}, [1])


def test_a_conflict_fails_a_transaction_and_repeats_a_function(cont, name):
    d, seen = cont.dict(name, {"k": "a"}), []

    def extend(tx):
        seen.append(d.within(tx)["k"])
        if len(seen) < 3:
            d["k"] = seen[-1] + b"-"
        d.within(tx)["k"] = seen[-1] + b"+"
        return len(seen)

    with fails_with("DER_TX_RESTART"), cont.transaction() as tx:
        extend(tx)
    assert cont.run_transaction(extend) >= 3
    assert d["k"] == b"a--+"


def test_threads_lose_no_update(cont, name):
    d = cont.dict(name, {"count": "0"})

    def increment(tx):
        d.within(tx)["count"] = str(int(d.within(tx)["count"]) + 1)

    with ThreadPoolExecutor(4) as threads:
        list(threads.map(cont.run_transaction, [increment] * 12))
    assert d["count"] == b"12"


def test_errors_survive_pickling():
    assert pickle.loads(pickle.dumps(PyDError("failed", -1004))).code == "DER_EXIST"
    assert pickle.loads(pickle.dumps(DObjNotFound("x"))).name == "x"
