// leave_transactions.js SHARD CONTAINER: leaves what a crash only sometimes does, one committed and three active transactions.
import { basename, dirname } from 'node:path';

import { IodType, uuidGenerate } from '@daos/common';
import { DtxHandle, vosPoolOpen } from '@daos/vos';

const [dir = '', uuid = ''] = process.argv.slice(2);
const pool = await vosPoolOpen({ dir, uuid: basename(dirname(dir)) });
const container = pool.containerOpen(uuid);
for (const [index, dkey] of ['committed', 'first', 'second', 'third'].entries()) {
  const epoch = (1n << 62n) + BigInt(index);
  const id = { uuid: uuidGenerate(), hlc: epoch };
  const handle = new DtxHandle({ id, epoch, modificationCount: 1, version: 1 });
  await container.update(
    {
      oid: { oid: { hi: 0n, lo: 13n }, shard: 0, layoutVersion: 1 },
      flavours: { dkey: 'hashed', akey: 'hashed' },
      epoch,
      flags: 0,
      dkey: Buffer.from(dkey),
      iods: [{ akey: Buffer.from('a'), type: IodType.SINGLE, size: 5, recxs: [] }],
      values: [Buffer.from('value')],
    },
    handle,
  );
  if (index === 0) await container.dtxCommit([id]);
}
container.close();
await pool.close();
