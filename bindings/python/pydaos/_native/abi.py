"""The constants, layouts and prototypes that pydaos uses, under their C names. tests/test_abi.py checks them against the headers."""

from __future__ import annotations

import platform
from ctypes import CFUNCTYPE, Structure, c_bool, c_char, c_char_p, c_int, c_int64, c_uint8, c_uint16, c_uint32, c_uint64, c_ulong, c_void_p
from typing import Any

DER_NO_PERM = 1001
DER_NO_HDL = 1002
DER_INVAL = 1003
DER_EXIST = 1004
DER_NONEXIST = 1005
DER_UNREACH = 1006
DER_REC2BIG = 2013
DER_TX_RESTART = 2025
DER_AGENT_COMM = 2034

DAOS_PC_RO = 1
DAOS_COO_RO = 1
DAOS_COO_RW = 2
DAOS_COO_EX = 4
DAOS_OO_RO = 2
DAOS_OO_RW = 4
DAOS_TF_RDONLY = 1
DAOS_COND_KEY_INSERT = 2
DAOS_COND_KEY_GET = 8
DAOS_OT_KV_HASHED = 8
DAOS_OT_ARRAY = 11
DAOS_ANCHOR_TYPE_EOF = 3
DAOS_EQ_WAIT = -1
DAOS_SNAP_OPT_CR = 1
DAOS_SNAP_OPT_OIT = 2
DAOS_SNAPSHOT_MAX_LEN = 128
DAOS_PROP_CO_MIN = 4096
DAOS_PROP_CO_LABEL = 4097
DAOS_PROP_CO_LAYOUT_TYPE = 4098
DAOS_PROP_CO_LAYOUT_VER = 4099
DAOS_PROP_CO_CSUM = 4100
DAOS_PROP_CO_CSUM_CHUNK_SIZE = 4101
DAOS_PROP_CO_CSUM_SERVER_VERIFY = 4102
DAOS_PROP_CO_REDUN_FAC = 4103
DAOS_PROP_CO_REDUN_LVL = 4104
DAOS_PROP_CO_SNAPSHOT_MAX = 4105
DAOS_PROP_CO_ACL = 4106
DAOS_PROP_CO_COMPRESS = 4107
DAOS_PROP_CO_ENCRYPT = 4108
DAOS_PROP_CO_OWNER = 4109
DAOS_PROP_CO_OWNER_GROUP = 4110
DAOS_PROP_CO_ROOTS = 4113
DAOS_PROP_CO_MAX = 4123
DAOS_PROP_CO_LAYOUT_UNKNOWN = 0
DAOS_PROP_CO_LAYOUT_UNKOWN = 0
DAOS_PROP_CO_LAYOUT_POSIX = 1
DAOS_PROP_CO_LAYOUT_HDF5 = 2
DAOS_PROP_CO_LAYOUT_PYTHON = 3
DAOS_ARRAY_LIST_IO_LIMIT = 16384
DFS_MAX_FSIZE = 2**64 - 1
OID_FMT_TYPE_SHIFT = 56


class daos_obj_id_t(Structure):
    _fields_ = (("lo", c_uint64), ("hi", c_uint64))


class d_iov_t(Structure):
    _fields_ = (("iov_buf", c_void_p), ("iov_buf_len", c_uint64), ("iov_len", c_uint64))


class d_sg_list_t(Structure):
    _fields_ = (("sg_nr", c_uint32), ("sg_nr_out", c_uint32), ("sg_iovs", c_void_p))


class daos_array_iod_t(Structure):
    _fields_ = (("arr_nr", c_uint64), ("arr_rgs", c_void_p), ("arr_nr_short_read", c_uint64), ("arr_nr_read", c_uint64))


class daos_anchor_t(Structure):
    _fields_ = (("da_type", c_uint16), ("da_sub_anchors", c_uint64), ("da_buf", c_uint8 * 104))


class daos_key_desc_t(Structure):
    _fields_ = (("kd_key_len", c_uint64), ("kd_val_type", c_uint32))


class daos_event_t(Structure):
    _fields_ = (("ev_error", c_int), ("ev_private", c_uint64 * 20), ("ev_debug", c_uint64))


class daos_epoch_range_t(Structure):
    _fields_ = (("epr_lo", c_uint64), ("epr_hi", c_uint64))


class daos_cont_info_t(Structure):
    _fields_ = (("ci_uuid", c_uint8 * 16), ("_rest", c_uint64 * 4))


class struct_daos_prop_entry(Structure):
    _fields_ = (("dpe_type", c_uint32), ("dpe_val", c_uint64))


class daos_prop_t(Structure):
    _fields_ = (("dpp_nr", c_uint32), ("dpp_entries", c_void_p))


class struct_daos_pool_cont_info(Structure):
    _fields_ = (("pci_uuid", c_uint8 * 16), ("pci_label", c_char * 128))


class struct_duns_attr_t(Structure):
    _fields_ = (("_head", c_uint32 * 7), ("da_pool", c_char * 128), ("da_cont", c_char * 128), ("_rest", c_uint64 * 24))


