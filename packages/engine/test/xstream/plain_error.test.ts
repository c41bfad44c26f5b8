import { DaosError } from '@daos/common';
import { errnoNameOf } from '@daos/common/internal';

import { plainError, rebuildError } from '../../src/xstream/plain_error.js';

it('an error keeps the code of its system error between threads', () => {
  const cause = Object.assign(new Error('read failed'), { code: 'EIO' });
  const errors = [cause, new DaosError('IO', 'the replica', { cause }), new DaosError('IO', 'EIO')];
  expect(errors.map((error) => errnoNameOf(rebuildError(structuredClone(plainError(error)))))).toEqual(['EIO', 'EIO', undefined]);
});
