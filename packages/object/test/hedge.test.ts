import { setImmediate } from 'node:timers/promises';

import { DaosError } from '@daos/common';
import { ManualClock } from '@daos/gurt/testing';

import { Hedge, PROBE_TIMEOUT_MS } from '../src/dc/hedge/hedge.js';

const at = (rank: number) => ({ rank, tag: 2 });
const GROUP = [0, 1, 2, 3].map(at);

function fixture(...hungRanks: number[]) {
  const clock = new ManualClock();
  const hung = new Set(hungRanks);
  const pings: number[] = [];
  const cancelled: number[] = [];
  const hedge = new Hedge(async ({ rank }) => {
    pings.push(rank);
    if (!hung.has(rank)) return;
    await clock.sleep(PROBE_TIMEOUT_MS);
    throw new DaosError('TIMEDOUT');
  }, clock);
  const read = (rank: number, hasAlternative = () => true) => {
    const end = hedge.watch({ endpoint: at(rank), peers: () => GROUP, hasAlternative }, () => {
      cancelled.push(rank);
      end();
    });
    return end;
  };
  const pass = async (ms: number) => {
    for (let left = ms; left > 0; left -= 50) {
      clock.advance(50);
      await setImmediate();
    }
  };
  return { clock, hung, pings, cancelled, hedge, read, pass };
}

describe('hedged reads', () => {
  it('send no probe for a read that is fast, and leave no timer', async () => {
    const { clock, pings, read, pass } = fixture();
    const end = read(0);
    await pass(200);
    end();
    await pass(1000);
    expect({ pings, timers: clock.pendingMs }).toEqual({ pings: [], timers: [] });
  });

  it('find all hung targets of a group with one probe each, however many reads wait', async () => {
    const { pings, cancelled, hedge, read, pass } = fixture(0, 2);
    for (let i = 0; i < 10; i++) read(0);
    await pass(900);
    expect(cancelled).toHaveLength(10);
    expect(GROUP.map((endpoint) => hedge.isHung(endpoint))).toEqual([true, false, true, false]);
    expect(pings).toEqual([0, 1, 2, 3]);
  });

  it('look for an alternative while their target hangs, and move as soon as there is one', async () => {
    const { hedge, pass } = fixture(0);
    const seen = { looks: 0, cancels: 0 };
    const onHung = () => (++seen.looks < 3 ? Promise.reject(new DaosError('TIMEDOUT')) : Promise.resolve());
    const end = hedge.watch({ endpoint: at(0), peers: () => [at(0)], onHung, hasAlternative: () => seen.looks === 3 }, () => {
      seen.cancels++;
      end();
    });
    await pass(10_000);
    expect(seen).toEqual({ looks: 3, cancels: 1 });
  });

  it('leave a slow read with a target that replies to probes', async () => {
    const { cancelled, read, pass } = fixture(1);
    read(0);
    await pass(5000);
    expect(cancelled).toEqual([]);
  });

  it('leave a read with a hung target until another one can serve it', async () => {
    const { cancelled, read, pass } = fixture(0);
    let hasAlternative = false;
    read(0, () => hasAlternative);
    await pass(5000);
    expect(cancelled).toEqual([]);
    hasAlternative = true;
    await pass(1200);
    expect(cancelled).toEqual([0]);
  });

  it('avoid a hung target until a background probe succeeds', async () => {
    const { hung, hedge, read, pass } = fixture(0);
    read(0);
    for (let i = 0; i < 10; i++) {
      await pass(1000);
      expect(hedge.isHung(at(0))).toBe(true);
    }
    hung.clear();
    await pass(1000);
    hedge.isHung(at(0));
    await pass(50);
    expect(hedge.isHung(at(0))).toBe(false);
  });
});
