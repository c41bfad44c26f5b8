import { MapOp, POOL_PROPERTIES, PoolProp, type PropertyEntry } from '@daos/common';
import { poolTargetProps } from '@daos/pool/ds';

import { poolChangeTargets } from '../../src/ds/membership/map_change.js';
import { poolDelAttrs, poolGetProps, poolSetAttrs, poolSetProps } from '../../src/ds/ops/props.js';
import { TARGET_PROP_NUMBERS } from '../../src/ds/shard/target_props.js';
import { ServiceFixture } from '../service_fixture.js';

const props = (texts: Record<string, string>): PropertyEntry[] =>
  Object.entries(texts).map(([name, text]) => POOL_PROPERTIES.parse(name, text, 'create'));

describe('pool service: effects of properties', () => {
  let fixture: ServiceFixture;

  beforeEach(() => {
    fixture = new ServiceFixture();
  });
  afterEach(() => fixture.remove());

  it('gives targets the scrubbing and checkpoint properties that were set', async () => {
    await fixture.create({ props: props({ scrub: 'timed', scrub_freq: '90', checkpoint: 'lazy' }) });
    await poolSetProps(fixture.service, fixture.op(), props({ scrub_thresh: '7', checkpoint_freq: '11', checkpoint_thresh: '20' }));
    expect(poolTargetProps(await poolGetProps(fixture.service, TARGET_PROP_NUMBERS))).toMatchObject({
      scrub: { mode: 2, freqSeconds: 90, threshold: 7 },
      checkpoint: { mode: 'lazy', frequencySeconds: 11, thresholdPercent: 20 },
    });
  });

  it('executes a resent operation again when svc_ops_enabled is 0', async () => {
    await fixture.create({ props: props({ svc_ops_enabled: '0' }) });
    await poolSetAttrs(fixture.service, fixture.op(), [{ name: 'a', value: Buffer.of(1) }]);
    const resent = fixture.op();
    await poolDelAttrs(fixture.service, resent, ['a']);
    await expect(poolDelAttrs(fixture.service, resent, ['a'])).rejects.toMatchObject({ der: 'NONEXIST' });
  });

  it('reports the ranks of its replicas as svc_list', async () => {
    await fixture.create();
    expect(await poolGetProps(fixture.service, [PoolProp.SVC_LIST])).toEqual([{ number: PoolProp.SVC_LIST, value: ['0'] }]);
  });

  it.each([
    ['data_sync', [[1]]],
    ['incremental', []],
  ])('lets a returning target keep its replicas, and scrubs them only with reintegration:data_sync (%s)', async (reintegration, wanted) => {
    await fixture.create({ props: props({ reintegration }) });
    const change = (op: MapOp) => poolChangeTargets(fixture.service, fixture.op(), { op, targets: [{ rank: 1 }], source: 'admin' });
    await change(MapOp.EXCLUDE);
    const [discards, scrubbed]: [object[], number[][]] = [[], []];
    const discard = async (_targets: unknown, options: object) => void discards.push(options);
    Object.defineProperty(fixture.service, 'rebuild', { value: { discard, status: { errorStatus: 0 } } });
    Object.defineProperty(fixture.service, 'scrub', { value: { verifyRanks: async (ranks: number[]) => void scrubbed.push(ranks) } });
    await change(MapOp.REINT);
    expect([discards, scrubbed]).toEqual([[{ keepsReplicas: true }], wanted]);
  });
});
