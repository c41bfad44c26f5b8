import { systemClock } from '@daos/gurt';

import { NO_BOUND, boundFor, encodeChunk } from '../../src/bound.js';
import { LeaseSession } from '../../src/dc/index.js';
import { LeaseLevel, SessionStatus } from '../../src/rpc.js';

const { NONE, SHARED, EXCLUSIVE } = LeaseLevel;
const GROUPS = 32;
const OID = { hi: 1n, lo: 1n };

let session: LeaseSession;
afterEach(() => session.close());

/** Chunk n is on target n - 1. Without a stored bound, the targets report no state. */
function arrayWith(stored: bigint | undefined, refusing?: number) {
  const [asked, recalls]: [number[], number[]] = [[], []];
  const polled = { status: SessionStatus.OPEN, instance: 1n, isComplete: true, recalls: [] };
  const placeOf = (group: number) => ({ target: group, shard: group, group, isWhole: true, hasBound: group === 0 });
  session = new LeaseSession(systemClock, {
    mapVersion: 1,
    now: () => 1n,
    boundFor: (_, chunk) => boundFor(chunk, GROUPS),
    placesOf: (_oid, _dkey, bound = NO_BOUND) => Array.from({ length: Math.min(GROUPS, Number(bound)) }, (_, group) => placeOf(group)),
    poll: (_target, _since, { waitMs }) => new Promise((resolve) => waitMs === 0 && resolve(polled)),
    async acquire(target, { level }) {
      asked.push(target);
      const state = stored === undefined ? undefined : { maxEpoch: 1n, privateValue: encodeChunk(stored) };
      return [{ level: target === refusing ? NONE : level, state }];
    },
  });
  return { asked, recalls, lease: session.lease(OID, undefined, { recalled: (level) => void recalls.push(level) }) };
}

describe('the lease of a bounded array', () => {
  it.each([
    [1n, 1],
    [8n, 8],
    [NO_BOUND, GROUPS],
    [undefined, GROUPS],
  ])('with the bound %s is held on %d targets', async (stored, count) => {
    const { asked, lease } = arrayWith(stored);
    const [state] = await session.acquire([lease], SHARED);
    expect([lease.level, asked.length, lease.links.length, state?.groups.size]).toEqual([SHARED, count, count, stored && count]);
  });

  it('is extended without a gap before its holder writes beyond the bound', async () => {
    const { recalls, lease } = arrayWith(1n);
    await session.acquire([lease], EXCLUSIVE);
    const { heldSince } = lease;
    await session.reach(OID, 2n);
    expect([lease.level, lease.links.length, lease.heldSince, recalls]).toEqual([EXCLUSIVE, 8, heldSince, []]);
    expect(session.reach(OID, 8n)).toBeUndefined();
  });

  it('covers a write that begins while it is requested', async () => {
    const { lease } = arrayWith(1n);
    await Promise.all([session.acquire([lease], SHARED), session.reach(OID, 2n)]);
    expect(lease.links).toHaveLength(8);
  });

  it('ends when it cannot be extended', async () => {
    const { recalls, lease } = arrayWith(1n, 5);
    await session.acquire([lease], EXCLUSIVE);
    await session.reach(OID, 2n);
    expect([lease.level, recalls]).toEqual([NONE, [NONE]]);
  });
});
