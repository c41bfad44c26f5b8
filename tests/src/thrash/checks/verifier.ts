import { errorMessage } from '@daos/gurt';

import { Violation } from '../model/violation.js';
import { poolsOf } from '../system/second_pool.js';
import type { World } from '../world.js';

/** On a healthy system: the servers compare all replicas and parity, in all snapshots, and leave nothing damaged or unverified. */
export async function verifyPools(world: World): Promise<void> {
  const { configuration } = world;
  if (!world.hasVerifier || world.needsUpgrade || (configuration.hasPreviousServers && world.cluster.hasPreviousServer)) return;
  for (const pool of poolsOf(configuration)) {
    await world.attempt('verifier', async () => {
      const report = await world.run(`dmg pool scrub ${pool} --wait`).catch((error: unknown) => {
        throw new Violation('damage', errorMessage(error));
      });
      world.log(report);
      // The errors of a device are the thrasher's doing, so the administrator keeps it.
      const advice = (await world.servers.pool(pool)).health?.problems.find(({ command }) => command.includes('--clear-errors'));
      if (advice) await world.run(advice.command);
    });
  }
  for (const end of world.untilVerified.splice(0)) end();
}
