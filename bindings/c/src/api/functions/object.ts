import { recxsOf } from '../../wire/values.js';
import { RESULT_BYTES_MAX, globalIn, globalOut, iods, iov, key, keys, sglOut } from '../compound_parameters.js';
import {
  anchor,
  bigint,
  boolean,
  byteString,
  container,
  delivered,
  epoch,
  event,
  flags64,
  handle,
  inout,
  items,
  mapped,
  newHandle,
  number,
  oid,
  optional,
  out,
  parameter,
  tx,
  unsigned,
  unused,
} from '../parameters.js';
import { remote, withoutStub } from '../table.js';

const object = handle('object');
const kv = handle('kv');
const array = handle('array');
const oit = handle('oit');
const size = number('daos_size_t');
const nr = inout('uint32_t');
const keyPage = { nr, kds: items('daos_key_desc_t *', 'OUT', '*nr'), sgl: sglOut, anchor, ev: event };
const oidPage = { oh: oit, oids: items('daos_obj_id_t *', 'OUT', '*nr'), nr, anchor, ev: event };

export const anchorSplit = { nr, anchors: optional(items('daos_anchor_t *', 'OUT', '*nr')) };
export const anchorOfPart = { index: number('uint32_t'), anchor: items('daos_anchor_t *', 'OUT') };

/** What lib/daos/transfer.c sends after the handle: the piece is `cells` cells of the ranges, from the `first` on. */
export const piece = {
  th: tx,
  ranges: mapped(items('daos_range_t *', 'IN'), ({ bytes }) => recxsOf(bytes)),
  first: bigint('uint64_t'),
  cells: bigint('uint64_t'),
  data: items('void *', 'INOUT'),
  cellsRead: out('daos_size_t'),
  cellsShort: out('daos_size_t'),
};

