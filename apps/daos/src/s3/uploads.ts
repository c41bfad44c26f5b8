import type { Pool } from '@daos/client';
import { formatBytes } from '@daos/common';
import { formatTable } from '@daos/control';
import type { VerbContext, VerbResult } from '@daos/control/cli';
import { isDfsError } from '@daos/dfs';
import { Keyspace } from '@daos/dfs/keyspace';
import { errorMessage } from '@daos/gurt';

import { failAs, withPool } from '../session.js';

/** Whoever may read a container can read the records of all its uploads. */
const ALL_USERS = { uid: 0, gid: 0, gids: [] };

interface UploadRow {
  readonly bucket: string;
  readonly key: string;
  readonly upload_id: string;
  readonly uid: number;
  readonly started: string;
  readonly parts: number;
  readonly bytes: number;
}

/** `daos s3 list-uploads`. */
export async function runListUploads(context: VerbContext): Promise<VerbResult> {
  const [poolId, bucket] = context.args;
  const uploads = await withPool(context, poolId, { mode: 'ro' }, async (pool) => {
    if (bucket !== undefined) return uploadsOf(pool, bucket).catch(failAs(`failed to list the uploads of bucket ${bucket}`));
    const found: UploadRow[][] = [];
    for (const label of (await pool.contList()).flatMap((container) => container.label ?? []).sort()) {
      try {
        found.push(await uploadsOf(pool, label));
      } catch (error) {
        context.signal.throwIfAborted();
        // EINVAL: it is not a POSIX container.
        if (!isDfsError(error, 'EINVAL')) context.io.notice(`skipping container ${label}: ${errorMessage(error)}`);
      }
    }
    return found.flat();
  });
  const rows = uploads.map(({ bucket: Bucket, key, upload_id: id, uid, started: Started, parts, bytes }) => ({
    ...{ Bucket, Key: JSON.stringify(key), 'Upload ID': id },
    ...{ UID: String(uid), Started, Parts: String(parts), Size: formatBytes(bytes) },
  }));
  const total = formatBytes(uploads.reduce((sum, { bytes }) => sum + bytes, 0));
  context.io.print(
    rows[0] ? `${formatTable(Object.keys(rows[0]), rows)}\nTotal: ${total}, without redundancy\n` : 'No unfinished uploads.\n',
  );
  return { json: uploads };
}

/** Oldest first. */
async function uploadsOf(pool: Pool, bucket: string): Promise<UploadRow[]> {
  await using container = await pool.contOpen(bucket, { mode: 'ro' });
  const keyspace = await Keyspace.mount(container);
  try {
    const rows: UploadRow[] = [];
    for (const upload of (await keyspace.listUploads(ALL_USERS)).sort((a, b) => a.createdMs - b.createdMs)) {
      const [{ key, id, uid, createdMs }, parts] = [upload, await keyspace.listParts(upload)];
      const bytes = parts.reduce((sum, { size }) => sum + size, 0);
      rows.push({ bucket, key, upload_id: id, uid, started: new Date(createdMs).toISOString(), parts: parts.length, bytes });
    }
    return rows;
  } finally {
    await keyspace.close();
  }
}
