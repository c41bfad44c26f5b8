"""What datasets and checkpoints have in common."""

from __future__ import annotations

from typing import TypeVar

from .._files.mount import Mount

_Self = TypeVar("_Self", bound="Connected")


class Connected:
    """Holds a connection to a container, at most until the end of a `with` block."""

    _mount: Mount

    def close(self) -> None:
        """Close the connection of this process. Further use opens another."""
        self._mount.disconnect()

    def __enter__(self: _Self) -> _Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
