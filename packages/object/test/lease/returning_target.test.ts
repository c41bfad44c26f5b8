import { DaosError } from '@daos/common';
import { systemClock } from '@daos/gurt';
import { until } from '@daos/gurt/testing';

import { LeaseSession } from '../../src/dc/session/lease_session.js';
import { LeaseLevel, SessionStatus } from '../../src/rpc.js';

it('a fenced client opens a new session on a target that has returned to the pool, and not before', async () => {
  let isExcluded = false;
  let now = 0n;
  let exclude!: (error: Error) => void;
  const opened: bigint[] = [];
  const session = new LeaseSession(systemClock, {
    mapVersion: 1,
    now: () => ++now,
    isExcluded: () => isExcluded,
    placesOf: () => [{ target: 7, shard: 0, group: 0, isWhole: true }],
    acquire: async () => [],
    poll: async (_target, since, { instance, waitMs }) => {
      if (instance === 0n) opened.push(since);
      if (waitMs > 0) await new Promise((_, reject) => (exclude = reject));
      return { status: SessionStatus.OPEN, instance: since, isComplete: true, recalls: [] };
    },
  });
  await session.acquire([session.lease({ hi: 0n, lo: 1n }, undefined, { recalled: () => undefined })], LeaseLevel.SHARED);
  const { losses } = session;
  isExcluded = true;
  exclude(new DaosError('EXCLUDED', 'target 7 is excluded'));
  await until(() => session.losses > losses);

  await session.verify();
  expect(opened).toHaveLength(1);
  isExcluded = false;
  await session.verify();
  expect(opened).toHaveLength(2);
  expect(opened[1]).toBeGreaterThan(opened[0]!);
  await session.close();
});
