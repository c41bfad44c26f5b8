import { AGENT_FAULT, SERVER_FAULT } from '../../model/conditions.js';
import type { Operation } from '../operation.js';

/** Kills one or two servers with their engines; with disks, all of `daos_local`. */
export const killHost: Operation = {
  name: 'killHost',
  role: 'fault',
  failsRank: true,
  async run(world, step) {
    const { hasDisks, hasServerPerRank, ranks } = world.configuration;
    world.conditions.begin(hasDisks ? AGENT_FAULT : SERVER_FAULT);
    for (let count = step.pick([1, 2]); count > 0; count--) {
      const server = step.random.below(hasServerPerRank ? ranks : 1);
      if (hasServerPerRank && !hasDisks) world.failures.add(world.rankOf(server));
      else world.failures.addAll();
      world.log(`SIGKILL for host ${server}`);
      await world.servers.deployment.killHost(server);
      await step.think(2000);
    }
    await step.linger();
  },
};
