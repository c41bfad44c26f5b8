// A directory's mtime is the last epoch of its object. An inode is stored in its directory, so a `chmod` of a child would move that too.
// A commit that only changes attributes therefore leaves a record in the directory: "as of my epoch, names last changed at this one".
// The record is under the object's private dkey, which listings omit, and it stops counting with the next other modification.
import { PRIVATE_AKEY, PRIVATE_DKEY, type DaosObject, type Transaction, type Tx } from '@daos/client';
import type { Epoch } from '@daos/common';

import { littleEndian } from './layout.js';

const VERSION = 1;
/** One byte of version, then two little-endian epochs. */
const Offset = { COMMIT_EPOCH: 1, MODIFIED_EPOCH: 9, END: 17 } as const;

/** The epoch at which a directory's names last changed, from its object's last epoch and its private value. */
export function modifiedEpochOf(epoch: Epoch, value: Uint8Array | undefined): Epoch {
  if (value?.length !== Offset.END || value[0] !== VERSION) return epoch;
  const record = Buffer.from(value);
  return record.readBigUInt64LE(Offset.COMMIT_EPOCH) === epoch ? record.readBigUInt64LE(Offset.MODIFIED_EPOCH) : epoch;
}

export async function directoryEpochs(directory: DaosObject, tx: Tx | undefined): Promise<{ epoch: Epoch; modifiedEpoch: Epoch }> {
  const [epoch, [record]] = await Promise.all([
    directory.queryMaxEpoch(tx),
    directory.fetch(tx, PRIVATE_DKEY, [{ akey: PRIVATE_AKEY, type: 'single' }]),
  ]);
  return { epoch, modifiedEpoch: modifiedEpochOf(epoch, record?.data) };
}

/** Makes the transaction leave the directory's mtime as it was at `modifiedEpoch`. */
export function keepDirectoryTimes(tx: Transaction, directory: DaosObject, modifiedEpoch: Epoch): Promise<void> {
  const value = Buffer.concat([Buffer.of(VERSION), littleEndian(0, 8), littleEndian(modifiedEpoch, 8)]);
  return directory.update(tx, PRIVATE_DKEY, [{ akey: PRIVATE_AKEY, type: 'single', value }], { epochAt: Offset.COMMIT_EPOCH });
}