class dfs_obj_info_t(Structure):
    _fields_ = (("doi_oclass_id", c_uint32), ("doi_chunk_size", c_uint64), ("_rest", c_uint64 * 3))


class struct_dirent(Structure):
    _fields_ = (("d_ino", c_uint64), ("d_off", c_int64), ("d_reclen", c_uint16), ("d_type", c_uint8), ("d_name", c_char * 256))


class struct_timespec(Structure):
    _fields_ = (("tv_sec", c_int64), ("tv_nsec", c_int64))


# x86-64 has a layout of its own; the other 64-bit platforms share the generic one.
_IS_X86 = platform.machine() == "x86_64"
_MODE = ("st_mode", c_uint32)
_LINKS = ("st_nlink", c_uint64 if _IS_X86 else c_uint32)


class struct_stat(Structure):
    _fields_ = (
        ("_head", c_uint64 * 2),
        *((_LINKS, _MODE) if _IS_X86 else (_MODE, _LINKS)),
        ("st_uid", c_uint32),
        ("st_gid", c_uint32),
        ("_device", c_uint64 * (1 if _IS_X86 else 2)),
        ("st_size", c_int64),
        ("_blocks", c_int64 * 2),
        ("st_atim", struct_timespec),
        ("st_mtim", struct_timespec),
        ("st_ctim", struct_timespec),
        ("_rest", c_int64 * (3 if _IS_X86 else 1)),
    )


# A daos_handle_t is passed like its only field. A dfs_t * or dfs_obj_t * is an ID of the same width.
_HANDLE = c_uint64
_POINTER = c_void_p
_TEXT = c_char_p
daos_waiting_cb_t = CFUNCTYPE(None)

