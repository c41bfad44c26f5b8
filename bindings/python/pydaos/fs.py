"""The fsspec file system for `daos://POOL/CONTAINER/PATH`. Installing pydaos registers it."""

from __future__ import annotations

import contextlib
import errno
import io
import os
import posixpath
import shutil
import stat
from collections.abc import Iterator, Sequence
from datetime import datetime, timezone
from glob import has_magic
from typing import Any, Callable, TypeVar

from fsspec import AbstractFileSystem
from fsspec.callbacks import DEFAULT_CALLBACK
from fsspec.compression import compr
from fsspec.core import get_compression
from fsspec.spec import AbstractBufferedFile
from fsspec.utils import other_paths

from ._files.entry import TRANSFER_BYTES, Entry
from ._files.mount import Creation, Mount
from ._files.replacement import Replacement, create_small, is_temporary
from ._files.streams import RawFile, open_stream
from ._native import abi
from ._native.concurrency import parallel_map
from ._native.container import connect, list_containers
from ._native.errors import PyDError, as_os_error, check_errno
from ._native.values import object_class_id

__all__ = ["DaosFileSystem"]

_Result = TypeVar("_Result")
_Info = dict[str, Any]

_MISSING = (FileNotFoundError, NotADirectoryError)
_TYPES = {stat.S_IFREG: "file", stat.S_IFDIR: "directory"}

# fsspec makes an instance for each thread and each set of options. They share one connection to each container.
_mounts: dict[tuple[str, str], Mount] = {}


