import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { isDaosError } from '@daos/common';

import { LmdbUmem } from '../../../src/umem/lmdb_umem.js';
import { MIB } from '../../fixture.js';
import { keyOf } from '../umem_fixture.js';

/** Writes until a checkpoint fails, and says that it goes on living, and what is there. */
const [dir = ''] = process.argv.slice(2);
const paths = { index: join(dir, 'index.mdb'), logs: [join(dir, 'log.0'), join(dir, 'log.1')] } as const;
await LmdbUmem.create(paths, 64 * MIB);
const umem = await LmdbUmem.open(paths, 64 * MIB, { checkpointEntries: 5 });
let count = 0;
try {
  for (; count < 1000; count++) {
    umem.put(keyOf(`key ${count}`), Buffer.alloc(20_000, count));
    await umem.durable();
    await umem.settled();
  }
} catch (error) {
  // a rejection that nobody looked at would come now
  await sleep(100);
  const isThere = Array.from({ length: count }, (_, i) => umem.get(keyOf(`key ${i}`))?.[0] === i % 256).every(Boolean);
  process.stdout.write(`${isDaosError(error, 'NVME_IO') ? 'refused' : String(error)}, ${isThere ? 'all' : 'not all'} there`);
  await umem.close();
}
