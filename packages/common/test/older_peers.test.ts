import { DaosError } from '../src/index.js';
import { FeatureLevel, PoolFeatures, needsLevel, orEarlier } from '../src/internal.js';

const { LEASES, BOUNDS, UNDO } = FeatureLevel;
const unknown = new DaosError('UNREG');
const silent = new DaosError('TIMEDOUT');

it('falls back, or names the version to install, only for an unknown RPC', async () => {
  expect(await orEarlier(Promise.reject(unknown), () => 'earlier')).toBe('earlier');
  await expect(orEarlier(Promise.reject(silent), () => 'earlier')).rejects.toBe(silent);
  await expect(needsLevel(BOUNDS, 'repair', Promise.reject(unknown))).rejects.toThrow(/DER_NOTSUPPORTED.*cannot repair.* 0\.4\.0/);
});

it.each([0, UNDO])('avoids a rejected level for a minute, in a pool that records level %i', (featureLevel) => {
  let nowMs = 0;
  const features = new PoolFeatures({ featureLevel }, { monotonicMs: () => nowMs });
  expect([features.noteFailure(LEASES, silent), features.noteFailure(BOUNDS, unknown)]).toEqual([false, true]);
  expect([features.has(LEASES), features.has(BOUNDS)]).toEqual([true, false]);
  nowMs = 60_000;
  expect(features.has(BOUNDS)).toBe(true);
});

it('uses a level that pools record only when the handle has learned it', () => {
  const pool = { featureLevel: 0 };
  const features = new PoolFeatures(pool);
  expect(features.has(UNDO)).toBe(false);
  pool.featureLevel = UNDO;
  expect(features.has(UNDO)).toBe(true);
});
