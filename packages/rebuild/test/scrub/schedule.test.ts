import { systemClock } from '@daos/gurt';
import { ScrubMode } from '@daos/vos';
import { ScrubStatistics } from '@daos/vos/internal';
import { jest } from '@jest/globals';

import { Schedule } from '../../src/ds/scrub/target/schedule.js';

const { OFF, LAZY, TIMED } = ScrubMode;
const START_MS = 1_800_000_000_000;
const { signal } = new AbortController();

function scheduleOf(mode: number, lastPassWallMs?: number) {
  const host = { mode, hasClients: false };
  const schedule = new Schedule({
    settings: () => ({ mode: host.mode, freqSeconds: 100, threshold: 0 }),
    hasClients: () => host.hasClients,
    lastPassWallMs: () => lastPassWallMs,
    statistics: new ScrubStatistics(),
  });
  return { host, schedule };
}

/** The simulated time that it takes, to the next 100 ms. */
async function durationOf(work: Promise<void>): Promise<number> {
  const beganMs = Date.now();
  let isOver = false;
  void work.then(() => (isOver = true));
  for (await jest.advanceTimersByTimeAsync(0); ; await jest.advanceTimersByTimeAsync(100)) if (isOver) return Date.now() - beganMs;
}

beforeEach(() => {
  jest.useFakeTimers({ now: START_MS });
  jest.spyOn(systemClock, 'monotonicMs').mockImplementation(() => Date.now() - START_MS);
  jest.spyOn(systemClock, 'wallMs').mockImplementation(() => Date.now());
});
afterEach(() => {
  jest.restoreAllMocks();
  jest.useRealTimers();
});

it.each([LAZY, TIMED])('the next pass is due when scrub_freq has passed since the last began (mode %i)', (mode) => {
  const { schedule } = scheduleOf(mode);
  expect(schedule.isDue(false)).toBe(true);
  schedule.begin(Date.now());
  jest.advanceTimersByTime(30_000);
  schedule.complete();
  jest.advanceTimersByTime(69_000);
  expect(schedule.isDue(false)).toBe(false);
  jest.advanceTimersByTime(1000);
  expect(schedule.isDue(false)).toBe(true);
});

it('scrub:lazy keeps its schedule across a restart, and continues an unfinished pass at once', () => {
  expect([99_000, 100_000].map((ageMs) => scheduleOf(LAZY, START_MS - ageMs).schedule.isDue(false))).toEqual([false, true]);
  expect(scheduleOf(LAZY, START_MS).schedule.isDue(true)).toBe(true);
  expect(scheduleOf(OFF).schedule.isDue(true)).toBe(false);
});

it('scrub:lazy neither starts nor continues a pass beside clients', async () => {
  const { host, schedule } = scheduleOf(LAZY);
  host.hasClients = true;
  expect(schedule.isDue(true)).toBe(false);
  setTimeout(() => (host.hasClients = false), 59_500);
  expect(await durationOf(schedule.pace({ ms: 0, isBusy: false }, () => [1, 1], signal))).toBe(60_000);
  expect(schedule.isDue(true)).toBe(true);
});

it('scrub:timed spreads the bytes of the last pass over scrub_freq, and rests beside clients', async () => {
  const { host, schedule } = scheduleOf(TIMED);
  host.hasClients = true;
  expect(schedule.isDue(false)).toBe(true);
  schedule.begin(Date.now());
  expect(await durationOf(schedule.pace({ ms: 0, isBusy: false }, () => [250, 1000], signal))).toBe(25_000);
  expect(await durationOf(schedule.pace({ ms: 100, isBusy: false }, () => [250, 1000], signal))).toBe(1900);
});
