"""The module in which DAOS defines these names. Some programs import them from it."""

from . import DCont, DDict, DObjNotFound, InvalidModeError, ObjClassID, PyDError, check

__all__ = ["DCont", "DDict", "DObjNotFound", "InvalidModeError", "ObjClassID", "PyDError", "check"]
