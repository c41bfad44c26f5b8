import { HOP_MS, ScaleSystem, type ScaleSetting } from './scale_system.js';

const MINUTE = 60_000;

/** Runs to the end, and checks that every shard has reached its destination exactly once. */
async function rebuilt(setting: ScaleSetting, untilMs = MINUTE) {
  const system = new ScaleSystem(setting);
  const { counts, ms } = await system.run(untilMs);
  const shards = (setting.engines - 1) * setting.targetsPerEngine * setting.shardsPerTarget;
  expect(ms).toBeLessThan(untilMs);
  expect(counts).toMatchObject({ found: shards, objects: shards });
  expect([system.deliveries.length, new Set(system.deliveries)]).toEqual([shards, new Set([1])]);
  return { system, shards, roundTrips: ms / (2 * HOP_MS) };
}

describe('the coordination of a rebuild', () => {
  it.each([100, 1000])('on %i engines costs a constant per engine and per shard, in a constant time', async (engines) => {
    const { system, shards, roundTrips } = await rebuilt({ engines, targetsPerEngine: 2, shardsPerTarget: 2 });
    const { REBUILD_ANNOUNCE, REBUILD_LIST, REBUILD_STATUS, ...once } = system.calls;
    const survivors = engines - 1;
    expect(once).toEqual({ REBUILD_PREPARE: survivors, REBUILD_START_ANNOUNCED: survivors, REBUILD_SEAL: survivors });
    expect(REBUILD_STATUS).toBeLessThanOrEqual(4 * survivors);
    expect(REBUILD_ANNOUNCE).toBeLessThanOrEqual(shards);
    expect(REBUILD_LIST).toBeLessThanOrEqual(2 * shards);
    expect(system.bytes).toBeLessThan(600 * survivors + 250 * shards);
    // Two pauses between polls, of 25 round trips each, and a few calls.
    expect(roundTrips).toBeLessThan(60);
  });

  it('lets no destination finish before the slowest scan, and polls no list meanwhile', async () => {
    const { system, shards } = await rebuilt({ engines: 21, targetsPerEngine: 2, shardsPerTarget: 2, scanMs: MINUTE / 2 });
    expect(system.calls['REBUILD_LIST']).toBeLessThanOrEqual(2 * shards);
  });

  it('finishes when lists are longer than a scan may run ahead', async () => {
    await rebuilt({ engines: 3, targetsPerEngine: 1, shardsPerTarget: 10_000 });
  });

  it('keeps polling engines that are done, which would otherwise end the run while another still reads from them', async () => {
    const { system } = await rebuilt({ engines: 4, targetsPerEngine: 1, shardsPerTarget: 2, copyMs: 10 * MINUTE }, 11 * MINUTE);
    expect(system.unpolledMsMax).toBeLessThan(2 * MINUTE);
  });
});
