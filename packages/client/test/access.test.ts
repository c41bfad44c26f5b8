import { userInfo } from 'node:os';

import { DaosError } from '@daos/common';

import { sayHowToGetAccess } from '../src/access.js';

it('a refusal names the entry that lets this user in; other errors stay as they are', () => {
  const handler = sayHowToGetAccess((entry) => `update-acl --entry=${entry} tank`);
  const refusal = new DaosError('NO_PERM', 'pool tank');
  expect(() => handler(refusal)).toThrow(`DER_NO_PERM(-1001): pool tank; update-acl --entry=A::${userInfo().username}@:rc tank`);
  expect(() => handler(refusal)).toThrow(DaosError);
  const other = new DaosError('BUSY');
  expect(() => handler(other)).toThrow(other);
});
