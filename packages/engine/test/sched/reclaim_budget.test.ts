import { ManualClock } from '@daos/gurt/testing';

import { ReqType } from '../../src/sched/request_type.js';
import { XstreamScheduler } from '../../src/sched/xstream_scheduler.js';
import { ClientLoad } from '../../src/xstream/client_load.js';

const SLICES = 200;

/** Reclaims on target 0, with one pool per lag, while target 1 gets a request every `gapMs`. Returns the percentage of the time taken. */
async function percentTaken({ lags = [1], sliceMs = 1, gapMs = 20, freeBytes = 100, isOneSlice = false }): Promise<number> {
  const clock = new ManualClock();
  const memory = ClientLoad.allocate(2);
  const other = new ClientLoad(memory);
  const sched = new XstreamScheduler({ target: 0, clock, environment: {}, load: new ClientLoad(memory, () => clock.monotonicMs()) });
  const request = (): void => {
    other.count(1);
    clock.setTimer(gapMs, request);
  };
  request();
  clock.advance(2000);
  let slices = 0;
  const workers = lags.map(async (lag, index) => {
    const attributes = { type: ReqType.GC, pool: `pool ${index}` };
    sched.addPool(attributes.pool, () => [{ totalBytes: 100, freeBytes, systemBytes: 0 }]);
    let turns = sched.request(attributes);
    while (slices < SLICES) {
      await turns.pace(lag);
      slices++;
      clock.advance(sliceMs);
      if (!isOneSlice) continue;
      turns.end();
      turns = sched.request(attributes);
    }
  });
  while (slices < SLICES) {
    await new Promise(setImmediate);
    const areAllResting = clock.pendingMs.length > lags.length;
    if (areAllResting) clock.advance(Math.min(...clock.pendingMs));
  }
  const percent = (100 * slices * sliceMs) / (clock.monotonicMs() - 2000);
  await clock.runUntil(Promise.all(workers));
  return Math.round(percent);
}

describe('reclamation beside a serial client of another target', () => {
  it.each([
    ['with short slices', {}],
    ['with slices that wait for a slow disk', { sliceMs: 30 }],
    ['in rounds of one slice', { isOneSlice: true }],
    ['in a pool that is 70% full', { freeBytes: 30 }],
  ])('takes a twentieth of the time %s', async (_, options) => {
    expect(await percentTaken(options)).toBe(5);
  });

  it('takes no more for several pools', async () => {
    expect(await percentTaken({ lags: [1, 1, 1] })).toBeLessThanOrEqual(5);
  });

  it('takes a multiple of that when it lags', async () => {
    expect(await percentTaken({ lags: [4], sliceMs: 30 })).toBe(20);
  });

  it('does not rest when space is short, or beside a trickle of requests', async () => {
    expect([await percentTaken({ freeBytes: 15 }), await percentTaken({ gapMs: 500 })]).toEqual([100, 100]);
  });
});
