import { AggregateFlag } from '../../src/index.js';
import { CHECKPOINT_POLICY } from '../../src/umem/checkpoint/checkpoint_policy.js';
import { HASHED, MIB, array, unitOid } from '../fixture.js';
import { overlaySteps } from '../umem/overlay_steps.js';
import { AKEY, DKEY, Rig } from './rig.js';

const OVERWRITES = 10_000;
let unwatch: () => void;
let rig: Rig;

beforeEach(async () => {
  unwatch = overlaySteps.watch();
  rig = await Rig.create({ scmBytes: 512 * MIB });
});

afterEach(async () => {
  unwatch();
  await rig.destroy();
});

it('a read of an array with very many small overwrites steps over a bounded number of removed rows while these are merged, and after', async () => {
  await rig.object.updateArray(1n, DKEY, AKEY, 0, 'x'.repeat(2 * OVERWRITES));
  await Promise.all(Array.from({ length: OVERWRITES }, (_, i) => rig.object.updateArray(BigInt(i + 2), DKEY, AKEY, 2 * i, 'y')));
  await rig.test.pool.flush();
  rig.test.pool.setCheckpointPolicy({ ...CHECKPOINT_POLICY, mode: 'disabled' });
  const middle = {
    oid: unitOid(1),
    flavours: HASHED,
    epoch: BigInt(OVERWRITES + 2),
    flags: 0,
    dkey: DKEY,
    iods: [array(AKEY, 1, [OVERWRITES, 4])],
  };
  let most = 0;
  let slices = 0;
  const read = async (): Promise<void> => {
    overlaySteps.count = 0;
    const [found] = await rig.container.fetch(middle);
    expect(Buffer.concat((found?.pieces ?? []).map(({ data }) => data)).toString()).toBe('yxyx');
    most = Math.max(most, overlaySteps.count);
  };
  await rig.container.aggregate(
    { lo: 0n, hi: BigInt(OVERWRITES + 1) },
    {
      flags: AggregateFlag.FORCE_MERGE,
      now: () => 0,
      yield: async () => {
        if (slices++ % 100 === 0) await read();
        return undefined;
      },
    },
  );
  await read();
  expect(most).toBeLessThan(OVERWRITES / 2);
});
