import { DaosError } from '@daos/common';

import type { Erasure } from '../../src/dc/ec/erasure.js';
import { MemberLost, awaitingMembers } from '../../src/dc/ec/members.js';
import type { DcObject } from '../../src/dc/index.js';

it.each([
  ['is final under one pool map', 0, 'DATA_LOSS'],
  ['is tried again if the pool map has changed meanwhile', 1, 'read'],
])('a read that finds more members out of service than there is parity %s', async (_, changes, outcome) => {
  const map = { version: 1 };
  const obj = { cont: { pool: { map } } } as unknown as DcObject;
  let attempts = 0;
  const reading = awaitingMembers(obj, { parityCells: [2] } as unknown as Erasure, {}, async (lost) => {
    if (attempts++ > 0) return 'read';
    for (const member of [0, 1]) lost.set(member, new MemberLost(member, false, 'it is not in service'));
    map.version += changes;
    throw lost.get(0)!;
  });
  expect(await reading.catch(({ der }: MemberLost) => der)).toBe(outcome);
});

it('a read reports a disk error beside an excluded member as such, because the disk may be repaired', async () => {
  const obj = { cont: { pool: { map: { version: 1 } } } } as unknown as DcObject;
  const reading = awaitingMembers(obj, { parityCells: [2] } as unknown as Erasure, {}, async (lost) => {
    lost.set(0, new MemberLost(0, false, 'it is not in service'));
    lost.set(1, new MemberLost(1, false, 'its disk fails', new DaosError('NVME_IO')));
    throw lost.get(0)!;
  });
  await expect(reading).rejects.toMatchObject({ der: 'NVME_IO' });
});
