import { DaosError } from '@daos/common';

import type { Buckets } from '../src/buckets/buckets.js';
import { Expirer } from '../src/buckets/expirer.js';

it('lifecycle rules report a bucket that fails, but not one that is open exclusively', async () => {
  const errors = { copying: new DaosError('BUSY', 'it is open exclusively'), damaged: new DaosError('IO', 'it cannot be read') };
  const buckets = { labels: async () => Object.keys(errors), use: (label: keyof typeof errors) => Promise.reject(errors[label]) };
  const expirer = new Expirer(buckets as unknown as Buckets, 1e9, () => Promise.resolve());
  await expirer.visitAll();
  await new Promise(setImmediate);
  await expirer.close();
  expect([...expirer.backlogs].map(([label, { counts }]) => [label, counts.error])).toEqual([['damaged', 1]]);
});
