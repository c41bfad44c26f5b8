import type { Types } from '../table.js';

/** What only the libraries and the bridge share. */
export const WIRE = {
  constants: {
    /** Sparse. It holds the largest object update, 64 MiB, beside other calls. */
    DAOS_WIRE_MEMORY_BYTES: 128 * 2 ** 20,
    DAOS_WIRE_CONTROL_FD: 3,
    DAOS_WIRE_UNWRITTEN: 0xffff_ffff,
  },
  structs: {
    'struct daos_wire_frame': { size: 16, fields: { opcode: ['uint32_t', 0, 4], status: ['int32_t', 4, 4], padding: ['uint64_t', 8, 8] } },
    /** `value` is a number, or the offset of a buffer in the shared memory: 0 for NULL. */
    'struct daos_wire_slot': {
      size: 16,
      fields: { value: ['uint64_t', 0, 8], capacity: ['uint32_t', 8, 4], written: ['uint32_t', 12, 4] },
    },
    'struct daos_wire_prop': {
      size: 16,
      fields: { type: ['uint16_t', 0, 2], flags: ['uint16_t', 2, 2], size: ['uint32_t', 4, 4], number: ['uint64_t', 8, 8] },
    },
    'struct daos_wire_pool': {
      size: 404,
      fields: {
        uuid: ['uint8_t [16]', 0, 16],
        label: ['char [128]', 16, 128],
        rank_count: ['uint32_t', 144, 4],
        ranks: ['uint32_t [64]', 148, 256],
      },
    },
    /** An object ID and its marker; a `size` of 0 stands for none. */
    'struct daos_wire_marked': {
      size: 56,
      fields: { lo: ['uint64_t', 0, 8], hi: ['uint64_t', 8, 8], size: ['uint64_t', 16, 8], marker: ['uint8_t [32]', 24, 32] },
    },
    'struct daos_wire_stat': {
      size: 88,
      fields: {
        mode: ['uint32_t', 0, 4],
        nlink: ['uint32_t', 4, 4],
        uid: ['uint32_t', 8, 4],
        gid: ['uint32_t', 12, 4],
        size: ['uint64_t', 16, 8],
        block_size: ['uint64_t', 24, 8],
        blocks: ['uint64_t', 32, 8],
        atime: ['struct timespec', 40, 16],
        mtime: ['struct timespec', 56, 16],
        ctime: ['struct timespec', 72, 16],
      },
    },
  },
} as const satisfies Types;

/** Structures of libc that the bridge fills. They are asserted, not declared. */
export const LIBC = {
  structs: {
    'struct dirent': { size: 280, fields: { d_type: ['unsigned char', 18, 1], d_name: ['char [256]', 19, 256] } },
    'struct timespec': { size: 16, fields: { tv_sec: ['time_t', 0, 8], tv_nsec: ['long', 8, 8] } },
  },
} as const satisfies Types;
