import { SERVER_FAULT } from '../../model/conditions.js';
import { poolsOf } from '../../system/second_pool.js';
import type { Operation } from '../operation.js';

/** One step of a rolling upgrade, so that a round ends with a healthy system of both releases. The pool follows the last server. */
export const upgradeServer: Operation = {
  name: 'upgradeServer',
  role: 'administrator',
  failsRank: true,
  isInEveryRound: true,
  applies: ({ hasPreviousServers }) => hasPreviousServers,
  async run(world, step) {
    const { cluster } = world;
    if (!cluster.hasPreviousServer) return;
    const server = step.pick(cluster.previousServers);
    world.conditions.begin(SERVER_FAULT);
    world.failures.add(world.rankOf(server));
    world.log(`server ${server} is upgraded`);
    await cluster.upgradeServer(server, () => (step.oneIn(2) ? step.linger() : Promise.resolve()));
    if (!cluster.hasPreviousServer)
      step.afterwards = async () => {
        for (const pool of poolsOf(world.configuration)) await world.run(`dmg pool upgrade ${pool}`);
      };
  },
};
