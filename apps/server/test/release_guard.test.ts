import { hlcToMs } from '@daos/common';

import { ReleaseGuard, type RunningEngine } from '../src/release/release_guard.js';

const REMEDY = /runs a version before 0\.7\.0, and engines of 0\.8\.0 mix only with those of 0\.7\.0: stop all servers, upgrade them/;
const TICKS_PER_S = 10n ** 18n / BigInt(hlcToMs(10n ** 15n));
const engine = (rank: number, startS: number): RunningEngine => ({
  rank,
  incarnation: BigInt(startS) * TICKS_PER_S,
  address: '',
  fabricUri: '',
});

let others: RunningEngine[];
let own: RunningEngine[];
let isTooOld: (rank: number) => Promise<boolean>;
let probed: number[];
let stopped: [number, string][];
let guard: ReleaseGuard;

beforeEach(() => {
  [others, own, probed, stopped] = [[], [], [], []];
  guard = new ReleaseGuard({
    log: { debug: () => undefined },
    runsReplica: true,
    others: async () => others,
    own: () => own,
    isTooOld: ({ rank }) => (probed.push(rank), isTooOld(rank)),
    stop: async ({ rank }, reason) => void stopped.push([rank, reason]),
  });
});

const check = (startS: number): Promise<void> => guard.check({ ...engine(0, startS), index: 0, signal: new AbortController().signal });
const look = (): Promise<void> => guard.look().then(() => new Promise(setImmediate));

it('an engine does not join beside running ones that are too old, and stops none of them', async () => {
  others = [engine(1, 10), engine(2, 10), engine(3, 10)];
  isTooOld = async (rank) => rank > 1;
  await expect(check(100)).rejects.toThrow(new RegExp(`rank 2-3 ${REMEDY.source}`));
  expect(stopped).toEqual([]);
});

it('a start waits neither for engines that start with it, nor for one that has turned out to be stopped', async () => {
  others = [engine(1, 99), engine(2, 10)];
  isTooOld = () => {
    others = [engine(1, 99)];
    return new Promise(() => undefined);
  };
  await check(100);
  expect(probed).toEqual([2]);
});

it.each([
  ['an older engine that has joined later', 200, 1],
  ['its own engine if the older one was there first', 10, 0],
])('a server stops %s', async (_, startS, rank) => {
  [own, others] = [[engine(0, 100)], [engine(1, startS)]];
  isTooOld = async () => true;
  await look();
  expect(stopped).toEqual([[rank, expect.stringMatching(REMEDY)]]);
});

it('the engine that replies is judged, not the one that was listed when the probe began', async () => {
  [own, others] = [[engine(0, 100)], [engine(1, 10)]];
  isTooOld = async () => ((others = [engine(1, 200)]), true);
  await look();
  expect(stopped.map(([rank]) => rank)).toEqual([1]);
});

it('an engine is probed until it replies, and again after a restart', async () => {
  [own, others] = [[engine(0, 100)], [engine(1, 10)]];
  isTooOld = () => Promise.reject(new Error('unreachable'));
  await look();
  isTooOld = async () => false;
  await look();
  await look();
  expect(probed).toHaveLength(2);
  others = [engine(1, 200)];
  await look();
  expect([probed.length, stopped]).toEqual([3, []]);
});
