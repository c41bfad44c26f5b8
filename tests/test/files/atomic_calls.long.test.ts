// The library's calls that span several chunks, entries or targets, and are atomic nevertheless.
import { Readable } from 'node:stream';

import { daosInit, type Daos } from '@daos/client';
import { dfsContCreate, dfsMount, dfsPromises, isDfsError, type Dfs } from '@daos/dfs';

import { TempSystem } from '../../src/index.js';

const KIB = 1024;

/** What `look` has returned before, during and after `change`. */
async function seenDuring(change: () => Promise<unknown>, look: () => Promise<string>): Promise<string[]> {
  const seen = new Set([await look()]);
  let isOver = false;
  const watch = async (): Promise<void> => {
    while (!isOver) seen.add(await look());
  };
  await Promise.all([change().finally(() => (isOver = true)), watch(), watch()]);
  return [...seen.add(await look())].sort();
}

describe('another client', () => {
  let temp: TempSystem;
  let clients: Daos[];

  beforeAll(async () => {
    temp = await TempSystem.start({ engines: 3, targets: 1 });
    clients = await Promise.all([0, 1].map(() => daosInit({ agentDir: temp.system.agentDir })));
  });
  afterAll(async () => {
    await Promise.all(clients.map((daos) => daos.close()));
    await temp.remove();
  });

  describe.each([
    ['SX', 'SX'],
    ['EC_2P1G1', 'RP_2GX'],
  ])('with files of class %s and directories of class %s', (fileClass, directoryClass) => {
    let writer: Dfs, reader: Dfs;

    beforeAll(async () => {
      const pools = await Promise.all(clients.map((daos) => daos.poolConnect('tank')));
      const props = { rd_fac: '0', rd_lvl: 'rank', ec_cell_sz: '4KiB' };
      await dfsContCreate(pools[0]!, { label: fileClass, fileClass, directoryClass, chunkSize: 8 * KIB, props });
      [writer, reader] = (await Promise.all(pools.map(async (pool) => dfsMount(await pool.contOpen(fileClass, { mode: 'rw' }))))) as [
        Dfs,
        Dfs,
      ];
    });

    const content = (path: string) => async () => {
      const bytes = await reader.readFile(path);
      return `${bytes.length / KIB} KiB of ${[...new Set(bytes)].join()}`;
    };
    const namesIn = async (path: string) => (await Readable.from(reader.readdir(path)).toArray()).map(({ name }) => name as string);
    const fill = async (path: string, count: number) => {
      await writer.mkdir(path);
      await Promise.all(Array.from({ length: count }, (_, i) => writer.writeFile(`${path}/${i}`, '')));
    };

    it('reads all of a writeFile of 64 KiB, or nothing of it', async () => {
      const write = (i: number) => writer.writeFile('/small', Buffer.alloc(i % 2 ? 20 * KIB : 64 * KIB, i % 2));
      await write(0);
      const change = async () => {
        for (let i = 1; i < 60; i++) await write(i);
      };
      expect(await seenDuring(change, content('/small'))).toEqual(['20 KiB of 1', '64 KiB of 0']);
    });

    it('reads all of a writeFile through a symlink, or nothing of it', async () => {
      const promises = dfsPromises(writer);
      await promises.writeFile('/target', Buffer.alloc(KIB, 0));
      await promises.symlink('target', '/link');
      const change = async () => {
        for (let i = 1; i < 60; i++) await promises.writeFile('/link', Buffer.alloc(KIB, i % 2));
      };
      expect(await seenDuring(change, content('/target'))).toEqual(['1 KiB of 0', '1 KiB of 1']);
    });

    it('sees a truncation by more than 4,096 chunks proceed from the end', async () => {
      const [chunkSize, chunks] = [16, 4600];
      const file = await writer.open('/long', { access: 'rw', create: true, chunkSize, class: 'SX' });
      await file.write(Buffer.alloc(chunks * chunkSize, 1), 0);
      const other = await reader.open('/long');
      // A read that is below the size afterwards cannot have met a hole.
      const look = async () => {
        const byte = Buffer.alloc(1);
        await other.read(byte, 4100 * chunkSize);
        return byte[0] === 0 && (await other.size()) > 4100 * chunkSize ? 'a hole' : 'no hole';
      };
      expect(await seenDuring(() => file.truncate(0), look)).toEqual(['no hole']);
      expect(await other.size()).toBe(0n);
    });

    it('reads a file of 1 MiB before or after its truncation', async () => {
      for (let round = 0; round < 5; round++) {
        await writer.writeFile('/large', Buffer.alloc(1024 * KIB, 1));
        expect(await seenDuring(() => writer.truncate('/large', 3n * 1024n), content('/large'))).toEqual(['1024 KiB of 1', '3 KiB of 1']);
      }
    });

    it('lists 500 entries at one moment, and sees none or all of their recursive removal', async () => {
      await fill('/tree', 500);
      const count = () =>
        namesIn('/tree').then(
          (names) => `${new Set(names).size} names in ${names.length} entries`,
          (error: unknown) => (isDfsError(error, 'ENOENT') ? 'none' : String(error)),
        );
      const rename = async () => {
        for (let i = 0; i < 150; i++) await writer.rename(`/tree/${i}`, `/tree/moved ${i}`);
      };
      expect(await seenDuring(rename, count)).toEqual(['500 names in 500 entries']);
      expect(await seenDuring(() => writer.remove('/tree', { force: true }), count)).toEqual(['500 names in 500 entries', 'none']);
    });
  });
});
