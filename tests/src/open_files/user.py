"""See program_user.ts."""

import os
import sys
from pathlib import Path
from typing import Any

from pydaos.fs import DaosFileSystem

fs, scratch = DaosFileSystem(), Path(sys.argv[1])
held: list[Any] = []


def call(verb: str, path: str, other: str, offset: int, length: int) -> int:
    """Returns a length or a size, or 0."""
    if verb == "open":
        # What a larger buffer has read ahead is old, as with `open`.
        held[:] = [fs.open(path, "rb", block_size=1)]
    elif verb == "read":
        held[0].seek(offset)
        return scratch.write_bytes(held[0].read(length))
    elif verb == "size":
        return int(held[0].seek(0, os.SEEK_END))
    elif verb == "close":
        held.pop().close()
    elif verb == "rename":
        fs.mv(path, other)
    elif verb == "remove":
        fs.rm_file(path)
    else:
        with fs.open(path, "r+b") as file:
            file.seek(offset)
            return int(file.write(scratch.read_bytes()) if verb == "write" else file.truncate())
    return 0


fs.info("tank/home")
# In one write, also with PYTHONUNBUFFERED.
os.write(1, b"0\n")
for line in sys.stdin:
    words = line.split()
    try:
        print(call(words[0], f"tank/home{words[1]}", f"tank/home{words[2]}", int(words[3]), int(words[4])), flush=True)
    except OSError as error:
        print(-(error.errno or 1), flush=True)
