import { errorMessage } from '@daos/gurt';

import { stampsIn } from '../model/files.js';
import { Violation } from '../model/violation.js';
import type { World } from '../world.js';
import { tidy } from './data.js';
import { deleteAllVersions } from './versions.js';

/** Until then, the checker may find the unlinked files of a dead client. */
const EXPIRY_MS_MAX = 60_000;
/** Old versions stay for 20 s. */
const RECLAIM_MS_MAX = 90_000;
/** Of a target: its header, and S3's keys. */
const USED_BYTES_MAX = 16_384n;

/** Deletes everything in `home`, and waits until the data tier is empty. */
export async function checkSpaceReturns(world: World): Promise<void> {
  world.snapshots = [];
  world.standby = undefined;
  await world.s3.restartWithRealDays();
  await tidy(world);
  await deleteAllVersions(world);
  await world.library.call('removeAll', []);
  const expectEmpty = async (): Promise<void> => {
    const { tiers, totalTargets } = await world.servers.pool();
    const data = tiers?.at(-1);
    const usedBytes = data && data.totalBytes - data.freeBytes;
    if (usedBytes === undefined || usedBytes > USED_BYTES_MAX * BigInt(totalTargets))
      throw new Error(`${usedBytes} bytes of the data tier are in use, although all files and snapshots are deleted`);
  };
  await world.eventually(EXPIRY_MS_MAX, expectEmpty).catch(() => freeStranded(world));
  await world.eventually(RECLAIM_MS_MAX, expectEmpty).catch(async (error: unknown) => {
    const leaks = await world.run('daos filesystem check tank home --flags=print,evict').catch(errorMessage);
    const objects = await world.run('daos container list-objects tank home').catch(errorMessage);
    throw new Violation('lost space', `${errorMessage(error)}: ${leaks}Objects: ${objects}`);
  });
}

/** A leaked object may hold only what was written to it after its removal. */
async function freeStranded(world: World): Promise<void> {
  const { library, strandedStamps } = world;
  world.conditions.begin(/NO_HDL|BUSY/);
  await world.run('daos filesystem check tank home --flags=relink,evict --dir-name=leaked');
  for (const path of await library.call('list', ['lost+found/leaked'])) {
    const stamps = (await library.read([path])).flatMap((data) => (data ? stampsIn(data) : []));
    const text = `${path} holds the writes [${stamps}]`;
    world.log(text);
    if (stamps.some((stamp) => !strandedStamps.has(stamp)))
      throw new Violation('lost space', `${text}, which did not all follow a removal`);
  }
  await library.call('removeAll', []);
}