class DaosFileSystem(AbstractFileSystem):  # type: ignore[misc]  # fsspec has no types
    """The files of POSIX containers, without a mount. Nothing is cached, and data is durable once it is flushed.

    With `auto_mkdir`, creating a file creates its missing directories, which zarr relies on. `object_class` and `chunk_size` apply to new
    files; the defaults are those of the directory.
    """

    protocol = "daos"

    def __init__(self, auto_mkdir: bool = True, object_class: str | int = 0, chunk_size: int = 0, **options: Any) -> None:
        super().__init__(**options)
        if chunk_size < 0:
            raise ValueError(f"chunk_size is {chunk_size}, but must be a number of bytes, or 0 for the default")
        self._creation = Creation(class_id=object_class_id(object_class), chunk_size=chunk_size, makes_parents=auto_mkdir)

    @staticmethod
    def disconnect() -> None:
        """Close this process's connections, so that their containers can be destroyed. An open file keeps its own until it is closed."""
        _mounts.clear()

    @classmethod
    def _strip_protocol(cls, path: Any) -> Any:
        stripped = super()._strip_protocol(path)
        return stripped if isinstance(stripped, list) else "/".join(name for name in stripped.split("/") if name not in ("", "."))

    def info(self, path: str, **_: Any) -> _Info:
        """The attributes of an entry, or of the target of a symbolic link. Pools and containers are directories."""
        path = self._strip_protocol(path)
        if "/" not in path:
            _in_pool(path, connect).close()
            return _directory_info(path)
        mount, inner = self._locate(path)
        return _info(path, mount.stat(inner))

    def ls(self, path: str, detail: bool = True, **_: Any) -> list[Any]:
        """The entries of a directory, or the containers of a pool, sorted by name."""
        path = self._strip_protocol(path)
        if "/" not in path:
            found = [_directory_info(f"{path}/{name}") for name in _in_pool(path, list_containers)]
        else:
            mount, inner = self._locate(path)
            try:
                with mount.open_directory(inner) as directory:
                    found = [self._listed(f"{path}/{name}", attributes) for name, attributes in directory.list() if not is_temporary(name)]
            except NotADirectoryError:
                found = [self.info(path)]
        found.sort(key=lambda info: info["name"])
        return found if detail else [info["name"] for info in found]

    # The inherited forms of the next five take every failure, such as an unreachable server, for a missing entry.

    def exists(self, path: str, **_: Any) -> bool:
        """Whether there is an entry, or the target of a symbolic link."""
        return self._type(path) is not None

    def lexists(self, path: str, **_: Any) -> bool:
        """Whether there is an entry, even a dangling symbolic link."""
        if "/" not in self._strip_protocol(path):
            return self.exists(path)
        mount, inner = self._locate(path)
        return mount.exists(inner)

    def isdir(self, path: str) -> bool:
        """Whether there is a directory."""
        return self._type(path) == "directory"

    def isfile(self, path: str) -> bool:
        """Whether there is a regular file."""
        return self._type(path) == "file"

    def walk(self, path: str, maxdepth: int | None = None, topdown: bool = True, on_error: Any = None, **options: Any) -> Iterator[Any]:
        """As `os.walk`. By default it skips a directory that is missing, and raises other failures."""
        on_error = on_error or _raise_unless_missing
        path = self._strip_protocol(path)
        # The inherited method passes no `on_error` to the directories below, so it lists one level at a time.
        if maxdepth is not None and maxdepth < 1:
            raise ValueError("maxdepth must be at least 1")
        for level in super().walk(path, 1, True, on_error, **options):
            if topdown:
                yield level
            for name in level[1] if maxdepth != 1 else ():
                yield from self.walk(f"{path}/{name}", maxdepth and maxdepth - 1, topdown, on_error, **options)
            if not topdown:
                yield level

    def expand_path(self, path: Any, recursive: bool = False, maxdepth: int | None = None, **options: Any) -> list[str]:
        """The entries that paths and patterns stand for. A name that exists is never taken for a pattern."""
        paths = self._strip_protocol(list(path) if isinstance(path, (list, tuple, set)) else [path])
        found = {each for each in paths if has_magic(each) and self._is_name(each)}
        others = [each for each in paths if each not in found]
        if recursive:
            found.update(*[self.find(each, maxdepth=maxdepth, withdirs=True) for each in found])
        try:
            found.update(super().expand_path(others, recursive, maxdepth, **options))
        except FileNotFoundError:
            if not found:
                raise
        return sorted(found)

    def glob(self, path: str, maxdepth: int | None = None, detail: bool = False, **options: Any) -> Any:
        """The entries that match a pattern, or the one that has this very name."""
        name = self._strip_protocol(path)
        if has_magic(name) and self._is_name(name):
            return {name: self.info(name)} if detail else [name]
        return super().glob(path, maxdepth=maxdepth, detail=detail, **options)

    def get(self, rpath: Any, lpath: Any, recursive: bool = False, *arguments: Any, **options: Any) -> None:
        """Copy files or trees to the local file system."""
        super().get(*self._paired(rpath, lpath, recursive, options.get("maxdepth"), os.path.isdir), recursive, *arguments, **options)

    def copy(self, path1: Any, path2: Any, recursive: bool = False, maxdepth: int | None = None, *arguments: Any, **options: Any) -> None:
        """Copy files or trees."""
        super().copy(*self._paired(path1, path2, recursive, maxdepth, self.isdir), recursive, maxdepth, *arguments, **options)

    def modified(self, path: str) -> datetime:
        """The time of the last write."""
        return datetime.fromtimestamp(self.info(path)["mtime"], timezone.utc)

    def mkdir(self, path: str, create_parents: bool = True, **_: Any) -> None:
        """Create a directory. FileExistsError if it exists."""
        mount, inner = self._locate(path)
        if create_parents:
            mount.mkdir(posixpath.dirname(inner), parents=True)
        mount.mkdir(inner)

    def makedirs(self, path: str, exist_ok: bool = False) -> None:
        """Create a directory and its ancestors, within a container that exists."""
        if not (exist_ok and self.isdir(path)):
            try:
                self.mkdir(path)
            except FileExistsError:
                # Another client may just have created it.
                if not (exist_ok and self.isdir(path)):
                    raise

    def rmdir(self, path: str) -> None:
        """Remove an empty directory."""
        mount, inner = self._locate(path)
        if not stat.S_ISDIR(mount.stat(inner, follow=False).st_mode):
            check_errno(errno.ENOTDIR, mount.url(inner))
        try:
            mount.remove(inner)
        except OSError as error:
            if error.errno == errno.ENOTEMPTY and not self.ls(path):
                error.strerror = "it holds unfinished files (.pydaos-*.tmp); once no program writes there, use rm(recursive=True)"
            raise

    def rm_file(self, path: str) -> None:
        """Remove a file or a symbolic link."""
        mount, inner = self._locate(path)
        if stat.S_ISDIR(mount.stat(inner, follow=False).st_mode):
            check_errno(errno.EISDIR, mount.url(inner))
        mount.remove(inner)

    def rm(self, path: str | list[str], recursive: bool = False, maxdepth: int | None = None) -> None:
        """Remove files, and with `recursive` directories. The root of a container is emptied; the container remains."""
        if maxdepth is not None:
            raise ValueError("maxdepth is not supported: remove the result of find() instead")
        paths = self.expand_path(path) if path != [] else []
        if not recursive:
            parallel_map(self.rm_file, paths)
            return
        # Descendants come first, and nothing is removed if a path names a pool.
        for mount, inner in [self._locate(each) for each in reversed(paths)]:
            if inner != "/":
                mount.remove(inner, recursive=True)
                continue
            with mount.open_directory(inner) as root:
                for name, _ in list(root.list()):
                    mount.remove(f"/{name}", recursive=True)

    def mv(self, path1: Any, path2: Any, recursive: bool = False, maxdepth: int | None = None, **_: Any) -> None:
        """Move files or directories. Within a container, each one is renamed atomically; between two, it is copied and then removed."""
        if maxdepth is not None:
            raise ValueError("maxdepth is not supported: move the result of find() instead")
        for source, target in self._moves(path1, path2):
            (mount, old), (other, new) = self._locate(source), self._locate(target)
            if self._creation.makes_parents and mount.exists(old):
                other.mkdir(posixpath.dirname(new), parents=True)
            if mount.connect().container_uuid == other.connect().container_uuid:
                mount.rename(old, new)
            elif self.isdir(source) and not recursive:
                check_errno(errno.EISDIR, mount.url(old))
            else:
                for name in self.find(source, withdirs=True) or [source]:
                    self.cp_file(name, target + name[len(source) :])
                mount.remove(old, recursive=True)

    def cp_file(self, path1: str, path2: str, **_: Any) -> None:
        """Copy a file, or create the counterpart of a directory."""
        if self.isdir(path1):
            self.makedirs(path2, exist_ok=True)
            return
        (mount, old), (other, new) = self._locate(path1), self._locate(path2)
        with mount.open(old) as source:
            if mount.connect().container_uuid == other.connect().container_uuid and self.isfile(path2):
                with other.open(new) as existing:
                    if existing.oid() == source.oid():
                        raise shutil.SameFileError(f"{source.url} and {existing.url} are the same file")
            size = source.size()
            with self._whole_file(path2) as target:
                for offset in range(0, size, TRANSFER_BYTES):
                    target.write(source.read(offset, min(TRANSFER_BYTES, size - offset)))

    def touch(self, path: str, truncate: bool = True, **_: Any) -> None:
        """Create an empty file. Without `truncate`, only update the times of one that exists."""
        if truncate or not self.exists(path):
            self.open(path, "wb" if truncate else "ab").close()
        else:
            mount, inner = self._locate(path)
            mount.touch(inner)

    def pipe_file(self, path: str, value: bytes, mode: str = "overwrite", **options: Any) -> None:
        """Write a whole file atomically. In mode "create" it must not exist."""
        view = memoryview(value)
        data = view.cast("B") if view.nbytes else memoryview(b"")
        mount, inner = self._locate(path)
        if self._intrans or options or not create_small(mount, inner, data, mode == "create", self._creation):
            with self._whole_file(path, mode, **options) as file:
                file.write(data)

    def put_file(self, lpath: str, rpath: str, callback: Any = DEFAULT_CALLBACK, mode: str = "overwrite", **options: Any) -> None:
        """Copy a local file atomically, or create the counterpart of a directory."""
        if os.path.isdir(lpath):
            self.makedirs(rpath, exist_ok=True)
            return
        with open(lpath, "rb") as source:
            callback.set_size(os.fstat(source.fileno()).st_size)
            self.makedirs(self._parent(rpath), exist_ok=True)
            with self._whole_file(rpath, mode, **options) as target:
                while data := source.read(self.blocksize):
                    callback.relative_update(target.write(data))

    def cat_file(self, path: str, start: int | None = None, end: int | None = None, **_: Any) -> bytes:
        """The bytes of a file from `start` to `end`, which count as in a slice."""
        mount, inner = self._locate(path)
        with mount.open(inner) as entry:
            start = start or 0
            if start < 0 or end is None or end < 0:
                start, end, _step = slice(start, end).indices(entry.size())
            return bytes(entry.read(start, end - start))

    def cat_ranges(self, paths: list[str], starts: Any, ends: Any, max_gap: None = None, on_error: str = "return", **_: Any) -> list[Any]:
        """As `cat_file` for each path, in parallel. Unless `on_error` is "raise", a failure takes the place of the bytes."""
        if max_gap is not None:
            raise NotImplementedError("max_gap is not supported")
        starts, ends = (bounds if isinstance(bounds, Sequence) else [bounds] * len(paths) for bounds in (starts, ends))
        if isinstance(paths, str) or not len(paths) == len(starts) == len(ends):
            raise ValueError("paths, starts and ends must be lists of one length")

        def read(request: tuple[str, int | None, int | None]) -> bytes | OSError:
            try:
                return self.cat_file(*request)
            except OSError as error:
                if on_error == "raise":
                    raise
                return error

        return parallel_map(read, list(zip(paths, starts, ends)))

    def cat(self, path: Any, recursive: bool = False, on_error: str = "raise", start: int | None = None, end: int | None = None) -> Any:
        """The bytes of a file; for a list, a pattern or a tree, a dict of those of each file, read in parallel."""
        paths = self.expand_path(path, recursive=recursive)
        if not isinstance(path, list) and paths == [self._strip_protocol(path)]:
            return self.cat_file(paths[0], start, end)
        results = zip(paths, self.cat_ranges(paths, start, end))
        found = {name: result for name, result in results if not (recursive and isinstance(result, IsADirectoryError))}
        failures = [result for result in found.values() if isinstance(result, OSError)]
        if failures and on_error == "raise":
            raise failures[0]
        return {name: result for name, result in found.items() if on_error == "return" or isinstance(result, bytes)}

    def _open(self, path: str, mode: str = "rb", block_size: int | None = None, autocommit: bool = True, **options: Any) -> io.IOBase:
        mount, inner = self._locate(path)
        if mode == "rb" and (cache_type := options.get("cache_type")):
            return _CachedReader(self, path, mount.open(inner), block_size, cache_type, options.get("cache_options"))
        file = open_stream(mount, inner, mode, self._creation, block_size, deferred=not autocommit)
        vars(file).update(fs=self, path=path, blocksize=block_size or self.blocksize)
        return file

    @contextlib.contextmanager
    def _whole_file(self, path: str, mode: str = "overwrite", **options: Any) -> Iterator[Any]:
        """A file to write, which does not appear if the block raises."""
        (mount, inner), is_exclusive = self._locate(path), mode == "create"
        replacement = None
        if not self._intrans:
            replacement = (
                Replacement(mount, inner, True, self._creation) if is_exclusive else Replacement.overwriting(mount, inner, self._creation)
            )
        if not replacement:
            with self.open(path, "xb" if is_exclusive else "wb", **options) as file:
                yield file
            return
        compress = compr[get_compression(path, options.get("compression"))]
        with replacement, RawFile(replacement.entry, "wb") as raw, compress(raw, mode="w") as file:
            yield file

    def _locate(self, path: str) -> tuple[Mount, str]:
        pool, _, rest = self._strip_protocol(path).partition("/")
        cont, _, inner = rest.partition("/")
        if not cont:
            raise OSError(errno.EINVAL, "the path names no container, as daos://POOL/CONTAINER/PATH does", path)
        return _mounts.setdefault((pool, cont), Mount(pool, cont)), f"/{inner}"

    def _is_name(self, path: str) -> bool:
        return not has_magic("/".join(path.split("/")[:2])) and self.lexists(path)

    def _paired(self, source: Any, target: Any, recursive: bool, maxdepth: int | None, is_directory: Callable[[str], bool]) -> Any:
        """The inherited copies put what looks like a pattern below the target. For a name that exists, this lists sources and targets."""
        name = self._strip_protocol(source)
        if isinstance(name, list) or isinstance(target, list) or not (has_magic(name) and self._is_name(name)):
            return source, target
        sources, target = self.expand_path(name, recursive, maxdepth), os.fspath(target)
        is_into = (target.endswith("/") or is_directory(target)) and not str(source).endswith("/")
        has_directories = recursive and maxdepth is None
        pairs = [pair for pair in zip(sources, other_paths(sources, target, is_into)) if has_directories or not self.isdir(pair[0])]
        return [each for each, _ in pairs], [each for _, each in pairs]

    def _type(self, path: str) -> str | None:
        try:
            return str(self.info(path)["type"]) if self._strip_protocol(path) else "directory"
        except _MISSING:
            return None

    def _listed(self, path: str, attributes: abi.struct_stat) -> _Info:
        """A symbolic link counts as the file that it leads to. One that leads elsewhere is "other", so a walk cannot loop."""
        if stat.S_ISLNK(attributes.st_mode):
            try:
                if (target := self.info(path))["type"] == "file":
                    return {**target, "islink": True}
            except OSError as error:
                if error.errno not in (errno.ENOENT, errno.ENOTDIR, errno.ELOOP, errno.EINVAL):
                    raise
        return _info(path, attributes)

    def _moves(self, sources: Any, targets: Any) -> list[tuple[str, str]]:
        """As for mv(1), the target is a directory to move into if it is one already, ends with a slash, or gets several entries."""
        if isinstance(sources, list) and isinstance(targets, list):
            if len(sources) != len(targets):
                raise ValueError(f"cannot move {len(sources)} paths to {len(targets)}")
            return list(zip(self._strip_protocol(sources), self._strip_protocol(targets)))
        expanded, target = self.expand_path(sources), self._strip_protocol(targets)
        if expanded == [target]:
            return []
        is_several = isinstance(sources, list) or (has_magic(str(sources)) and expanded != [self._strip_protocol(sources)])
        if not (is_several or str(targets).endswith("/") or self.isdir(target)):
            return [(expanded[0], target)]
        # An entry moves with its directory.
        matched = set(expanded)
        moves = [(each, f"{target}/{posixpath.basename(each)}") for each in expanded if posixpath.dirname(each) not in matched]
        if len({moved for _, moved in moves}) < len(moves):
            raise FileExistsError(errno.EEXIST, "several of the entries to move have the same name", f"daos://{target}")
        return moves