export const OBJECT = {
  daos_obj_generate_oid2: remote(
    'Encodes the type and the class into the upper 32 bits of `hi`. With OC_UNKNOWN, the hints choose a class.',
    {
      coh: container,
      oid: items('daos_obj_id_t *', 'INOUT'),
      type: number('enum daos_otype_t'),
      cid: number('daos_oclass_id_t'),
      hints: number('daos_oclass_hints_t'),
      reserved: unused('uint32_t'),
    },
  ),
  daos_obj_open: remote('Opens an object without an RPC. It exists once something is written to it.', {
    coh: container,
    oid,
    mode: unsigned,
    oh: newHandle('object'),
    ev: event,
  }),
  daos_obj_close: remote('Frees the handle.', { oh: object, ev: event }),
  daos_obj_punch: remote('Removes all keys.', { oh: object, th: tx, flags: flags64, ev: event }),
  daos_obj_punch_dkeys: remote('Removes dkeys, one after the other.', {
    oh: object,
    th: tx,
    flags: flags64,
    nr: unused('unsigned int'),
    dkeys: keys('nr'),
    ev: event,
  }),
  daos_obj_punch_akeys: remote('Removes akeys of one dkey.', {
    oh: object,
    th: tx,
    flags: flags64,
    dkey: key,
    nr: unused('unsigned int'),
    akeys: keys('nr'),
    ev: event,
  }),
  daos_obj_fetch: remote(
    'Reads values of one dkey and sets each iod_size, 0 for what is missing. NULL `sgls` ask only for that; short ones give DER_REC2BIG.',
    {
      oh: object,
      th: tx,
      flags: flags64,
      dkey: key,
      nr: unused('unsigned int'),
      iods: iods('fetch'),
      sgls: unused('d_sg_list_t *'),
      ioms: unused('daos_iom_t *'),
      ev: event,
    },
  ),
  daos_obj_update: remote('Writes values of one dkey atomically. An iod_size of 0 punches.', {
    oh: object,
    th: tx,
    flags: flags64,
    dkey: key,
    nr: unused('unsigned int'),
    iods: iods('update'),
    sgls: unused('d_sg_list_t *'),
    ev: event,
  }),
  daos_obj_list_dkey: remote('One page of dkeys, back to back in `sgl`. If not even one fits: DER_KEY2BIG, with its length in `kds`.', {
    oh: object,
    th: tx,
    ...keyPage,
  }),
  daos_obj_list_akey: remote('As daos_obj_list_dkey, for the akeys of a dkey.', { oh: object, th: tx, dkey: key, ...keyPage }),
  daos_obj_list_recx: remote('One page of the extents of an array value, and their record size.', {
    oh: object,
    th: tx,
    dkey: key,
    akey: key,
    size: optional(out('daos_size_t')),
    nr,
    recxs: items('daos_recx_t *', 'OUT', '*nr'),
    eprs: optional(items('daos_epoch_range_t *', 'OUT', '*nr')),
    anchor,
    ascending: boolean(),
    ev: event,
  }),
  daos_obj_query_key: remote('The highest or lowest integer keys and extent. The keys that `flags` do not ask for are inputs.', {
    oh: object,
    th: tx,
    flags: flags64,
    dkey: optional(iov('INOUT')),
    akey: optional(iov('INOUT')),
    recx: optional(items('daos_recx_t *', 'OUT')),
    ev: event,
  }),
  daos_obj_query_max_epoch: remote('The epoch of the latest modification.', { oh: object, th: tx, epoch: out('daos_epoch_t'), ev: event }),
  daos_obj_verify: remote('Compares the replicas at an epoch, or now for DAOS_EPOCH_MAX. DER_MISMATCH if they differ.', {
    coh: container,
    oid,
    epoch,
  }),
  daos_obj_anchor_split: remote('Anchors that partition the dkeys, one per redundancy group. An `nr` of 0 asks for their number.', {
    oh: object,
    ...anchorSplit,
  }),
  daos_obj_anchor_set: remote('One of the anchors of daos_obj_anchor_split.', { oh: object, ...anchorOfPart }),
  daos_obj_key2anchor: remote('The anchor at which a listing begins with a dkey, or with an akey if one is given.', {
    oh: object,
    th: unused('daos_handle_t'),
    dkey: key,
    akey: optional(iov('IN')),
    anchor,
    ev: event,
  }),
  daos_oit_open: remote("Opens the table of a snapshot's object IDs.", { coh: container, epoch, oh: newHandle('oit'), ev: event }),
  daos_oit_close: remote('Frees the handle.', { oh: oit, ev: event }),
  daos_oit_list: remote('One page of IDs.', oidPage),
  daos_oit_list_unmarked: remote('One page of the IDs that have no marker.', oidPage),
  daos_oit_list_filter: withoutStub({ oh: oit, page: items('struct daos_wire_marked *', 'OUT', '*nr'), nr, anchor }),
  daos_oit_mark: remote('Sets the marker of an ID; NULL removes it.', {
    oh: oit,
    oid,
    marker: optional(iov('IN', 'd_iov_t *')),
    ev: event,
  }),
};

export const LAYOUT = {
  daos_obj_layout_get: remote(
    'The targets of each redundancy group of an object, without an RPC. A shard that has none has the rank -1. Free the result with daos_obj_layout_free.',
    { coh: container, oid, layout: delivered('struct daos_obj_layout **', 4 * RESULT_BYTES_MAX, 'daos_deliver_layout') },
  ),
};

