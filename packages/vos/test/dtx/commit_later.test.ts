import { mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';

import { uuidGenerate } from '@daos/common';

import { vosPoolCreate, vosPoolOpen } from '../../src/index.js';
import { MIB, testRoot } from '../fixture.js';
import { TxObject, begin, idOf } from './dtx_fixture.js';

it('a commit that has time shows at once, and is answered when it is durable, also when it is told twice', async () => {
  const root = await mkdtemp(join(testRoot(), 'vos-later-'));
  const [dir, uuid] = [join(root, 'shard'), uuidGenerate()];
  await vosPoolCreate({ dir, uuid, scmBytes: 16 * MIB, nvmeBytes: 0 });
  let records = 0;
  const pool = await vosPoolOpen({ dir, uuid, onLogWrite: () => records++ });
  try {
    await pool.containerCreate(uuid);
    const container = pool.containerOpen(uuid);
    const object = new TxObject(container);
    const handle = begin(10n);
    await object.put(10n, 'value', handle);
    const before = records;
    const commit = () => container.dtxCommit([idOf(handle)], false, true).then((count) => [count, records - before]);
    const answers = Promise.all([commit(), commit()]);
    expect([container.dtxCheck(idOf(handle)).state, records - before]).toEqual(['committed', 0]);
    expect(await answers).toEqual([
      [1, 1],
      [0, 1],
    ]);
  } finally {
    await pool.close();
    await rm(root, { recursive: true, force: true });
  }
});
