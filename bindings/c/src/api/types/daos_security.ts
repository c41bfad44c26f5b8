import type { Types } from '../table.js';

export const DAOS_SECURITY = {
  constants: {
    DAOS_ACL_VERSION: 1,
    DAOS_ACL_MAX_PRINCIPAL_LEN: 255,
    DAOS_ACL_MAX_PRINCIPAL_BUF_LEN: 256,
    DAOS_ACL_PRINCIPAL_OWNER: 'OWNER@',
    DAOS_ACL_PRINCIPAL_OWNER_GRP: 'GROUP@',
    DAOS_ACL_PRINCIPAL_EVERYONE: 'EVERYONE@',
    DAOS_ACL_MAX_ACE_LEN: 65536,
    DAOS_ACL_MAX_ACE_STR_LEN: 319,
    DAOS_ACL_ACCESS_ALL: 7,
    DAOS_ACL_FLAG_ALL: 15,
    DAOS_ACL_PERM_POOL_ALL: 31,
    DAOS_ACL_PERM_CONT_ALL: 507,
    DAOS_ACL_PERM_ALL: 511,
  },
  enums: [
    {
      name: 'enum daos_acl_principal_type',
      values: {
        DAOS_ACL_OWNER: 0,
        DAOS_ACL_USER: 1,
        DAOS_ACL_OWNER_GROUP: 2,
        DAOS_ACL_GROUP: 3,
        DAOS_ACL_EVERYONE: 4,
        NUM_DAOS_ACL_TYPES: 5,
      },
    },
    { name: 'enum daos_acl_access_type', values: { DAOS_ACL_ACCESS_ALLOW: 1, DAOS_ACL_ACCESS_AUDIT: 2, DAOS_ACL_ACCESS_ALARM: 4 } },
    {
      name: 'enum daos_acl_flags',
      values: { DAOS_ACL_FLAG_GROUP: 1, DAOS_ACL_FLAG_POOL_INHERIT: 2, DAOS_ACL_FLAG_ACCESS_FAIL: 4, DAOS_ACL_FLAG_ACCESS_SUCCESS: 8 },
    },
    {
      name: 'enum daos_acl_perm',
      values: {
        DAOS_ACL_PERM_READ: 1,
        DAOS_ACL_PERM_WRITE: 2,
        DAOS_ACL_PERM_CREATE_CONT: 4,
        DAOS_ACL_PERM_DEL_CONT: 8,
        DAOS_ACL_PERM_GET_PROP: 16,
        DAOS_ACL_PERM_SET_PROP: 32,
        DAOS_ACL_PERM_GET_ACL: 64,
        DAOS_ACL_PERM_SET_ACL: 128,
        DAOS_ACL_PERM_SET_OWNER: 256,
      },
    },
  ],
  structs: {
    'struct daos_ace': {
      size: 32,
      fields: {
        dae_access_types: ['uint8_t', 0, 1],
        dae_principal_type: ['uint8_t', 1, 1],
        dae_principal_len: ['uint16_t', 2, 2],
        dae_access_flags: ['uint16_t', 4, 2],
        dae_reserv: ['uint16_t', 6, 2],
        dae_allow_perms: ['uint64_t', 8, 8],
        dae_audit_perms: ['uint64_t', 16, 8],
        dae_alarm_perms: ['uint64_t', 24, 8],
        dae_principal: ['char []', 32, 0],
      },
    },
    'struct daos_acl': {
      size: 8,
      fields: { dal_ver: ['uint16_t', 0, 2], dal_reserv: ['uint16_t', 2, 2], dal_len: ['uint32_t', 4, 4], dal_ace: ['uint8_t []', 8, 0] },
    },
  },
} as const satisfies Types;
