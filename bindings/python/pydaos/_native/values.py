"""From Python values to the arguments of C functions."""

from __future__ import annotations

import ctypes
import enum
from collections.abc import Sequence
from ctypes import addressof, c_char, c_uint64
from itertools import accumulate, islice

from . import abi
from .errors import PyDError
from .library import lib

_CLASS_NAMES_BYTES = 16 << 10


def c_string(text: str | bytes, subject: str) -> bytes:
    """Encode a name, key or path. C would silently cut it at a zero byte."""
    if not isinstance(text, (str, bytes)):
        raise TypeError(f"a {subject} must be str or bytes, not {type(text).__name__}")
    encoded = text.encode(errors="surrogateescape") if isinstance(text, str) else text
    if b"\0" in encoded:
        raise ValueError(f"the {subject} {text!r} contains a zero byte")
    return encoded


def decode(name: bytes) -> str:
    """The inverse of `c_string`, also for bytes that are not UTF-8."""
    return name.decode(errors="surrogateescape")


def pointer_to(view: memoryview) -> object:
    """An argument that points to the bytes of a view and keeps them alive. ctypes can only reach those of a read-only view by a copy."""
    return view.tobytes() if view.readonly or view.nbytes == 0 else ctypes.byref(c_char.from_buffer(view))


class ScatterList(abi.d_sg_list_t):
    """A list of one buffer, which the caller keeps alive."""

    def __init__(self, address: int, size: int) -> None:
        self._iov = abi.d_iov_t(address, size, size)
        super().__init__(1, 0, addressof(self._iov))


def iov_array(buffers: Sequence[bytes]) -> ctypes.Array[c_uint64]:
    """A `d_iov_t` for each buffer. They lie in one allocation with a copy of the bytes, which takes far less time than a structure each."""
    head_words, data = 3 * len(buffers), b"".join(buffers)
    words = (c_uint64 * (head_words + len(data) // 8 + 1))()
    start = addressof(words) + 8 * head_words
    ctypes.memmove(start, data, len(data))
    sizes = [len(buffer) for buffer in buffers]
    words[0:head_words:3] = list(islice(accumulate(sizes, initial=start), len(sizes)))
    words[1:head_words:3] = list(sizes)
    words[2:head_words:3] = list(sizes)
    return words


def _object_classes() -> dict[str, int]:
    names = ctypes.create_string_buffer(_CLASS_NAMES_BYTES)
    lib.daos_oclass_names_list(len(names), names)
    return {"OC_UNKNOWN": 0} | {f"OC_{name.decode()}": lib.daos_oclass_name2id(name) for name in names.value.split(b", ") if name}


ObjClassID = enum.IntEnum("ObjClassID", _object_classes(), module="pydaos")  # type: ignore[misc]


def object_class_id(object_class: str | int) -> int:
    """The ID of a class such as "OC_RP_2GX", "RP_2GX" or a member of ObjClassID. "0" and "OC_UNKNOWN" leave the choice to the container."""
    if isinstance(object_class, int):
        return int(object_class)
    name = object_class.removeprefix("OC_")
    class_id: int = lib.daos_oclass_name2id(c_string(name, "object class"))
    if class_id == 0 and name not in ("0", "UNKNOWN"):
        raise PyDError(f"{object_class!r} is not an object class; pydaos.ObjClassID lists them", -abi.DER_INVAL)
    return class_id
