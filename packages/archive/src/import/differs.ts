import { createHash } from 'node:crypto';

import type { Container } from '@daos/client';
import { listChanges } from '@daos/client/internal';
import { objectIdEquals, type Epoch, type ObjectId } from '@daos/common';
import { AKEY_INODE, AnnotationOffset, InodeOffset, Xattr, isInodeKey, xattrKey } from '@daos/dfs/internal';

import { ObjectExporter } from '../export/export_objects.js';
import { encodeRecord } from '../format/record_codec.js';
import type { RecordSink, ValueRecord } from '../records.js';

const EPOCH_BYTES = 8;
const AKEY_ANNOTATION = xattrKey(Xattr.annotation);

/** Whether two snapshots hold different data. The change log alone cannot tell: rebuilds, encoding and rollbacks add to it. */
export async function snapshotsDiffer(
  container: Container,
  [older, newer]: readonly [Epoch, Epoch],
  superblock: ObjectId | undefined,
  signal: AbortSignal,
): Promise<boolean> {
  const changed = await listChanges(container, older, newer, signal);
  const digestAt = async (epoch: Epoch): Promise<bigint> => {
    // The records come in any order.
    let sum = 0n;
    const sink: RecordSink = async (record) => {
      const compared = superblock && 'akey' in record ? usersPartOf(record, superblock) : record;
      if (!compared) return;
      const { body, data } = encodeRecord(compared);
      sum += BigInt(`0x${createHash('sha256').update(body).update(data).digest('hex')}`);
    };
    await new ObjectExporter(container, container.txOpenSnap(epoch), sink, { objects: 0, bytes: 0 }, signal).changes(changed);
    return sum;
  };
  return (await digestAt(older)) !== (await digestAt(newer));
}

/** Without what a mount stores for itself, and without the epochs to which each rewrite ties the times of a file. */
function usersPartOf(record: ValueRecord, superblock: ObjectId): ValueRecord | undefined {
  if (objectIdEquals(record.oid, superblock) && !isInodeKey(record.dkey)) return undefined;
  const at = AKEY_INODE.equals(record.akey) ? InodeOffset.HLC : AKEY_ANNOTATION.equals(record.akey) ? AnnotationOffset.EPOCH : undefined;
  return at === undefined ? record : { ...record, data: Uint8Array.from(record.data).fill(0, at, at + EPOCH_BYTES) };
}
