import { IodType, type Iod } from '@daos/common';
import { telemetry } from '@daos/gurt';

import { dcObjUpdate } from '../../src/dc/index.js';
import { EcSystem } from './ec_system.js';

const KEY = Buffer.from('key');
const array = (nr: number): Iod => ({ akey: KEY, type: IodType.ARRAY, size: 1, recxs: [{ idx: 0n, nr: BigInt(nr) }] });
const single = (size: number): Iod => ({ akey: KEY, type: IodType.SINGLE, size, recxs: [] });

let system: EcSystem;
beforeAll(async () => {
  system = await EcSystem.start(3);
});
afterAll(() => system.stop());

const total = (path: string): number =>
  telemetry.snapshot(`pool/${system.cont.pool.uuid}/${path}`).reduce((sum, { value }) => sum + value, 0);

// Cells have 4 bytes. The bytes include parity, and the copies that stand in for it.
it.each([
  ['a full stripe', 8, array, { full: 1, partial: 0, bytes: 12 }],
  ['a full stripe and a part of the next', 9, array, { full: 1, partial: 0, bytes: 14 }],
  ['a part of a stripe', 3, array, { full: 0, partial: 1, bytes: 6 }],
  ['a small single value', 10, single, { full: 0, partial: 1, bytes: 20 }],
  ['a single value that is split', 16_384, single, { full: 1, partial: 0, bytes: 24_576 }],
])('counts an erasure-coded update of %s once', async (_what, length, iodOf, counts) => {
  telemetry.reset();
  await dcObjUpdate(system.open('EC_2P1G1', 4), KEY, [iodOf(length)], [Buffer.alloc(length)]);
  expect({ full: total('EC_update/full_stripe'), partial: total('EC_update/partial'), bytes: total('xferred/update') }).toEqual(counts);
});
