import type { RankEvent } from '@daos/cart';
import { ManualClock } from '@daos/gurt/testing';

import { RankEvents } from '../../src/ds/membership/rank_events.js';

const dead = (rank: number): RankEvent => ({ type: 'DEAD', source: 'SWIM', rank, incarnation: 1n });
const alive = (rank: number): RankEvent => ({ ...dead(rank), type: 'ALIVE' });

describe('events of ranks', () => {
  const clock = new ManualClock();
  let handled: RankEvent[][];
  let answers: ('done' | 'held' | 'fail')[];
  let events: RankEvents;

  beforeEach(() => {
    handled = [];
    answers = [];
    events = new RankEvents({
      quietMs: 10_000,
      clock,
      handle: async (some) => {
        handled.push([...some]);
        const answer = answers.shift() ?? 'done';
        if (answer === 'fail') throw new Error('no leader');
        return answer;
      },
    });
  });
  afterEach(() => events.stop());

  async function pass(ms: number): Promise<void> {
    clock.advance(ms);
    await new Promise((resolve) => setImmediate(resolve));
  }

  it('are handled together when none has come for ten seconds, the newest of each rank', async () => {
    events.add(dead(1));
    await pass(9000);
    events.add(dead(2));
    events.add(alive(1));
    await pass(9000);
    expect(handled).toEqual([]);
    await pass(1000);
    expect(handled).toEqual([[alive(1), dead(2)]]);
    expect(events.size).toBe(0);
  });

  it('that may not be handled wait for a change of policy or map, or for another event', async () => {
    answers = ['held', 'held'];
    events.add(dead(1));
    await pass(10_000);
    await pass(100_000);
    expect(handled).toHaveLength(1);
    events.resume();
    await pass(10_000);
    expect(handled).toHaveLength(2);
    events.add(dead(2));
    await pass(10_000);
    expect(handled.at(-1)).toEqual([dead(1), dead(2)]);
  });

  it('whose handling failed are tried again by themselves; newer ones of their ranks stand', async () => {
    answers = ['fail'];
    events.add(dead(1));
    await pass(10_000);
    events.add(alive(1));
    await pass(10_000);
    expect(handled).toEqual([[dead(1)], [alive(1)]]);
  });

  it('are not handled after the leader has stepped down', async () => {
    events.add(dead(1));
    await events.stop();
    await pass(20_000);
    expect(handled).toEqual([]);
  });
});
