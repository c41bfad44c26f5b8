import { importContainer } from '@daos/archive/internal';
import type { Pool } from '@daos/client';
import { UsageError, type VerbContext, type VerbResult } from '@daos/control/cli';
import { Administration, reinstate, type Reinstated } from '@daos/s3/internal';
import { AccessKeys, KEYS_CONTAINER } from '@daos/s3/keys';

import { readArchiveFile } from '../archive/archive_file.js';
import { failAs, withPool } from '../session.js';

/** `daos s3 reinstate`. It fails if anything stays suspended. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const { io, signal } = context;
  const [poolId, label] = context.args;
  const { keys: file, force = false, dryRun = false } = context.options as { keys?: string; force?: boolean; dryRun?: boolean };
  if (force && label === undefined) throw new UsageError('--force needs a bucket');
  const verb = dryRun ? 'Would reinstate' : 'Reinstated';
  const [keys, grants]: [string[], Reinstated[]] = [[], []];
  const report = (item: Reinstated): void => {
    const { bucket, setting, key, user, obstacle } = item;
    const what = `the ${setting} of ${key === undefined ? `bucket ${bucket}` : JSON.stringify(`${bucket}/${key}`)}`;
    grants.push(item);
    if (obstacle === undefined) io.print(`${verb} ${what}, in the name of ${user}\n`);
    else io.notice(`cannot reinstate ${what}: ${obstacle}`);
  };
  const work = async (pool: Pool, backup?: AccessKeys): Promise<void> => {
    await using admin = await Administration.open(pool);
    for (const { id, identity } of backup ? await admin.keys.merge(backup, { dryRun }) : []) {
      keys.push(id);
      io.print(`${verb} access key ${id} of user ${identity.user}\n`);
    }
    await reinstate(admin, { label, backup, force, dryRun, signal, report });
  };
  await withPool(context, poolId, { mode: 'rw' }, (pool) =>
    file === undefined ? work(pool) : withRestoredKeys(context, pool, file, (backup) => work(pool, backup)),
  ).catch(failAs('failed to reinstate'));
  const left = grants.filter(({ obstacle }) => obstacle !== undefined).length;
  if (left > 0) throw new Error(`${left} of ${grants.length} settings stay suspended`);
  if (keys.length + grants.length === 0) io.print('Nothing is suspended.\n');
  return { json: { keys, grants } };
}

/** In a temporary container that only the caller can read. */
async function withRestoredKeys(
  { io, signal }: VerbContext,
  pool: Pool,
  file: string,
  work: (keys: AccessKeys) => Promise<void>,
): Promise<void> {
  const label = (original: string | undefined): undefined => {
    if (original !== KEYS_CONTAINER) throw new Error(`${file} is not an archive of the container ${KEYS_CONTAINER}`);
  };
  const options = {
    label,
    // It keeps its rd_fac, which is part of the ID by which its tables are found.
    props: { acl: ['A::OWNER@:rwdtTaAo'] },
    keepsOwner: false,
    signal,
    notice: (text: string) => io.notice(text),
  };
  const { uuid } = await importContainer(pool, options, (sink, stop) =>
    readArchiveFile(file, sink, stop, { bytes: 0, totalBytes: undefined }),
  );
  try {
    await using keys = await AccessKeys.of(await pool.contOpen(uuid, { mode: 'ex', evict: true }));
    await work(keys);
  } finally {
    await pool.contDestroy(uuid, { force: true });
  }
}
