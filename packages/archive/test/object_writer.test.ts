import { DaosError, objectClassParse } from '@daos/common';

import { FailureScope } from '../src/failure_scope.js';
import { ObjectWriter } from '../src/import/object_writer.js';

/** Returns the number of updates. */
async function writeToDegradedPool(isOwnData: boolean) {
  let updates = 0;
  const container = {
    generateOid: () => {
      throw new DaosError('INVAL', 'object class EC_2P1G1 needs 3 targets, the pool has 2');
    },
    objOpen: () => ({ update: async () => void updates++ }),
  };
  const oid = { hi: (BigInt(objectClassParse('EC_2P1G1')!.redundancy) << 48n) | (1n << 32n), lo: 1n };
  const writer = new ObjectWriter(container as never, new FailureScope(new AbortController().signal), { isOwnData });
  await writer.add({ kind: 'single', oid, dkey: Buffer.from('d'), akey: Buffer.from('a'), data: Buffer.alloc(1 << 16) });
  await writer.finish();
  return updates;
}

it('writes erasure-coded objects back while a rank is excluded, but imports none', async () => {
  await expect(writeToDegradedPool(false)).rejects.toThrow('needs 3 targets');
  expect(await writeToDegradedPool(true)).toBe(1);
});
