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
