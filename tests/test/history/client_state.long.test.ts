import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';

import { archiveWriter, readArchive } from '@daos/archive/internal';
import type { Container } from '@daos/client';
import { ObjectType, type ObjectId } from '@daos/common';
import { dfsContCreate, dfsMount, type Dfs } from '@daos/dfs';
import { Keyspace } from '@daos/dfs/keyspace';
import { until } from '@daos/gurt/testing';

import { TempSystem } from '../../src/index.js';
import { Site } from './site.js';

const ROOT = { uid: 0, gid: 0, gids: [0] };
const HALF = Buffer.alloc(1 << 20, 'x');
const LOCK = { owner: 'one', kind: 'flock', isExclusive: true, start: 0n, end: 9n, pid: 1 } as const;
const annotation = () => Buffer.from('note');

let site: Site;

const withFiles = <T>(label: string, work: (dfs: Dfs) => Promise<T>) =>
  site.using(label, async (container) => {
    await using dfs = await dfsMount(container, { posix: true });
    return await work(dfs);
  });

async function withKeys<T>(container: Container, work: (keyspace: Keyspace) => Promise<T>): Promise<T> {
  const keyspace = await Keyspace.mount(container);
  return work(keyspace).finally(() => keyspace.close());
}

async function all<T>(items: AsyncIterable<T>): Promise<T[]> {
  const found: T[] = [];
  for await (const item of items) found.push(item);
  return found;
}

const orphansOf = async ({ fs }: Dfs) => (await all(fs.orphans.list())).map(({ oid }) => oid);
const sizeOf = ({ fs }: Dfs, oid: ObjectId) => fs.openFileArray({ oid, chunkSize: 0 }, 'ro').getSize();
const sessionKeys = async ({ fs }: Dfs) =>
  (await all(fs.shared.dkeys())).map((dkey) => Buffer.from(dkey).toString()).filter((name) => /^[sl]:/.test(name));
const expectNoLeak = async (label: string) => expect(await site.done(`filesystem check tank ${label}`)).toContain('in namespace = 0');
const expectUpload = (label: string) =>
  withFiles(label, async (dfs) => {
    expect(await orphansOf(dfs)).toEqual([]);
    expect(Buffer.concat([HALF, HALF]).equals(await dfs.readFile('/upload'))).toBe(true);
  });

/** Removes a file as if it were open. */
async function orphan(dfs: Dfs, path: string): Promise<ObjectId> {
  const { oid } = await dfs.lookup(path);
  dfs.fs.orphans.hold(oid);
  await dfs.remove(path);
  return oid;
}

/** Rewrites an archive with the first record and the empty arrays of version 2. */
async function downgrade(name: string): Promise<void> {
  const parts: Uint8Array[] = [];
  const sink = archiveWriter(async (bytes) => void parts.push(bytes));
  async function* input() {
    yield readFileSync(site.path(name));
  }
  await readArchive(input(), (record) => {
    if (record.kind === 'container') return sink({ ...record, chain: { since: record.chain?.since, isKept: true } });
    return sink(record.kind === 'extents' && record.data.length === 0 ? { ...record, kind: 'single' } : record);
  });
  writeFileSync(site.path(`${name}.old`), Buffer.concat(parts));
}

