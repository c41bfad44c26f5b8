// Files that are open without a link are recorded in the superblock's object. Each akey is `SESSION/OID`, and its value is one byte, the
// version of the record.
import { objectIdToString, type ObjectId } from '@daos/common';

import type { FileSystem } from './file_system.js';

export const ORPHANS_DKEY = Buffer.from('orphans');
export const ORPHAN_RECORD_VERSION = 1;
const RECORD = /^([0-9a-f]+)\/(\d+\.\d+)$/;

export interface OrphanRecord {
  readonly akey: Uint8Array;
  readonly session: string;
  /** The object ID, as text. */
  readonly file: string;
}

export async function* orphanRecords({ shared }: FileSystem): AsyncGenerator<OrphanRecord> {
  for await (const akey of shared.akeys(ORPHANS_DKEY)) {
    const [, session, file] = RECORD.exec(Buffer.from(akey).toString('latin1')) ?? [];
    if (session !== undefined && file !== undefined) yield { akey, session, file };
  }
}

/** Before a repair links a file again: a mount would otherwise free it with its dead session. */
export async function dropOrphanRecords(fs: FileSystem, oid: ObjectId): Promise<void> {
  for await (const { akey, file } of orphanRecords(fs)) {
    if (file === objectIdToString(oid)) await fs.shared.punchAkeys(undefined, ORPHANS_DKEY, [akey]);
  }
}
