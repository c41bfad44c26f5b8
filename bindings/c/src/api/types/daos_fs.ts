import type { Types } from '../table.js';

export const DAOS_FS = {
  constants: {
    DFS_MAX_NAME: 255,
    DFS_MAX_PATH: 4096,
    DFS_MAX_FSIZE: 0xffffffffffffffffn,
    DFS_DEFAULT_CHUNK_SIZE: 1048576,
    DFS_MAX_XATTR_NAME: 255,
    DFS_MAX_XATTR_LEN: 65536,
    DAOS_SUPER_MAGIC: 0xda05ad10,
    DFS_BALANCED: 4,
    DFS_RELAXED: 0,
    DFS_RDONLY: 0,
    DFS_RDWR: 2,
    DFS_SET_ATTR_MODE: 1,
    DFS_SET_ATTR_ATIME: 2,
    DFS_SET_ATTR_MTIME: 4,
    DFS_SET_ATTR_SIZE: 8,
    DFS_SET_ATTR_UID: 16,
    DFS_SET_ATTR_GID: 32,
  },
  enums: [
    { values: { DFS_CHECK_PRINT: 1, DFS_CHECK_REMOVE: 2, DFS_CHECK_RELINK: 4, DFS_CHECK_VERIFY: 8, DFS_CHECK_EVICT_ALL: 16 } },
    { values: { DFS_FILTER_NAME: 2, DFS_FILTER_NEWER: 4, DFS_FILTER_INCLUDE_DIRS: 8 } },
  ],
  typedefs: {
    dfs_obj_t: 'struct dfs_obj',
    dfs_pipeline_t: 'struct dfs_pipeline',
    dfs_t: 'struct dfs',
    dfs_filler_cb_t: 'int (*)(dfs_t *, dfs_obj_t *, const char *, void *)',
  },
  structs: {
    dfs_attr_t: {
      size: 176,
      fields: {
        da_id: ['uint64_t', 0, 8],
        da_chunk_size: ['daos_size_t', 8, 8],
        da_oclass_id: ['daos_oclass_id_t', 16, 4],
        da_props: ['daos_prop_t *', 24, 8],
        da_mode: ['uint32_t', 32, 4],
        da_dir_oclass_id: ['daos_oclass_id_t', 36, 4],
        da_file_oclass_id: ['daos_oclass_id_t', 40, 4],
        da_hints: ['char [128]', 44, 128],
      },
    },
    dfs_iod_t: { size: 16, fields: { iod_nr: ['daos_size_t', 0, 8], iod_rgs: ['daos_range_t *', 8, 8] } },
    dfs_obj_info_t: {
      size: 40,
      fields: {
        doi_oclass_id: ['daos_oclass_id_t', 0, 4],
        doi_chunk_size: ['daos_size_t', 8, 8],
        doi_dir_oclass_id: ['daos_oclass_id_t', 16, 4],
        doi_file_oclass_id: ['daos_oclass_id_t', 20, 4],
        doi_oid: ['daos_obj_id_t', 24, 16],
      },
    },
    dfs_predicate_t: { size: 272, fields: { dp_name: ['char [255]', 0, 255], dp_newer: ['time_t', 256, 8], dp_size: ['size_t', 264, 8] } },
  },
} as const satisfies Types;

export const DAOS_FS_SYS = {
  constants: {
    DFS_SYS_NO_CACHE: 1,
    DFS_SYS_NO_LOCK: 2,
  },
  typedefs: {
    dfs_sys_t: 'struct dfs_sys',
  },
} as const satisfies Types;