describe('on three ranks', () => {
  beforeAll(async () => void (site = await Site.of(await TempSystem.start({ engines: 3, targets: 1 }))));
  afterAll(() => site.close());

  describe('an upload that is in progress at a snapshot', () => {
    beforeAll(async () => {
      await dfsContCreate(site.pool, { label: 'bucket' });
      await withFiles('bucket', async (dfs) => {
        async function* data() {
          yield HALF;
          yield HALF.subarray(0, 1);
          await until(async () => (await sizeOf(dfs, (await orphansOf(dfs))[0]!)) > 0n);
          await dfs.container.createSnapshot({ name: 'one' });
          yield HALF.subarray(1);
        }
        await withKeys(dfs.container, (keys) => keys.put('upload', ROOT, { size: undefined, data: data(), annotation }));
        await dfs.container.createSnapshot({ name: 'two' });
      });
      await site.done('container backup tank bucket --snap one -f @full');
      await site.done('container backup tank bucket --since one --snap two -f @step');
      // Never regenerate the samples: they are these two archives as 0.6.0 wrote them.
      for (const name of ['version2_orphan', 'version2_orphan_increment']) {
        const sample = new URL(`../../../../packages/archive/test/frozen/${name}.daosarc.gz`, import.meta.url);
        writeFileSync(site.path(name), gunzipSync(readFileSync(sample)));
      }
    });

    it('is neither backed up nor cloned, nor is its session', async () => {
      expect(statSync(site.path('full')).size).toBeLessThan(HALF.length / 100);
      await site.done('container clone --src daos://tank/bucket --dst daos://tank/cloned --snap one');
      expect(await withFiles('cloned', async (dfs) => [await orphansOf(dfs), await sessionKeys(dfs)])).toEqual([[], []]);
      await expectNoLeak('cloned');
    });

    it.each([
      ['full', 'step'],
      ['version2_orphan', 'version2_orphan_increment'],
    ])('arrives whole after %s, although readers of the standby lock, and free orphans', async (full, step) => {
      await site.done(`container restore tank ${full} --take-ownership -f @${full}`);
      await withFiles(full, async (dfs) => {
        expect(await sessionKeys(dfs)).toEqual([]);
        await dfs.fs.orphans.reap();
        expect(await orphansOf(dfs)).toEqual([]);
        const locks = dfs.fileLocks();
        await locks.tryLock(dfs.root.oid, LOCK);
        await locks.close();
      });
      await site.done(`container restore tank ${full} -f @${step}`);
      await expectUpload(full);
      await expectNoLeak(full);
    });

    it('is not freed by the record that a standby has from an archive of version 2', async () => {
      await site.done('container restore tank inherited --take-ownership -f @version2_orphan');
      await site.done('container restore tank ahead --take-ownership -f @version2_orphan');
      await site.done('container restore tank ahead -f @version2_orphan_increment');
      const [one, two] = await site.snapshots('ahead');
      await site.done(`container backup tank ahead --since ${one} --snap ${two} -f @relayed`);
      await site.done('container restore tank inherited -f @relayed');
      await expectUpload('inherited');
    });

    it('is not completed by an increment of version 2, which would lack its beginning', async () => {
      await downgrade('step');
      await site.done('container restore tank mixed -f @full');
      expect(await site.refused('container restore tank mixed -f @step.old')).toContain('write it with this release');
      expect(await site.refused('container list-backup -f @full -f @step.old')).toContain('write it with this release');
    });

    it('is freed by a rollback to that snapshot, and returns when that is undone', async () => {
      await site.done('container rollback tank bucket --snap one');
      await expectNoLeak('bucket');
      await site.done('container rollback tank bucket --snap two');
      await expectUpload('bucket');
    });
  });

  it('a standby may sweep a multipart upload that has ended, but not abort one that continues', async () => {
    await dfsContCreate(site.pool, { label: 'parts' });
    async function* data() {
      yield HALF;
    }
    await withFiles('parts', ({ container, fs }) =>
      withKeys(container, async (keys) => {
        const [ended, open] = [await keys.createUpload('ended', ROOT, ''), await keys.createUpload('upload', ROOT, '')];
        for (const upload of [ended, open]) await keys.putPart(upload, { number: 1, size: HALF.length, data: data(), note: () => '' });
        const value = JSON.stringify({ ...ended, version: 1, isEnded: true });
        await fs.shared.update(undefined, 'uploads', [{ akey: ended.id, type: 'single', value }]);
        await container.createSnapshot({ name: 'one' });
        await keys.putPart(open, { number: 2, size: HALF.length, data: data(), note: () => '' });
        await keys.completeUpload(open, ROOT, { select: async (parts) => parts, annotation });
      }),
    );
    await site.done('container backup tank parts --snap one -f @parts');
    await site.done('container backup tank parts --since one -f @parts.step');
    for (const label of ['swept', 'aborted']) await site.done(`container restore tank ${label} -f @parts`);
    await site.using('swept', (container) => withKeys(container, (keys) => keys.sweep()));
    await site.done('container restore tank swept -f @parts.step');
    await expectUpload('swept');
    await site.using('aborted', (container) => withKeys(container, async (keys) => keys.abortUpload((await keys.listUploads(ROOT))[0]!)));
    expect(await site.refused('container restore tank aborted -f @parts.step')).toContain('was modified');
  });

  describe('a rollback', () => {
    it('leaves sessions, locks and orphans as they are, except the orphans that it brings back', async () => {
      await dfsContCreate(site.pool, { label: 'busy' });
      await using container = await site.pool.contOpen('busy', { mode: 'rw' });
      const dfs = await dfsMount(container);
      const [past, held] = [dfs.fileLocks(), dfs.fileLocks()];
      await dfs.writeFile('/back', 'back');
      await past.tryLock(dfs.root.oid, LOCK);
      await container.createSnapshot({ name: 'one' });
      await past.close();
      await dfs.writeFile('/scratch', 'scratch');
      const [back, scratch] = [await orphan(dfs, '/back'), await orphan(dfs, '/scratch')];
      await held.tryLock(back, LOCK);
      const keys = await sessionKeys(dfs);
      await site.done('container rollback tank busy --snap one --force');
      await withFiles('busy', async (now) => {
        expect([await sessionKeys(now), await orphansOf(now), await sizeOf(now, scratch)]).toEqual([keys, [scratch], 7n]);
        expect(await now.readFile('/back', 'utf8')).toBe('back');
      }).finally(() => Promise.allSettled([held.close(), dfs.umount()]));
    });

    it('frees the parts of a later multipart upload that has ended, since it removes the record of that', async () => {
      await dfsContCreate(site.pool, { label: 'ended' });
      async function* data() {
        yield HALF;
      }
      await withFiles('ended', ({ container, fs }) =>
        withKeys(container, async (keys) => {
          await container.createSnapshot({ name: 'one' });
          const upload = await keys.createUpload('upload', ROOT, '');
          await keys.putPart(upload, { number: 1, size: HALF.length, data: data(), note: () => '' });
          const value = JSON.stringify({ ...upload, version: 1, isEnded: true });
          await fs.shared.update(undefined, 'uploads', [{ akey: upload.id, type: 'single', value }]);
        }),
      );
      await site.done('container rollback tank ended --snap one --force');
      await expectNoLeak('ended');
    });

    it('frees such a part also if it was still arriving at the snapshot', async () => {
      await dfsContCreate(site.pool, { label: 'arriving' });
      await withFiles('arriving', ({ container, fs }) =>
        withKeys(container, async (keys) => {
          async function* data(meanwhile?: () => Promise<unknown>) {
            yield HALF;
            await meanwhile?.();
            yield HALF;
          }
          const upload = await keys.createUpload('upload', ROOT, '');
          const part = { number: 1, size: 2 * HALF.length, note: () => '' };
          await keys.putPart(upload, { ...part, data: data() });
          // A part that replaces another gets a file of its own, which is an orphan until the part is recorded.
          await keys.putPart(upload, { ...part, data: data(() => container.createSnapshot({ name: 'one' })) });
          const value = JSON.stringify({ ...upload, version: 1, isEnded: true });
          await fs.shared.update(undefined, 'uploads', [{ akey: upload.id, type: 'single', value }]);
        }),
      );
      await site.done('container rollback tank arriving --snap one --force');
      await expectNoLeak('arriving');
    });

    it('brings an empty key back with its annotation', async () => {
      await site.using('home', (container) =>
        withKeys(container, async (keys) => {
          await keys.put('empty', ROOT, { size: 0, data: Buffer.alloc(0), annotation });
          await container.createSnapshot({ name: 'one' });
          await keys.remove('empty', ROOT);
        }),
      );
      await site.done('container rollback tank home --snap one');
      const opened = await site.using('home', (container) => withKeys(container, (keys) => keys.open('empty', ROOT)));
      expect(opened?.info).toMatchObject({ annotation: annotation(), isAnnotationStale: false });
    });
  });

  it.each(['S1', 'EC_2P1G1'])('akeys of class %s that are empty in a full backup take their values from an increment', async (name) => {
    await site.pool.contCreate({ label: name, props: { rd_fac: '0', rd_lvl: 'rank' } });
    await site.using(name, async (container) => {
      const object = container.objOpen(container.generateOid({ hi: 0n, lo: 1n }, ObjectType.MULTI_HASHED, { class: name }));
      for (const [snapshot, value] of [
        ['first', Buffer.of(1)],
        ['empty', null],
        ['written', Buffer.of(2)],
      ] as const) {
        await object.update(undefined, 'd', [
          { akey: 'array', type: 'array', recxs: [{ idx: 0n, nr: 1n }], value },
          { akey: 'single', type: 'single', value: value ?? '' },
        ]);
        await container.createSnapshot({ name: snapshot });
      }
    });
    await site.done(`container backup tank ${name} --snap empty -f @${name}`);
    await site.done(`container backup tank ${name} --since empty --snap written -f @${name}.step`);
    for (const file of [name, `${name}.step`]) await site.done(`container restore tank ${name}.copy -f @${file}`);
    expect(await site.dump(`${name}.copy`)).toEqual(await site.dump(name));

    await downgrade(name);
    await site.done(`container restore tank ${name}.old -f @${name}.old`);
    expect(await site.refused(`container restore tank ${name}.old -f @${name}.step`)).toContain('--skip-empty');
    for (const file of [`${name}.old`, `${name}.step`]) await site.done(`container restore tank ${name}.again --skip-empty -f @${file}`);
    expect(await site.dump(`${name}.again`)).toEqual(await site.dump(name));
  });
});
