import { mkdtempSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { seededRandom } from '@daos/gurt';
import { seedsOf } from '@daos/gurt/testing';
import type * as Lmdb from 'lmdb';

import { SimFileSystem } from '../../src/node/file_system.js';
import { lmdbModule } from '../../src/node/lmdb.js';
import { Simulation } from '../../src/simulation.js';

type Store = Lmdb.RootDatabase<Buffer, Buffer>;
const OPTIONS = { noSubdir: true, noSync: true, encoding: 'binary', keyEncoding: 'binary' } as const;
const dir = mkdtempSync(join(tmpdir(), 'daos-sim-lmdb-'));
afterAll(() => rmSync(dir, { recursive: true }));

it.each(seedsOf('node/lmdb', 3))('the simulated lmdb answers as the real one does, seed %d', async (seed) => {
  const simulation = new Simulation({ seed });
  const simulated = lmdbModule(new SimFileSystem(simulation.process('host', () => {}).disk)) as typeof Lmdb;
  const real = createRequire(import.meta.url)('lmdb') as typeof Lmdb;
  const stores: Store[] = [real.open(join(dir, `${seed}`), OPTIONS), simulated.open('/db', OPTIONS)];
  const random = seededRandom(seed);
  const key = () => Buffer.from(Array.from({ length: 1 + random.below(2) }, () => [1, 0x41, 0x80, 0xff][random.below(4)]!));
  const flag = () => random.below(2) === 0;
  const rows = (store: Store, range: object) =>
    [...store.getRange(range)].map(({ key, value }) => [key, value].map((one) => one.toString('hex')));
  const write = (store: Store, [at, value]: readonly [Buffer, Buffer?]) => (value ? store.putSync(at, value) : store.removeSync(at));

  for (let step = 0; step < 300; step++) {
    const writes = Array.from({ length: 3 }, () => (flag() ? ([key(), random.bytes(4)] as const) : ([key()] as const)));
    const [at, isAborted] = [key(), flag()];
    const range = {
      ...{ reverse: flag(), ...(flag() && { limit: 1 + random.below(3) }) },
      ...(flag() && { start: key(), exclusiveStart: flag() }),
      ...(flag() && { end: key(), inclusiveEnd: flag() }),
    };
    const [wanted, found] = stores.map((store, i) => {
      let inside: unknown;
      store.transactionSync(() => {
        inside = [writes.map((one) => write(store, one)).filter((_, at) => !writes[at]![1]), rows(store, range)];
        return isAborted ? [real, simulated][i]!.ABORT : undefined;
      });
      store.resetReadTxn();
      return { range, inside, value: store.get(at)?.toString('hex'), rows: rows(store, range) };
    });
    expect(found).toEqual(wanted);
  }
  await stores[0]!.close();
});

it('on a full disk, a store grows into its reserved blocks, and a transaction that needs more changes nothing', () => {
  const { disk } = new Simulation({ seed: 1 }).process('host', () => {});
  const files = new SimFileSystem(disk);
  const store: Store = (lmdbModule(files) as typeof Lmdb).open('/db', OPTIONS);
  const key = Buffer.from('key');
  files.allocate('/db', 0, 65_536);
  disk.fill();
  store.putSync(key, Buffer.alloc(20_000));
  expect(() => store.putSync(key, Buffer.alloc(50_000))).toThrow('ENOSPC');
  expect(store.get(key)).toHaveLength(20_000);
});
