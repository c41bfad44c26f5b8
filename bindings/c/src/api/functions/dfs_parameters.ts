import type { Frame } from '../../wire/frame.js';
import { withProps } from '../compound_parameters.js';
import { countOf, delivered, inout, items, newHandle, number, optional, optionalPointer, parameter, pointer } from '../parameters.js';
import { WIRE } from '../types/wire.js';

const STAT_BYTES = WIRE.structs['struct daos_wire_stat'].size;

export const dfs = pointer('dfs_t *', 'mount');
export const newDfs = newHandle('mount', 'dfs_t **');
export const obj = pointer('dfs_obj_t *', 'entry');
export const parent = optionalPointer('dfs_obj_t *', 'entry');
export const newObj = newHandle('entry', 'dfs_obj_t **');
export const mode = number('mode_t');
export const cid = number('daos_oclass_id_t');
export const chunkSize = number('daos_size_t');
export const attr = withProps(optional(items('dfs_attr_t *', 'IN')));
export const oidOut = optional(items('daos_obj_id_t *', 'OUT'));
export const owner = { uid: number('uid_t'), gid: number('gid_t') };
export const stats = (count = '1') => delivered('struct stat *', `(size_t)(${countOf(count)}) * ${STAT_BYTES}`, 'dfs_deliver_stats');

/** A buffer, and its capacity, which becomes the size of the result. */
export const sizedBuffer = (type: string) => ({ buffer: optional(items(type, 'OUT', '*size')), size: inout('daos_size_t') });

/** Of a `struct timespec`. */
export function timeNsOf(bytes: Buffer): bigint {
  return bytes.readBigInt64LE(0) * 1_000_000_000n + bytes.readBigInt64LE(8);
}

/** The attributes to set, and then all attributes. */
export const changedStat = parameter(
  'struct stat *',
  (name) => [`dfs_call_stat(&call, ${name})`, ...stats().put(name)],
  (frame: Frame) => ({
    mode: frame.number(),
    uid: frame.number(),
    gid: frame.number(),
    size: frame.bigint(),
    atimeNs: timeNsOf(frame.region().bytes),
    mtimeNs: timeNsOf(frame.region().bytes),
    result: frame.region(),
  }),
);
