import { IodType, type KeyFlavour } from '@daos/common';
import type { VosObjects } from '@daos/vos';

import { Charge, type ShardUpdate } from '../src/ds/quota.js';
import type { Write } from '../src/ds/space_wait.js';

/** Every value has the records 0 to 87. */
const STORED = { addsUse: ({ iods }: ShardUpdate) => iods.some(({ recxs }) => recxs.some(({ idx, nr }) => idx + nr > 88n)) };

it.each<[string, KeyFlavour, string, boolean]>([
  ['a narrow extent', 'hashed', '0+4', true],
  ['a wide extent', 'hashed', '4+60', true],
  ['a new extent and an existing one', 'hashed', '88+12 4+8', true],
  ['a new extent', 'hashed', '88+8', false],
  ['a single value', 'hashed', '', false],
  ['a chunk of an array', 'uint64', '0+4', false],
])('an update of %s (%s dkey, %j) amends a record: %s', (_, dkey, extents, amends) => {
  const recxs = [...extents.matchAll(/(\d+)\+(\d+)/g)].map(([, idx = '', nr = '']) => ({ idx: BigInt(idx), nr: BigInt(nr) }));
  const update: ShardUpdate = {
    oid: { oid: { hi: 0n, lo: 1n }, shard: 0, layoutVersion: 1 },
    flavours: { dkey, akey: 'hashed' },
    dkey: Buffer.alloc(8),
    iods: [{ akey: Buffer.from('a'), type: extents ? IodType.ARRAY : IodType.SINGLE, size: 1, recxs }],
  };
  expect(new Charge({ input: { head: { flags: 0 } } } as Write, STORED as VosObjects, [update], 1, false).amendsRecords()).toBe(amends);
});
