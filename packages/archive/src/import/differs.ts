import { createHash } from 'node:crypto';

import type { Container } from '@daos/client';
import { listChanges } from '@daos/client/internal';
import { objectIdEquals, objectIdToString, type Epoch, type ObjectId } from '@daos/common';
import {
  AKEY_INODE,
  AnnotationOffset,
  ClientState,
  InodeOffset,
  TreeView,
  Xattr,
  dataChanges,
  isInodeKey,
  xattrKey,
} from '@daos/dfs/internal';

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
  let changed = await listChanges(container, older, newer, signal);
  if (superblock && changed.length > 0) {
    const stateAt = (epoch: Epoch): Promise<ClientState> =>
      ClientState.read(superblock, new TreeView(container, container.txOpenSnap(epoch), signal));
    const [first, second] = [await stateAt(older), await stateAt(newer)];
    // An upload was aborted. Any other data that became an orphan has lost an entry.
    if (second.orphansBeyond(first).some(({ oid }) => first.uploading.has(objectIdToString(oid)))) return true;
    changed = await dataChanges(changed, first, second);
  }
  const digestAt = async (epoch: Epoch): Promise<bigint> => {
    // The records come in any order.
    let sum = 0n;
    const sink: RecordSink = async (record) => {
      const compared = superblock && (record.kind === 'single' || record.kind === 'extents') ? usersPartOf(record, superblock) : record;
      if (!compared) return;
      const { body, data } = encodeRecord(compared);
      sum += BigInt(`0x${createHash('sha256').update(body).update(data).digest('hex')}`);
    };
    await new ObjectExporter(container, container.txOpenSnap(epoch), sink, { objects: 0, bytes: 0 }, signal).changes(changed);
    return sum;
  };
  return (await digestAt(older)) !== (await digestAt(newer));
}

/** Without the settings and upload records, which readers maintain too, and the epochs to which each rewrite ties a file's times. */
function usersPartOf(record: ValueRecord, superblock: ObjectId): ValueRecord | undefined {
  if (objectIdEquals(record.oid, superblock) && !isInodeKey(record.dkey)) return undefined;
  const at = AKEY_INODE.equals(record.akey) ? InodeOffset.HLC : AKEY_ANNOTATION.equals(record.akey) ? AnnotationOffset.EPOCH : undefined;
  return at === undefined ? record : { ...record, data: Uint8Array.from(record.data).fill(0, at, at + EPOCH_BYTES) };
}