class _CachedReader(AbstractBufferedFile):  # type: ignore[misc]  # fsspec has no types
    """A file that is read through one of fsspec's caches. `blockcache::` asks for one, and then puts its own in its place."""

    def __init__(self, fs: DaosFileSystem, path: str, entry: Entry, block_size: int | None, cache_type: str, cache_options: Any) -> None:
        self._entry = entry
        super().__init__(fs, path, "rb", block_size, cache_type=cache_type, cache_options=cache_options, size=entry.size())

    def _fetch_range(self, start: int, end: int) -> bytes:
        return bytes(self._entry.read(start, end - start))

    def close(self) -> None:
        super().close()
        self._entry.close()


def _in_pool(pool: str, function: Callable[[str], _Result]) -> _Result:
    if not pool:
        raise OSError(errno.EINVAL, 'the path names no pool, as daos://POOL/CONTAINER/PATH does; "dmg pool list" shows them')
    try:
        return function(pool)
    except PyDError as error:
        raise as_os_error(error) from None


def _raise_unless_missing(error: OSError) -> None:
    if not isinstance(error, _MISSING):
        raise error


def _directory_info(path: str) -> _Info:
    return {"name": path, "type": "directory", "size": 0}


def _info(path: str, attributes: abi.struct_stat) -> _Info:
    return {
        "name": path,
        "type": _TYPES.get(stat.S_IFMT(attributes.st_mode), "other"),
        "size": attributes.st_size,
        "islink": stat.S_ISLNK(attributes.st_mode),
        "mode": attributes.st_mode,
        "uid": attributes.st_uid,
        "gid": attributes.st_gid,
        "mtime": attributes.st_mtim.tv_sec + attributes.st_mtim.tv_nsec / 1e9,
    }
