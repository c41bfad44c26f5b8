import { DaosError, MapOp, type DerName } from '@daos/common';
import { FEATURE_LEVEL, FEATURE_LEVELS } from '@daos/common/internal';
import { RDB_ROOT, rdbStringKey } from '@daos/rdb';
import { LAYOUT_VERSION } from '@daos/vos';

import type { PoolSystem } from '../../src/ds/index.js';
import { engineLevel, poolHasBounds } from '../../src/ds/level/engines.js';
import { recordedLevel } from '../../src/ds/level/record.js';
import { levelStatus, type LevelStatus } from '../../src/ds/level/status.js';
import { poolRaiseLevel } from '../../src/ds/level/upgrade.js';
import { poolChangeTargets, poolExtend } from '../../src/ds/membership/map_change.js';
import { ServiceFixture } from '../service_fixture.js';

/** How an engine fails RPCs, by their names. */
type Failures = Readonly<Record<string, DerName>>;
const ENGINE_0_6: Failures = { POOL_TGT_LEVEL: 'UNREG' };

/** Frozen records of the pool service, in hex; empty: absent. */
type Records = Readonly<Record<string, string>>;
const POOL_0_1: Records = { array_bounds_v1: '', tier_split: '' };
const POOL_0_3: Records = { array_bounds_v1: '' };
const UNCHECKED: Records = { array_bounds_v1: '01000000' };
const POOL_0_4: Records = { array_bounds_v1: '02000000' };
const POOL_0_7: Records = { ...POOL_0_4, feature_level: '06000000' };
const POOL_0_8: Records = { ...POOL_0_4, feature_level: '07000000' };

let fixture: ServiceFixture;
let sent: string[];
afterEach(() => fixture.remove());

async function create(records: Records): Promise<void> {
  fixture = new ServiceFixture();
  await fixture.create();
  await fixture.service.change(async (tx) => {
    for (const [key, hex] of Object.entries(records)) {
      if (hex === '') tx.delete(RDB_ROOT, rdbStringKey(key));
      else tx.update(RDB_ROOT, rdbStringKey(key), Buffer.from(hex, 'hex'));
    }
  });
}

/** Rank 0 runs this release. */
function engines(others: Failures = {}): PoolSystem {
  sent = [];
  const call = async ({ rank }: { rank: number }, { name }: { name: string }): Promise<unknown> => {
    sent.push(name);
    if (rank > 0 && others[name]) throw new DaosError(others[name]);
    return { output: { level: FEATURE_LEVEL } };
  };
  const system = { caller: { call } } as unknown as PoolSystem;
  fixture.service.host.engineLevel = (rank) => engineLevel(system.caller, rank);
  return system;
}

const upgrade = (others?: Failures): Promise<void> => poolRaiseLevel(engines(others), fixture.service, fixture.op());
const hasBounds = (): Promise<boolean> => poolHasBounds(engines(), fixture.service);
const status = (layout: number, isMigrating = false): Promise<LevelStatus> =>
  fixture.service.read((tx) =>
    levelStatus(tx, [
      { layout: LAYOUT_VERSION, isMigrating: false },
      { layout, isMigrating },
    ]),
  );

it.each([
  [1, 2, POOL_0_1],
  [2, 4, POOL_0_1],
  [3, 5, POOL_0_3],
  [4, 5, POOL_0_4],
  [5, 6, POOL_0_4],
  [4, 5, POOL_0_7],
  [6, 6, POOL_0_7],
])('finds level %i in a pool with a shard of layout %i and %j, and upgrades it', async (featureLevel, layout, records) => {
  await create(records);
  expect(await status(layout)).toEqual({ featureLevel, upgradeFeatureLevel: FEATURE_LEVEL, shardUpgrade: 'needed' });
  expect(await status(layout, true)).toMatchObject({ shardUpgrade: 'running' });
  await upgrade();
  expect(await status(LAYOUT_VERSION)).toMatchObject({ featureLevel: FEATURE_LEVEL, shardUpgrade: '' });
  expect(FEATURE_LEVELS.at(-1)).toMatchObject({ level: FEATURE_LEVEL, shardLayout: LAYOUT_VERSION });
});

it.each([
  ['once if the members have changed', true, [6]],
  ['never otherwise', false, []],
])('has the leftovers of 0.7.0 deleted %s', async (_name, isChanged, expected) => {
  await create(POOL_0_7);
  const { service } = fixture;
  if (isChanged) await poolChangeTargets(service, fixture.op(), { op: MapOp.EXCLUDE, targets: [{ rank: 1 }], source: 'admin' });
  const levels: number[] = [];
  const reclaim = async () => void levels.push(await service.read(recordedLevel));
  Object.defineProperty(service, 'rebuild', { value: { reclaim } });
  await upgrade();
  await upgrade();
  // before the level is recorded, so that an interrupted upgrade repeats it
  expect(levels).toEqual(expected);
});

it('migrates nothing beside an engine that is too old', async () => {
  await create(POOL_0_1);
  await expect(upgrade(ENGINE_0_6)).rejects.toThrow('rank 1 runs a version before 0.7.0');
  expect(sent).not.toContain('POOL_TGT_UPGRADE');
  expect(await status(LAYOUT_VERSION)).toMatchObject({ featureLevel: 2 });
});

it('records the level only when all shards have been migrated', async () => {
  await create(POOL_0_3);
  await expect(upgrade({ POOL_TGT_UPGRADE: 'AGAIN' })).rejects.toMatchObject({ der: 'AGAIN' });
  expect(await fixture.service.read(recordedLevel)).toBe(0);
});

it('waits for a dead rank only if shards are migrated', async () => {
  const unreachable: Failures = { POOL_TGT_LEVEL: 'UNREACH', POOL_TGT_UPGRADE: 'UNREACH' };
  await create(POOL_0_4);
  fixture.dead.add(1);
  await expect(upgrade(unreachable)).rejects.toMatchObject({ der: 'UNREACH' });
  await fixture.remove();
  await create(POOL_0_7);
  fixture.dead.add(1);
  await upgrade(unreachable);
  expect(await fixture.service.read(recordedLevel)).toBe(FEATURE_LEVEL);
});

it.each([
  [6, POOL_0_7],
  [7, POOL_0_8],
])('serves a pool of level %i, and refuses one of a later release', async (level, records) => {
  await create(records);
  await fixture.restart();
  expect(await fixture.replica.serve((service) => service.read(recordedLevel))).toBe(level);
  await fixture.service.change(async (tx) => tx.update(RDB_ROOT, rdbStringKey('feature_level'), Buffer.of(99, 0, 0, 0)));
  await fixture.restart();
  await expect(fixture.replica.serve((service) => service.read(recordedLevel))).rejects.toThrow(/DER_DF_INCOMPT.*feature level 99/);
});

it.each([POOL_0_1, POOL_0_7])('extends a pool only to engines of this or the previous release', async (records) => {
  await create(records);
  const extend = (): Promise<unknown> => poolExtend(fixture.service, fixture.op(), { ranks: [2], targetsPerRank: 2, faultDomains: [] });
  engines(ENGINE_0_6);
  await expect(extend()).rejects.toThrow(/rank 2 runs a version before 0.7.0.*stop all servers, upgrade them, and start/);
  engines();
  await extend();
});

it('gives an undecided pool bounded arrays', async () => {
  await create(UNCHECKED);
  expect(await hasBounds()).toBe(true);
});

it('gives an older pool bounded arrays only by an upgrade', async () => {
  await create(POOL_0_3);
  expect(await hasBounds()).toBe(false);
  await upgrade();
  expect(await hasBounds()).toBe(true);
});
