import { DaosError, uuidGenerate } from '@daos/common';
import { ManualClock } from '@daos/gurt/testing';
import type { PoolSystem } from '@daos/pool/ds';

import { ContRanks } from '../src/ds/host.js';
import type { ContGrant } from '../src/ds/cont_service.js';

const POOL = uuidGenerate();
const CONTAINER = uuidGenerate();
/** Failure detection has declared it dead. */
const DEAD = 7;
const GRANT = { pool: POOL, container: CONTAINER, handle: uuidGenerate(), capas: 0, isUnclean: false, isForced: false } as ContGrant;

/** A system of which these ranks are members; `call` answers for each that is asked. */
function ranksOf(members: Set<number>, call: (rank: number) => unknown = () => undefined) {
  const clock = new ManualClock();
  const asked: number[] = [];
  const caller = {
    call: async ({ rank }: { rank: number }) => {
      asked.push(rank);
      await call(rank);
      return { output: {} };
    },
  };
  const xs = { engine: { rank: 0 }, group: { has: (rank: number) => members.has(rank) } };
  const isAlive = (rank: number) => members.has(rank) && rank !== DEAD;
  return { ranks: new ContRanks({ caller, xs, isAlive } as unknown as PoolSystem, clock), asked, clock };
}

describe('engines of a pool that are away', () => {
  it('hold up no open and no snapshot', async () => {
    const { ranks, asked } = ranksOf(new Set([0, 1]));
    await ranks.grant([0, 1, 2], GRANT);
    await ranks.snapshotTaken([0, 1, 2], POOL, CONTAINER, 5n);
    expect(asked).toEqual([0, 1, 0, 1]);
  });

  it('hold up no open and no destroy when they are dead but still in the group', async () => {
    const { ranks, asked } = ranksOf(new Set([0, DEAD]));
    await ranks.grant([0, DEAD], GRANT);
    expect(await ranks.destroy([0, DEAD], POOL, CONTAINER)).toEqual([DEAD]);
    expect(asked).toEqual([0, 0]);
  });

  it('hold up no open when they go meanwhile; one that stays and refuses does', async () => {
    const members = new Set([0, 1, 2]);
    const { ranks } = ranksOf(members, (rank) => {
      if (rank !== 2) return;
      members.delete(2);
      throw new DaosError('HG', 'connection lost');
    });
    await ranks.grant([0, 1, 2], GRANT);
    const refused = ranksOf(new Set([0, 1]), (rank) => {
      if (rank === 1) throw new DaosError('NOMEM', 'too many handles');
    });
    await expect(refused.ranks.grant([0, 1], GRANT)).rejects.toThrow('rank 1: too many handles');
  });

  it('hold up no open when they refuse connections', async () => {
    const { ranks, asked } = ranksOf(new Set([0, 1]), (rank) => rank === 1 && Promise.reject(new DaosError('UNREACH')));
    await ranks.grant([0, 1], GRANT);
    expect(asked).toEqual([0, 1]);
  });

  it('hold up only the first open or close when they hang, but every eviction', async () => {
    let resume = (): void => undefined;
    const hang = new Promise<void>((resolve) => (resume = resolve));
    const { ranks, asked, clock } = ranksOf(new Set([0, 1]), (rank) => rank === 1 && hang);
    await clock.runUntil(ranks.grant([0, 1], GRANT));
    // the clock stands still
    await ranks.grant([0, 1], GRANT);
    await ranks.revoke([0, 1], POOL, [GRANT.handle], { isVoluntary: true });
    expect(asked).toEqual([0, 1, 0, 1, 0, 1]);
    const events: string[] = [];
    const eviction = ranks.revoke([0, 1], POOL, [GRANT.handle]).then(() => events.push('evicted'));
    await clock.runUntil(clock.sleep(10_000));
    events.push('resumed');
    resume();
    await eviction;
    expect(events).toEqual(['resumed', 'evicted']);
  });

  it('hold up no destroy, which names them, also those that go meanwhile', async () => {
    const members = new Set([0, 1, 2]);
    const { ranks, asked } = ranksOf(members, (rank) => {
      if (rank !== 2) return;
      members.delete(2);
      throw new DaosError('HG', 'connection lost');
    });
    expect(await ranks.destroy([0, 1, 2, 3], POOL, CONTAINER)).toEqual([2, 3]);
    expect(asked).toEqual([0, 1, 2]);
  });
});