# The parameters of each function. All return an int, except those of RESULTS.
PARAMETERS: dict[str, tuple[Any, ...]] = {
    "d_errstr": (c_int,),
    "d_errdesc": (c_int,),
    "daos_der2errno": (c_int,),
    "daos_init": (),
    "daos_fini": (),
    "daos_while_waiting": (c_ulong, daos_waiting_cb_t),
    "daos_cancel_all": (),
    "daos_event_init": (_POINTER, _HANDLE, _POINTER),
    "daos_event_test": (_POINTER, c_int64, _POINTER),
    "daos_event_fini": (_POINTER,),
    "daos_prop_alloc": (c_uint32,),
    "daos_prop_free": (_POINTER,),
    "daos_oclass_name2id": (_TEXT,),
    "daos_oclass_names_list": (c_uint64, _POINTER),
    "daos_pool_connect2": (_TEXT, _TEXT, c_uint32, _POINTER, _POINTER, _POINTER),
    "daos_pool_disconnect": (_HANDLE, _POINTER),
    "daos_pool_list_cont": (_HANDLE, _POINTER, _POINTER, _POINTER),
    "daos_cont_open2": (_HANDLE, _TEXT, c_uint32, _POINTER, _POINTER, _POINTER),
    "daos_cont_close": (_HANDLE, _POINTER),
    "daos_cont_query": (_HANDLE, _POINTER, _POINTER, _POINTER),
    "daos_cont_alloc_oids": (_HANDLE, c_uint64, _POINTER, _POINTER),
    "daos_cont_create_snap_opt": (_HANDLE, _POINTER, _TEXT, c_int, _POINTER),
    "daos_cont_list_snap": (_HANDLE, _POINTER, _POINTER, _POINTER, _POINTER, _POINTER),
    "daos_cont_destroy_snap": (_HANDLE, daos_epoch_range_t, _POINTER),
    "daos_oit_open": (_HANDLE, c_uint64, _POINTER, _POINTER),
    "daos_oit_list": (_HANDLE, _POINTER, _POINTER, _POINTER, _POINTER),
    "daos_oit_close": (_HANDLE, _POINTER),
    "daos_tx_open": (_HANDLE, _POINTER, c_uint64, _POINTER),
    "daos_tx_open_snap": (_HANDLE, c_uint64, _POINTER, _POINTER),
    "daos_tx_commit": (_HANDLE, _POINTER),
    "daos_tx_restart": (_HANDLE, _POINTER),
    "daos_tx_close": (_HANDLE, _POINTER),
    "daos_obj_generate_oid2": (_HANDLE, _POINTER, c_int, c_uint32, c_uint16, c_uint32),
    "daos_obj_open": (_HANDLE, daos_obj_id_t, c_uint32, _POINTER, _POINTER),
    "daos_obj_close": (_HANDLE, _POINTER),
    "daos_obj_punch": (_HANDLE, _HANDLE, c_uint64, _POINTER),
    "daos_kv_open": (_HANDLE, daos_obj_id_t, c_uint32, _POINTER, _POINTER),
    "daos_kv_close": (_HANDLE, _POINTER),
    "daos_kv_put": (_HANDLE, _HANDLE, c_uint64, _TEXT, c_uint64, _POINTER, _POINTER),
    "daos_kv_get": (_HANDLE, _HANDLE, c_uint64, _TEXT, _POINTER, _POINTER, _POINTER),
    "daos_kv_remove": (_HANDLE, _HANDLE, c_uint64, _TEXT, _POINTER),
    "daos_kv_put_many": (_HANDLE, _HANDLE, c_uint32, _POINTER, _POINTER, _POINTER),
    "daos_kv_get_many": (_HANDLE, _HANDLE, c_uint32, _POINTER, _POINTER, c_uint64, _POINTER, _POINTER),
    "daos_kv_list": (_HANDLE, _HANDLE, _POINTER, _POINTER, _POINTER, _POINTER, _POINTER),
    "daos_array_create": (_HANDLE, daos_obj_id_t, _HANDLE, c_uint64, c_uint64, _POINTER, _POINTER),
    "daos_array_open": (_HANDLE, daos_obj_id_t, _HANDLE, c_uint32, _POINTER, _POINTER, _POINTER, _POINTER),
    "daos_array_close": (_HANDLE, _POINTER),
    "daos_array_read": (_HANDLE, _HANDLE, _POINTER, _POINTER, _POINTER),
    "daos_array_write": (_HANDLE, _HANDLE, _POINTER, _POINTER, _POINTER),
    "daos_array_get_size": (_HANDLE, _HANDLE, _POINTER, _POINTER),
    "daos_array_set_size": (_HANDLE, _HANDLE, c_uint64, _POINTER),
    "dfs_mount": (_HANDLE, _HANDLE, c_int, _POINTER),
    "dfs_mount_snap": (_HANDLE, _HANDLE, c_int, c_uint64, _TEXT, _POINTER),
    "dfs_umount": (_HANDLE,),
    "dfs_lookup": (_HANDLE, _TEXT, c_int, _POINTER, _POINTER, _POINTER),
    "dfs_release": (_HANDLE,),
    "dfs_obj2id": (_HANDLE, _POINTER),
    "dfs_obj_get_info": (_HANDLE, _HANDLE, _POINTER),
    "dfs_move": (_HANDLE, _HANDLE, _TEXT, _HANDLE, _TEXT, _POINTER),
    "dfs_remove": (_HANDLE, _HANDLE, _TEXT, c_bool, _POINTER),
    "dfs_get_size": (_HANDLE, _HANDLE, _POINTER),
    "dfs_punch": (_HANDLE, _HANDLE, c_uint64, c_uint64),
    "dfs_readdirplus": (_HANDLE, _HANDLE, _POINTER, _POINTER, _POINTER, _POINTER),
    "dfs_obj_anchor_split": (_HANDLE, _POINTER, _POINTER),
    "dfs_obj_anchor_set": (_HANDLE, c_uint32, _POINTER),
    "dfs_sys_open": (_HANDLE, _TEXT, c_uint32, c_int, c_uint32, c_uint64, _TEXT, _POINTER),
    "dfs_sys_read": (_HANDLE, _HANDLE, _POINTER, c_uint64, _POINTER, _POINTER),
    "dfs_sys_read_small": (_HANDLE, c_int, _POINTER, _POINTER, _POINTER),
    "dfs_sys_create_small": (_HANDLE, _TEXT, c_uint32, c_uint32, c_uint64, _POINTER, c_uint64),
    "dfs_sys_rename": (_HANDLE, _TEXT, _TEXT, c_bool),
    "dfs_sys_readlink": (_HANDLE, _TEXT, _POINTER, _POINTER),
    "dfs_sys_chown": (_HANDLE, _TEXT, c_uint32, c_uint32, c_int),
    "dfs_sys_listxattr": (_HANDLE, _TEXT, _POINTER, _POINTER, c_int),
    "dfs_sys_getxattr": (_HANDLE, _TEXT, _TEXT, _POINTER, _POINTER, c_int),
    "dfs_sys_setxattr": (_HANDLE, _TEXT, _TEXT, _POINTER, c_uint64, c_int, c_int),
    "dfs_sys_removexattr": (_HANDLE, _TEXT, _TEXT, c_int),
    "dfs_sys_chmod": (_HANDLE, _TEXT, c_uint32),
    "dfs_sys_write": (_HANDLE, _HANDLE, _POINTER, c_uint64, _POINTER, _POINTER),
    "dfs_sys_stat": (_HANDLE, _TEXT, c_int, _POINTER),
    "dfs_sys_utimens": (_HANDLE, _TEXT, _POINTER, c_int),
    "dfs_sys_mkdir": (_HANDLE, _TEXT, c_uint32, c_uint32),
    "dfs_sys_mkdir_p": (_HANDLE, _TEXT, c_uint32, c_uint32),
    "dfs_sys_remove": (_HANDLE, _TEXT, c_bool, _POINTER),
    "duns_resolve_path": (_TEXT, _POINTER),
    "duns_destroy_attr": (_POINTER,),
}

RESULTS: dict[str, Any] = {
    "d_errstr": _TEXT,
    "d_errdesc": _TEXT,
    "daos_oclass_names_list": c_int64,
    "daos_prop_alloc": _POINTER,
    "daos_prop_free": None,
    "daos_while_waiting": None,
    "daos_cancel_all": None,
    "duns_destroy_attr": None,
}
