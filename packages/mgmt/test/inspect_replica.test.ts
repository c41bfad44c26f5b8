import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { uuidGenerate } from '@daos/common';
import { RDB_ROOT, RdbReplica, rdbStringKey } from '@daos/rdb';

import { inspectReplica } from '../src/ds/check/replicas.js';

const dir = mkdtempSync(join(tmpdir(), 'daos-inspect-'));
afterAll(() => rmSync(dir, { recursive: true }));

it('reports a replica with a flipped bit as damaged, and still reads it', async () => {
  const file = { path: join(dir, 'rdb-pool'), uuid: uuidGenerate() };
  const replica = RdbReplica.create({ ...file, self: { rank: 0, generation: 1 } });
  await new Promise<void>((resolve, stop) => replica.start({ stepUp: async () => resolve(), stepDown: async () => undefined, stop }));
  // Enough for a checkpoint, which moves entries from the log into the rows.
  for (let round = 0; round < 80; round++) {
    const tx = await replica.begin();
    if (round === 0) tx.createRoot();
    tx.update(RDB_ROOT, rdbStringKey('key'), Buffer.from('precious'.padEnd(100_000)));
    await tx.commit();
  }
  await replica.stop();
  const intact = await inspectReplica(file, 0);
  expect(Object.keys(intact)).toEqual(['replica']);

  writeFileSync(file.path, readFileSync(file.path, 'latin1').replaceAll('precious', 'precioUs'), 'latin1');
  expect(await inspectReplica(file, 0)).toEqual({ ...intact, replicaDamage: 'its state does not match its checksum' });
});
