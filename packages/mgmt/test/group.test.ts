import { DaosError } from '@daos/common';
import type { Xstream } from '@daos/engine';
import { pollUntil } from '@daos/gurt';

import { GroupDistribution } from '../src/ds/group.js';

it('a group map is sent again to the members that have not confirmed it, and only to them', async () => {
  const called: number[] = [];
  const call = async ({ rank }: { rank: number }): Promise<void> => {
    const isFirst = !called.includes(rank);
    called.push(rank);
    if (rank === 2 && isFirst) throw new DaosError('UNREACH', 'rank 2 is cut off');
  };
  const xs = { engine: { rank: 0 }, updateGroup: async () => true, groupVersion: () => 5, cart: { call } };
  const distribution = new GroupDistribution(xs as unknown as Xstream);
  await distribution.update(
    5,
    [0, 1, 2].map((rank) => ({ rank, uri: `tcp://127.0.0.1:${rank}` })),
  );
  await pollUntil(() => called.length > 2, { everyMs: 20, timeoutMs: 20_000 }).finally(() => distribution.stop());
  expect(called).toEqual([1, 2, 2]);
});
