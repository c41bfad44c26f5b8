import type { Types } from '../table.js';

export const DAOS_UNS = {
  constants: {
    DUNS_XATTR_NAME: 'user.daos',
    DUNS_MAX_XATTR_LEN: 170,
    DUNS_XATTR_FMT: 'DAOS.%s://%36s/%36s',
    DUNS_LUSTRE_XATTR_FMT: '%36s/%36s',
  },
  enums: [{ values: { DUNS_NO_PREFIX: 1, DUNS_NO_REVERSE_LOOKUP: 2, DUNS_NO_CHECK_PATH: 4 } }],
  structs: {
    'struct duns_attr_t': {
      size: 480,
      fields: {
        da_type: ['daos_cont_layout_t', 0, 2],
        da_oclass_id: ['daos_oclass_id_t', 4, 4],
        da_chunk_size: ['daos_size_t', 8, 8],
        da_props: ['daos_prop_t *', 16, 8],
        da_flags: ['uint32_t', 24, 4],
        da_pool: ['char [128]', 28, 128],
        da_cont: ['char [128]', 156, 128],
        da_sys: ['char *', 288, 8],
        da_rel_path: ['char *', 296, 8],
        da_on_lustre: ['bool', 304, 1],
        da_no_prefix: ['bool', 305, 1],
        da_puuid: ['uuid_t', 306, 16],
        da_cuuid: ['uuid_t', 322, 16],
        da_dir_oclass_id: ['daos_oclass_id_t', 340, 4],
        da_file_oclass_id: ['daos_oclass_id_t', 344, 4],
        da_hints: ['char [128]', 348, 128],
      },
    },
  },
} as const satisfies Types;
