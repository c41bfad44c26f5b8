import { DaosError, diskError } from '@daos/common';

import { isIoError } from '../src/ds/service/start_failure.js';

const eio = Object.assign(new Error('read failed'), { code: 'EIO' });

it.each<[string, unknown, boolean]>([
  ['DER_NVME_IO', new DaosError('NVME_IO'), true],
  ['the system error', eio, true],
  ['the system error as a cause', diskError(eio, 'the replica', { isStrict: true }), true],
  ["LMDB's numeric code", Object.assign(new Error('Input/output error'), { code: 5 }), true],
  ['a path that contains EIO', new DaosError('NO_PERM', 'cannot open /mnt/EIO/pool'), false],
])('an I/O error is recognized by its code: %s', (_, error, expected) => {
  expect(isIoError(error)).toBe(expected);
});
