import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { ComponentType, IodType, ObjectType, objectClassByName, objectIdEncode, poolMapBuild, uuidGenerate } from '@daos/common';
import { XstreamScheduler } from '@daos/engine';
import { poolPlacement } from '@daos/placement';
import { vosPoolCreate, vosPoolOpen, vosShardObjects, type VosContainer, type VosPool } from '@daos/vos';

import { reclaim } from '../../src/ds/target/reclaim.js';
import type { RunContext } from '../../src/ds/target/run_context.js';
import { RebuildOp } from '../../src/rpc.js';
import { after, back, drain, fail, type Step } from './map_steps.js';

const RULES = { faultLevel: ComponentType.RANK };
const BUILT = poolMapBuild({ ranks: [0, 1, 2, 3, 4], targetsPerRank: 1 });
const SELF = { rank: 0, target: 0 };
const { RECLAIM, FAIL_RECLAIM } = RebuildOp;

/** A replica that belongs on rank 3, and that a drain of that rank moves to this target. */
const UNIT = Array.from({ length: 200 }, (_, i) => {
  const oid = objectIdEncode({ hi: 0n, lo: BigInt(i + 1) }, ObjectType.MULTI_HASHED, objectClassByName('RP_2G1')!.redundancy, 1);
  return { oid, shard: 0, layoutVersion: 2 };
}).find(({ oid }) => {
  const ranksAfter = (steps: Step[]) =>
    String(
      poolPlacement(after(BUILT, steps))
        .placeObject(oid, { ...RULES, layoutVersion: 2 })
        .shards.map(({ rank }) => rank),
    );
  return ranksAfter([]) === '3,2' && ranksAfter([fail(3)]) === '0,2';
})!;

let dir: string;
let vos: VosPool;
let shard: VosContainer;

beforeEach(async () => {
  dir = mkdtempSync(join(tmpdir(), 'daos-reclaim-'));
  const [pool, container] = [{ dir: join(dir, 'shard'), uuid: uuidGenerate() }, uuidGenerate()];
  await vosPoolCreate({ ...pool, scmBytes: 4 << 20, nvmeBytes: 0 });
  vos = await vosPoolOpen({ ...pool, checkpoint: { mode: 'lazy', frequencySeconds: 1, thresholdPercent: 50 } });
  await vos.containerCreate(container);
  shard = vos.containerOpen(container);
  const iods = [{ akey: Buffer.from('a'), type: IodType.SINGLE, size: 1, recxs: [] }];
  const flavours = { dkey: 'hashed', akey: 'hashed' } as const;
  await shard.update({ oid: UNIT, flavours, flags: 0, dkey: Buffer.from('d'), epoch: 1n, iods, values: [Buffer.from('v')] });
});
afterEach(async () => {
  await vos.close();
  rmSync(dir, { recursive: true });
});

/** Resolves to the number of shards that are left. */
async function clean(op: RebuildOp, steps: Step[], isDetached: boolean): Promise<number> {
  const containers = { withShard: async (_pool: string, _container: string, work: (of: VosContainer) => unknown) => work(shard) };
  await reclaim({
    xs: { sched: new XstreamScheduler({ target: -1 }), tls: () => containers },
    child: { vos, isDetached },
    settings: { pool: 'pool', op, epoch: 2n },
    self: SELF,
    placement: poolPlacement(after(BUILT, steps)),
    counts: { found: 0, objects: 0 },
    placeRules: async () => RULES,
    checkRunning: () => undefined,
    patience: () => (error: unknown) => Promise.reject(error),
  } as unknown as RunContext);
  return vosShardObjects(shard, 10).items.length;
}

const RETURNING = [fail(1), back(1)];

describe('a shard that the pool does not count on', () => {
  it.each<[string, RebuildOp, Step[]]>([
    ['after a movement', RECLAIM, []],
    ['before a movement that fills it', FAIL_RECLAIM, [drain(3), ...RETURNING]],
  ])('is deleted %s, which a detached index refuses', async (_, op, steps) => {
    await expect(clean(op, steps, true)).rejects.toMatchObject({ der: 'NVME_IO' });
    expect(await clean(op, steps, false)).toBe(0);
  });

  it('does not hold up a salvage, and stays in the detached index for the run after it', async () => {
    expect(await clean(FAIL_RECLAIM, RETURNING, true)).toBe(1);
    expect(await clean(FAIL_RECLAIM, RETURNING, false)).toBe(0);
  });
});
