import { aclForHeir } from '../src/account/names.js';

const change = { from: { user: 'ann', group: 'ann', uid: 1, gid: 1 }, to: { user: 'svc', group: 'users', uid: 2, gid: 2 } };
const [OWNER, GROUP] = ['A::OWNER@:rw', 'A:G:GROUP@:r'];

it.each([
  ['gives the new group nothing', ['ann@', 'ann@', OWNER, GROUP], ['svc@', 'users@', OWNER]],
  ['keeps a shared group', ['ann@', 'team@', OWNER, GROUP], ['svc@', 'team@', OWNER, GROUP]],
  [
    "moves the entry in another user's container",
    ['bob@', 'bob@', GROUP, 'A::ann@:rw', 'A::svc@:r'],
    ['bob@', 'bob@', GROUP, 'A::svc@:rw'],
  ],
  ['leaves similar names alone', ['joann@', 'ann@', 'A::joann@:r', 'A:G:ann@:r'], ['joann@', 'ann@', 'A::joann@:r', 'A:G:ann@:r']],
])('a handover %s, also when it is repeated', (_, [owner = '', group = '', ...entries], expected) => {
  const next = aclForHeir({ owner, group, entries }, change);
  expect([next.owner, next.group, ...next.entries]).toEqual(expected);
  expect(aclForHeir(next, change)).toEqual(next);
});