export const KV = {
  daos_kv_open: remote('Opens an object of one of the DAOS_OT_KV types, without an RPC.', {
    coh: container,
    oid,
    mode: unsigned,
    oh: newHandle('kv'),
    ev: event,
  }),
  daos_kv_close: remote('Frees the handle.', { oh: kv, ev: event }),
  daos_kv_destroy: remote('Removes all keys. The handle stays open.', { oh: kv, th: tx, ev: event }),
  daos_kv_put: remote('Stores a value.', {
    oh: kv,
    th: tx,
    flags: flags64,
    key: byteString,
    size: unused('daos_size_t'),
    value: items('const void *', 'IN', 'size'),
    ev: event,
  }),
  daos_kv_get: remote(
    '`size` is the capacity, and then the size of the value: 0 for a missing key. NULL asks only for that; a short buffer gives DER_REC2BIG.',
    {
      oh: kv,
      th: tx,
      flags: flags64,
      key: byteString,
      size: inout('daos_size_t'),
      value: optional(items('void *', 'OUT', 'value && size ? *size : 0')),
      ev: event,
    },
  ),
  daos_kv_remove: remote('Removes a key.', { oh: kv, th: tx, flags: flags64, key: byteString, ev: event }),
  daos_kv_put_many: remote(
    'Not in DAOS. Stores values with one RPC per target; an empty one removes its key. It is atomic only in a transaction.',
    { oh: kv, th: tx, nr: unused('unsigned int'), keys: keys('nr'), values: { ...keys('nr'), type: 'd_iov_t *' }, ev: event },
  ),
  daos_kv_get_many: remote(
    'Not in DAOS. Fetches values with one RPC per target. `sizes` gets the size of each, -1 for a missing key. `values` gets them back to back, without each one that exceeds the rest of `capacity`.',
    {
      oh: kv,
      th: tx,
      nr: unused('unsigned int'),
      keys: keys('nr'),
      sizes: items('int64_t *', 'OUT', 'nr'),
      capacity: unused('daos_size_t'),
      values: items('void *', 'OUT', 'capacity'),
      ev: event,
    },
  ),
  daos_kv_list: remote('As daos_obj_list_dkey.', { oh: kv, th: tx, ...keyPage }),
};

const ranges = parameter(
  'daos_array_iod_t *',
  (name) => `daos_call_array(&call, ${name} ? ${name}->arr_rgs : NULL, ${name} ? ${name}->arr_nr : 1, sizeof(daos_range_t), ARG_IN)`,
  (frame) => recxsOf(frame.region().bytes),
);

export const ARRAY = {
  daos_array_create: remote('Creates an array that stores its cell and chunk size. DER_EXIST if it exists.', {
    coh: container,
    oid,
    th: tx,
    cell_size: size,
    chunk_size: size,
    oh: newHandle('array'),
    ev: event,
  }),
  daos_array_open: remote('Opens an array that daos_array_create made, and returns its sizes.', {
    coh: container,
    oid,
    th: tx,
    mode: unsigned,
    cell_size: out('daos_size_t'),
    chunk_size: out('daos_size_t'),
    oh: newHandle('array'),
    ev: event,
  }),
  daos_array_open_with_attr: remote('Opens an array that stores no sizes, without an RPC.', {
    coh: container,
    oid,
    th: tx,
    mode: unsigned,
    cell_size: size,
    chunk_size: size,
    oh: newHandle('array'),
    ev: event,
  }),
  daos_array_local2global: remote('As daos_pool_local2global.', { oh: array, glob: globalOut }),
  daos_array_global2local: remote("Imports a handle without an RPC. A `mode` of 0 keeps the exporter's.", {
    coh: container,
    glob: globalIn,
    mode: unsigned,
    oh: newHandle('array'),
  }),
  daos_array_close: remote('Frees the handle.', { oh: array, ev: event }),
  daos_array_destroy: remote('Removes all cells and the stored sizes. The handle stays open.', { oh: array, th: tx, ev: event }),
  daos_array_read: withoutStub({ oh: array, ...piece }),
  daos_array_write: withoutStub({ oh: array, ...piece }),
  daos_array_punch: remote('Turns ranges into holes.', { oh: array, th: tx, iod: ranges, ev: event }),
  daos_array_get_size: remote('The index after the last cell.', { oh: array, th: tx, size: out('daos_size_t'), ev: event }),
  daos_array_set_size: remote('Truncates or extends the array.', { oh: array, th: tx, size: bigint('daos_size_t'), ev: event }),
  daos_array_stat: remote('The size, and the epoch of the latest modification.', {
    oh: array,
    th: tx,
    stbuf: items('daos_array_stbuf_t *', 'OUT'),
    ev: event,
  }),
  daos_array_get_attr: remote('The chunk size and the cell size.', {
    oh: array,
    chunk_size: out('daos_size_t'),
    cell_size: out('daos_size_t'),
  }),
};
