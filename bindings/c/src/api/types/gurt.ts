import type { Types } from '../table.js';

export const GURT_COMMON = {
  constants: {
    NSEC_PER_SEC: 1000000000,
    NSEC_PER_MSEC: 1000000,
    NSEC_PER_USEC: 1000,
  },
} as const satisfies Types;

export const GURT_DEBUG = {
  constants: {
    DF_U64: '%lu',
    DF_X64: '%lx',
  },
} as const satisfies Types;

export const GURT_DLOG = {
  constants: {
    DLOG_PRINDMASK: 0xf000000,
  },
  enums: [
    {
      values: {
        DLOG_EMIT: 134217728,
        DLOG_EMERG: 117440512,
        DLOG_ALERT: 100663296,
        DLOG_CRIT: 83886080,
        DLOG_ERR: 67108864,
        DLOG_WARN: 50331648,
        DLOG_NOTE: 33554432,
        DLOG_INFO: 16777216,
        DLOG_DBG: 16776960,
      },
    },
  ],
} as const satisfies Types;

export const GURT_HASH = {
  enums: [
    {
      name: 'enum d_hash_feats',
      values: {
        D_HASH_FT_NOLOCK: 1,
        D_HASH_FT_MUTEX: 2,
        D_HASH_FT_RWLOCK: 4,
        D_HASH_FT_EPHEMERAL: 8,
        D_HASH_FT_LRU: 16,
        D_HASH_FT_NO_KEYINIT_LOCK: 32,
        D_HASH_FT_GLOCK: 32768,
      },
    },
  ],
  typedefs: {
    d_hash_traverse_cb_t: 'int (*)(d_list_t *, void *)',
  },
  structs: {
    d_hash_table_ops_t: {
      size: 64,
      fields: {
        hop_key_cmp: ['bool (*)(struct d_hash_table *, d_list_t *, const void *, unsigned int)', 0, 8],
        hop_key_init: ['void (*)(struct d_hash_table *, d_list_t *, void *)', 8, 8],
        hop_key_hash: ['uint32_t (*)(struct d_hash_table *, const void *, unsigned int)', 16, 8],
        hop_rec_hash: ['uint32_t (*)(struct d_hash_table *, d_list_t *)', 24, 8],
        hop_rec_addref: ['void (*)(struct d_hash_table *, d_list_t *)', 32, 8],
        hop_rec_decref: ['bool (*)(struct d_hash_table *, d_list_t *)', 40, 8],
        hop_rec_ndecref: ['int (*)(struct d_hash_table *, d_list_t *, int)', 48, 8],
        hop_rec_free: ['void (*)(struct d_hash_table *, d_list_t *)', 56, 8],
      },
    },
    'struct d_hash_bucket': { size: 16, fields: { hb_head: ['d_list_t', 0, 16] } },
    'union d_hash_lock': {
      size: 56,
      fields: { spin: ['pthread_spinlock_t', 0, 4], mutex: ['pthread_mutex_t', 0, 40], rwlock: ['pthread_rwlock_t', 0, 56] },
    },
    'struct d_hash_table': {
      size: 96,
      fields: {
        ht_lock: ['union d_hash_lock', 0, 56],
        ht_bits: ['uint32_t', 56, 4],
        ht_feats: ['uint32_t', 60, 4],
        ht_priv: ['void *', 64, 8],
        ht_ops: ['d_hash_table_ops_t *', 72, 8],
        ht_buckets: ['struct d_hash_bucket *', 80, 8],
        ht_locks: ['union d_hash_lock *', 88, 8],
      },
    },
  },
} as const satisfies Types;

export const GURT_LIST = {
  typedefs: {
    d_list_t: 'struct d_list_head',
  },
  structs: { 'struct d_list_head': { size: 16, fields: { next: ['struct d_list_head *', 0, 8], prev: ['struct d_list_head *', 8, 8] } } },
} as const satisfies Types;

export const GURT_TYPES = {
  typedefs: {
    d_const_string_t: 'const char *',
    d_rank_t: 'uint32_t',
    d_string_t: 'char *',
  },
  structs: {
    d_iov_t: { size: 24, fields: { iov_buf: ['void *', 0, 8], iov_buf_len: ['size_t', 8, 8], iov_len: ['size_t', 16, 8] } },
    d_rank_list_t: { size: 16, fields: { rl_ranks: ['d_rank_t *', 0, 8], rl_nr: ['uint32_t', 8, 4] } },
    d_rank_range_t: { size: 8, fields: { lo: ['d_rank_t', 0, 4], hi: ['d_rank_t', 4, 4] } },
    d_rank_range_list_t: { size: 16, fields: { rrl_ranges: ['d_rank_range_t *', 0, 8], rrl_nr: ['uint32_t', 8, 4] } },
    d_sg_list_t: { size: 16, fields: { sg_nr: ['uint32_t', 0, 4], sg_nr_out: ['uint32_t', 4, 4], sg_iovs: ['d_iov_t *', 8, 8] } },
    'struct d_uuid': { size: 16, fields: { uuid: ['uuid_t', 0, 16] } },
  },
} as const satisfies Types;
