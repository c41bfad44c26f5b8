"""The constants that DAOS's pydaos.raw takes from the extension module of this name: `OC_*` and `DAOS_PROP_*`."""

from ._native import abi as _abi
from ._native.values import ObjClassID as _ObjClassID

globals().update({name: int(member) for name, member in _ObjClassID.__members__.items()})
globals().update({name: value for name, value in vars(_abi).items() if name.startswith("DAOS_PROP_")})
