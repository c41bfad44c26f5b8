import type { World } from '../../world.js';
import type { Operation } from '../operation.js';

const UPGRADE = 'dmg pool upgrade tank';
const BACKFILL_MS_MAX = 75_000;

async function untilUpgraded(world: World): Promise<void> {
  await world
    .eventually(BACKFILL_MS_MAX, async () => {
      await world.sleep(2000);
      await world.run(`daos filesystem diff tank home --since ${world.snapshots[0]?.name}`);
    })
    .catch((cause: unknown) => {
      throw new Error(`the upgrade has succeeded, but diff still fails after ${BACKFILL_MS_MAX} ms`, { cause });
    });
  world.needsUpgrade = false;
}

export const upgrade: Operation = {
  name: 'upgrade',
  role: 'administrator',
  isInFirstRound: true,
  applies: ({ isPoolOld }) => isPoolOld,
  async run(world, step) {
    step.afterwards = async () => {
      await world.run(UPGRADE);
      await untilUpgraded(world);
    };
    await step.command(UPGRADE);
    // As the manual says, it has to be repeated for a rank that was excluded.
    if (/disabled=[1-9]/.test(await world.run('dmg pool query tank'))) return;
    step.afterwards = () => untilUpgraded(world);
    await untilUpgraded(world);
  },
  refused: () => ['dmg pool upgrade missing'],
};
