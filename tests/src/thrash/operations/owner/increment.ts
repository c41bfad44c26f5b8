import { statSync, truncateSync, copyFileSync, existsSync } from 'node:fs';
import { join } from 'node:path';

import { differences } from '../../model/snapshots.js';
import type { World } from '../../world.js';
import type { Operation } from '../operation.js';
import type { Step } from '../step.js';
import { takeSnapshot } from './snapshot.js';

const RESTORE = 'daos container restore tank standby --file';
/** The limits that `tightQuota` sets. */
const TIGHT_QUOTA = /quota is (1048576|4194304|16777216)\b.*DER_QUOTA_LIMIT/;

const archiveOf = ({ dir }: World): string => join(dir, 'disks', 'backup.daosarc');

/** An earlier archive may have given the standby a tight quota of the original. The error advises to raise it. */
async function restoreAgain(world: World): Promise<void> {
  await world.run(`${RESTORE} ${archiveOf(world)}`).catch(async (error: unknown) => {
    if (!TIGHT_QUOTA.test(String(error))) throw error;
    await world.run('daos container set-prop tank standby quota:0,total_quota:0');
    await world.run(`${RESTORE} ${archiveOf(world)}`);
  });
}

/** Sends a new snapshot to the standby, which is read through S3 after each round. */
async function replicate(world: World, step: Step): Promise<void> {
  const next = await takeSnapshot(world, (name) => world.withHome((home) => home.createSnapshot({ name })));
  const since = world.standby ? ` --since ${world.standby.name}` : '';
  await world.run(`daos container backup tank home --snap ${next.name}${since} --force --file ${archiveOf(world)}`);
  step.afterwards = async () => {
    if (world.standby === next) return;
    await restoreAgain(world).catch(async (error: unknown) => {
      // the first attempt may have succeeded
      if (differences(await world.readTree(world.library, { container: 'standby' }), next.files).length > 0) throw error;
    });
    world.standby = next;
  };
  await step.command(`${RESTORE} ${archiveOf(world)}`);
  world.standby = next;
}

export const increment: Operation = {
  name: 'increment',
  role: 'owner',
  async run(world, step) {
    if (!world.standby) await replicate(world, step);
    await replicate(world, step);
  },
  refused(world) {
    const unknownBase = `daos container backup tank home --since missing --file ${archiveOf(world)}.refused`;
    if (!existsSync(archiveOf(world))) return [unknownBase];
    const cut = `${archiveOf(world)}.cut`;
    copyFileSync(archiveOf(world), cut);
    truncateSync(cut, statSync(cut).size >> 1);
    return [unknownBase, `daos container restore tank other --file ${cut}`];
  },
};
