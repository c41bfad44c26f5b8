// Earlier releases prepared a simple update without applying it: the row of its transaction held the update until the commit. A crash
// left such rows behind. They are applied, in their transactions, before anything else is done in the container.
import { DaosError, IodType, type Epoch, type Iod, type UnitOid } from '@daos/common';
import { assert } from '@daos/gurt';

import type { IodChecksums } from '../contract/values.js';
import { viewOf } from '../layout/bytes.js';
import type { VosUpdate } from '../types.js';
import type { DtxTable } from './dtx_table.js';
import { DtxHandle } from './handle.js';

const FLAVOURS = ['hashed', 'uint64', 'lexical'] as const;
const FLAT = 1 << 4;

/** Throws what an index that takes no modifications throws; the remaining updates then stay staged. */
export function applyStagedUpdates(table: DtxTable, apply: (update: VosUpdate, handle: DtxHandle) => void): void {
  for (const dtx of [...table.staged].sort((a, b) => (a.epoch < b.epoch ? -1 : 1))) {
    const { staged, id, oid, epoch, membership, version, isLeader } = dtx;
    assert(staged, 'the entry of a staged update holds it');
    const update = stagedDecode(staged, oid, epoch);
    const handle = new DtxHandle({ id, epoch, membership, version, isLeader });
    handle.wasStaged = true;
    table.unstage(dtx, () => apply(update, handle));
    const prepared = table.find(id);
    assert(prepared, 'an update that is applied in its transaction leaves it open');
    prepared.isReindexed = true;
    if (dtx.isCommittable) table.markCommittable(id);
  }
}

/**
 * Big endian: flavours u8 | dkey length u32, dkey | single values u16, each: akey length u32, akey | checksums: length u32, and unless that
 * is 0: type u8, chunk bytes u32, bytes of one u16, bytes | size u32, value. The result has views of `bytes`. DER_IO if they are damaged.
 */
export function stagedDecode(bytes: Uint8Array, oid: UnitOid, epoch: Epoch): VosUpdate {
  let at = 0;
  const take = (length: number): Uint8Array => {
    if (at + length > bytes.length) throw new DaosError('IO', 'a staged update is damaged: it is truncated');
    return bytes.subarray(at, (at += length));
  };
  const u8 = (): number => viewOf(take(1)).getUint8(0);
  const u16 = (): number => viewOf(take(2)).getUint16(0);
  const u32 = (): number => viewOf(take(4)).getUint32(0);
  const bits = u8();
  const [dkeyFlavour, akeyFlavour] = [FLAVOURS[bits & 3], FLAVOURS[(bits >> 2) & 3]];
  if (!dkeyFlavour || !akeyFlavour) throw new DaosError('IO', `a staged update is damaged: invalid key types ${bits}`);
  const flavours = { dkey: dkeyFlavour, akey: akeyFlavour, ...((bits & FLAT) !== 0 && { isFlat: true }) };
  const dkey = take(u32());
  const iods: Iod[] = [];
  const values: Uint8Array[] = [];
  const checksums: (IodChecksums | undefined)[] = [];
  for (let left = u16(); left > 0; left--) {
    const akey = take(u32());
    const sumsBytes = u32();
    checksums.push(sumsBytes > 0 ? { type: u8(), chunkBytes: u32(), length: u16(), bytes: take(sumsBytes) } : undefined);
    const value = take(u32());
    iods.push({ akey, type: IodType.SINGLE, size: value.length, recxs: [] });
    values.push(value);
  }
  return { oid, flavours, epoch, flags: 0, dkey, iods, values, checksums };
}
