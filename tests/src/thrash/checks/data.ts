import { errorMessage } from '@daos/gurt';

import { RAW_LABEL } from '../../raw/raw_objects.js';
import { Contents } from '../model/contents.js';
import { HOT_FILES } from '../model/files.js';
import { expectSame } from '../model/snapshots.js';
import { Violation } from '../model/violation.js';
import { takeSnapshot } from '../operations/owner/snapshot.js';
import { FileActions } from '../operations/users/file_actions.js';
import { holdLock } from '../operations/users/lock.js';
import type { World } from '../world.js';
import { checkIsolation, readSecondPool } from './second_pool.js';
import { checkAllReported } from './status.js';

const SNAPSHOTS_MAX = 4;

/** On a healthy and idle system: all interfaces show the same files, which the model allows, and no snapshot or copy has changed. */
export async function checkData(world: World): Promise<void> {
  const { library, s3, mounts, standby } = world;
  const { files } = await takeSnapshot(world, (name) => world.withHome((home) => home.createSnapshot({ name })));
  for (const client of world.clients)
    await world.attempt(client.name, async () => expectSame(`${client.name}, unlike a new snapshot,`, await world.readTree(client), files));
  for (const [i, { name, files: first }] of world.snapshots.entries())
    await world.attempt(name, async () => expectSame(name, await world.readTree(mounts[i % 3] ?? library, { snapshot: name }), first));
  if (standby)
    await world.attempt('s3', async () => expectSame('the standby', await world.readTree(s3, { container: 'standby' }), standby.files));
  const others = await readSecondPool(world);
  try {
    world.contents.verify();
  } catch (error) {
    world.report(new Violation('wrong data', errorMessage(error)));
  }
  world.contents = new Contents(new Map([...files, ...others]), world.nowMs);
}

/** What health calls healthy serves every client, and has equal replicas. */
export async function checkService(world: World): Promise<void> {
  for (const client of world.clients) for (const file of HOT_FILES.slice(1, 2)) await new FileActions(world, client, file).write('replace');
  for (const mount of world.mounts) await world.attempt(`${mount.name} lock`, () => holdLock(world, mount, 0));
  if (world.configuration.hasSecondPool) await world.attempt('tenant', () => checkIsolation(world));
  await world.attempt('status', () =>
    world.configuration.hasDisks ? checkAllReported(world) : world.run(`daos_local status --dir ${world.servers.folder.dir}`),
  );
  if (world.configuration.redundancy !== 'none') await world.attempt('check', () => world.run('daos container check tank home'));
}

/** Destroys old snapshots, and what commands have left behind. */
export async function tidy(world: World): Promise<void> {
  const { pool, standby } = world;
  world.snapshots = world.snapshots.filter((one, i, all) => one === standby || i >= all.length - SNAPSHOTS_MAX);
  const kept = ['home', 's3_keys', ...(standby ? ['standby'] : []), ...(world.raw.exists ? [RAW_LABEL] : [])];
  for (const { uuid, label = '' } of await pool.contList()) if (!kept.includes(label)) await pool.contDestroy(uuid, { force: true });
  await world.withHome(async (home) => {
    const epochs = await Promise.all(world.snapshots.map(({ name }) => home.findSnapshot(name)));
    for (const epoch of await home.listSnapshots()) if (!epochs.includes(epoch)) await home.destroySnapshot(epoch);
  });
}
