// The cache of keys that are read repeatedly.
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';

import { CacheBudget, Keyspace, type OpenKey } from '@daos/dfs/keyspace';
import { until } from '@daos/gurt/testing';

import { WORKSPACE } from '../../src/commands.js';
import { TestGateway } from '../../src/s3.js';
import { Bucket, DATA, MIB, dfs, gateway, local, md5, outcome, pool, read, s3, temp, useGateways } from './fixture.js';
import { requestsOf } from './requests.js';
import { enable } from './versions.js';

const ROOT = { uid: 0, gid: 0, gids: [0] };
const OTHER = { uid: 52_009, gid: 52_009, gids: [52_009] };
/** u::rwx, u:52009:---, g::r-x, m::r-x, o::r-x */
const DENYING_ACL = Buffer.from('0200000001000700ffffffff0200000029cb000004000500ffffffff10000500ffffffff20000500ffffffff', 'hex');
const PAGE = { prefix: '', delimiter: '', after: '', limit: 1000 };

let cached: Keyspace, plain: Keyspace;

const mount = async (cache?: CacheBudget) => Keyspace.mount(await pool.contOpen(Bucket, { mode: 'rw' }), { cache });
const put = (keyspace: Keyspace, key: string, data: string | Buffer) =>
  keyspace.put(key, ROOT, { size: data.length, data: Buffer.from(data), annotation: () => Buffer.from(md5(data)) });

async function stateOf(opening: Promise<OpenKey | undefined>, hasData = true) {
  const opened = await opening;
  if (!opened) return undefined;
  const { size, epoch, mtimeNs, ctimeNs, uid, annotation, isAnnotationStale, version, file } = opened.info;
  const blocks = [];
  if (hasData) for await (const block of opened.read(0, size)) blocks.push(Buffer.from(block));
  await opened.close();
  const digest = md5(Buffer.concat(blocks));
  return {
    size,
    epoch,
    mtimeNs,
    ctimeNs,
    uid,
    mode: file.inode.mode,
    note: String(annotation),
    isAnnotationStale,
    id: version?.id,
    digest,
  };
}

/** All that a user can see of `d/k`. */
function sight(keyspace: Keyspace, user = OTHER) {
  const listed = async (prefix: string) =>
    (await keyspace.list(user, { ...PAGE, prefix })).keys.map(
      ({ key, size, epoch, annotation }) => `${key} ${size} ${epoch} ${String(annotation)}`,
    );
  const calls = [
    stateOf(keyspace.open('d/k', user, { isWhole: true })),
    stateOf(keyspace.open('d/k', user, { isInfoOnly: true }), false),
    listed(''),
    listed('d/'),
  ];
  return Promise.all(calls.map((call) => call.catch(({ code }: { code: string }) => code)));
}

/** Repeats reads until they send no request. */
const warm = (reads: () => Promise<unknown>) => until(async () => (await requestsOf(reads)).length === 0, 20);

describe('the cache of keys', () => {
  useGateways();
  beforeEach(async () => {
    [cached, plain] = await Promise.all([mount(new CacheBudget(8 * MIB)), mount()]);
  });
  afterEach(() => Promise.all([cached.close(), plain.close()]));

  const daos = async (line: string) => expect(await temp.daos(line.split(' '))).toMatchObject({ code: 0 });
  const changes: [string, () => Promise<unknown>][] = [
    ['a put of its own', () => put(cached, 'd/k', 'new')],
    ['a put of another gateway', () => s3.putObject({ Bucket, Key: 'd/k', Body: 'new' })],
    ['a new key beside it', () => put(cached, 'd/l', 'new')],
    ['a removal of its own', () => cached.remove('d/k', ROOT)],
    ['an annotation', () => cached.annotate('d/k', ROOT, { setsTime: false }, () => Buffer.from('note'))],
    ['a write in place', () => dfs.open('/d/k', { access: 'rw' }).then((file) => file.write(Buffer.from('N'), 0))],
    ['a write far behind the end', () => dfs.open('/d/k', { access: 'rw' }).then((file) => file.write(Buffer.from('N'), 9 * MIB))],
    ['a truncation', () => dfs.truncate('/d/k', 1n)],
    ['a rename', () => dfs.rename('/d/k', '/d/moved')],
    ['a rename of its directory', () => dfs.rename('/d', '/e')],
    ['a hard link', () => dfs.link('/d/k', '/d/link').then(() => dfs.chmod('/d/link', 0o600))],
    ['its mode', () => dfs.chmod('/d/k', 0o600)],
    ['its owner', () => dfs.setAttributes('/d/k', { uid: 52_001 })],
    ['its ACL', () => dfs.setxattr('/d/k', 'system.posix_acl_access', DENYING_ACL)],
    ['the ACL of its directory', () => dfs.setxattr('/d', 'system.posix_acl_access', DENYING_ACL)],
    ['the mode of its directory', () => dfs.chmod('/d', 0o711)],
    ['the mode of the root', () => dfs.chmod('/', 0o700)],
    ['versioning', () => plain.setVersioning('enabled')],
  ];

  it.each(changes)('needs no request for repeated reads, and shows %s at once', async (_, change) => {
    await put(plain, 'd/k', 'old');
    const before = await sight(plain);
    await warm(() => sight(cached));
    expect(await sight(cached)).toEqual(before);
    await change();
    const seen = await sight(cached);
    expect(seen).not.toEqual(before);
    expect(seen).toEqual(await sight(plain));
  });

  it('shows a rollback that only closes a directory', async () => {
    await put(plain, 'd/k', 'old');
    await dfs.chmod('/d', 0o700);
    await dfs.container.createSnapshot({ name: 'closed' });
    await dfs.chmod('/d', 0o755);
    await warm(() => sight(cached));
    await daos(`container rollback tank ${Bucket} --snap closed --force`);
    await warm(() => sight(cached, ROOT));
    expect(await sight(cached)).toEqual(['EACCES', 'EACCES', [], 'EACCES']);
  });

  it('returns the IDs of versions, empty files, and contents of up to 256 KiB', async () => {
    await enable();
    for (const size of [0, 70_000, 256 * 1024]) {
      const id = await put(plain, 'd/k', DATA.subarray(0, size));
      await warm(() => sight(cached));
      expect((await sight(cached))[0]).toMatchObject({ id, size, digest: md5(DATA.subarray(0, size)) });
    }
    await put(plain, 'd/k', DATA.subarray(0, 3 * MIB));
    await warm(() => cached.open('d/k', ROOT, { isInfoOnly: true }));
    expect(await sight(cached)).toEqual(await sight(plain));
  });

  it('asks an engine for all that the manual excludes from it', async () => {
    for (const key of ['null', 'linked']) await put(plain, key, 'old');
    await enable();
    const versionId = await put(plain, 'd/k', 'old');
    await put(plain, 'large', DATA.subarray(0, 256 * 1024 + 1));
    await put(plain, 'linked', 'new');
    await dfs.link('/linked', '/link');
    const snapshot = await dfs.container.createSnapshot();
    const past = await Keyspace.mount(await pool.contOpen(Bucket, { mode: 'ro' }), { snapshot, cache: new CacheBudget(MIB) });
    const reads = {
      control: () => stateOf(cached.open('d/k', ROOT, { isWhole: true })),
      missing: () => stateOf(cached.open('d/none', ROOT, { isWhole: true })),
      byId: () => stateOf(cached.open('d/k', ROOT, { isWhole: true, versionId })),
      nullVersion: () => stateOf(cached.open('null', ROOT, { isWhole: true })),
      hardLink: () => stateOf(cached.open('link', ROOT, { isWhole: true })),
      snapshot: () => stateOf(past.open('d/k', ROOT, { isWhole: true })),
      large: () => stateOf(cached.open('large', ROOT, { isWhole: true })),
      prefixes: () => cached.list(ROOT, { ...PAGE, prefix: 'd', delimiter: '/' }),
    };
    for (let pass = 0; pass < 4; pass++) for (const one of Object.values(reads)) await one();
    await warm(reads.control);
    const free = [];
    for (const [name, one] of Object.entries(reads)) if ((await requestsOf(one)).length === 0) free.push(name);
    expect(free).toEqual(['control']);
    await past.close();
  });

  it('takes no lease for keys that are read once, or that would not fit', async () => {
    const keys = Array.from({ length: 60 }, (_, i) => `k${i}`);
    for (const key of keys) await put(plain, key, DATA.subarray(0, 30_000));
    const small = await mount(new CacheBudget(MIB));
    await warm(() => small.open('k0', ROOT, { isInfoOnly: true }));
    const pass = async () => {
      for (const key of keys.slice(1)) await small.open(key, ROOT, { isWhole: true });
    };
    for (let passes = 0; passes < 3; passes++) expect(await requestsOf(pass)).not.toContain('OBJ_ACQUIRE');
    expect(await requestsOf(() => small.open('k0', ROOT, { isInfoOnly: true }))).toEqual([]);
    await small.close();
  });

  it.each<[string, (keyspace: Keyspace, key: string) => Promise<unknown>]>([
    ['a listing', (keyspace, prefix) => keyspace.list(ROOT, { ...PAGE, prefix })],
    ['a HEAD', (keyspace, key) => keyspace.open(key, ROOT, { isInfoOnly: true })],
  ])('loads no key that is downloaded once, after %s', async (_, find) => {
    const budget = new CacheBudget(MIB);
    const keyspace = await mount(budget);
    const get = (key: string) => keyspace.open(key, ROOT, { isWhole: true });
    for (const key of ['a', 'b', 'c', 'hot']) await put(plain, key, key);
    await warm(() => find(keyspace, 'hot'));
    const { usedBytes } = budget;
    for (const key of ['a', 'b', 'c']) await find(keyspace, key).then(() => get(key));
    await warm(() => get('hot'));
    expect(budget.usedBytes - usedBytes).toBe('hot'.length);
    await keyspace.close();
  });

  it('serves nothing of a container that was destroyed', async () => {
    for (let round = 0; round < 3; round++) {
      const label = `${Bucket}-${round}`;
      await s3.createBucket({ Bucket: label });
      const doomed = await Keyspace.mount(await pool.contOpen(label, { mode: 'rw' }), { cache: new CacheBudget(MIB) });
      await put(doomed, 'k', 'old');
      await warm(() => doomed.open('k', ROOT, { isWhole: true }));
      await pool.contDestroy(label, { force: true });
      expect(await stateOf(doomed.open('k', ROOT, { isWhole: true })).catch(() => 'failed')).toBe('failed');
      await doomed.close().catch(() => undefined);
    }
  });

  it('keeps no more than its budget, in all keyspaces together', async () => {
    const budget = new CacheBudget(MIB);
    const spaces = [await mount(budget), await mount(budget)];
    const keys = ['a', 'b', 'c', 'd'];
    for (const key of keys) await put(plain, key, DATA.subarray(0, 200_000));
    const costOf = (keyspace: Keyspace, key: string) => requestsOf(() => keyspace.open(key, ROOT, { isWhole: true }));
    // On a busy host a lease can run out meanwhile, which costs a hit.
    await until(async () => {
      for (const keyspace of spaces) for (const key of keys) await warm(() => keyspace.open(key, ROOT, { isWhole: true }));
      const hits = [];
      for (const keyspace of spaces.toReversed()) for (const key of keys) hits.push((await costOf(keyspace, key)).length === 0);
      expect(hits.slice(4, 7)).toEqual([false, false, false]);
      return hits.filter(Boolean).length === 5;
    });
    for (const keyspace of spaces) await keyspace.close();
  });

  it('lists a page of a large directory again without a request, beside writes to other keys', async () => {
    await Promise.all(
      Array.from({ length: 6 }, async (_, lane) => {
        for (let i = lane; i < 600; i += 6) await put(plain, `d/${String(i).padStart(3, '0')}`, 'x');
      }),
    );
    const list = () => cached.list(ROOT, { ...PAGE, prefix: 'd/', limit: 500 });
    await warm(list);
    await put(cached, 'd/zzz', 'new');
    expect(await requestsOf(list)).toEqual([]);
    await put(cached, 'd/007', 'longer');
    expect((await list()).keys.map(({ size }) => size)).toEqual(Array.from({ length: 500 }, (_, i) => (i === 7 ? 6 : 1)));
  });

  it('has the size that daos_s3 is given', async () => {
    const keys = Array.from({ length: 8 }, (_, i) => `k${i}`);
    for (const key of keys) await put(plain, key, DATA.subarray(0, 200_000));
    const sizes = ['0', '1MiB', '4MiB'];
    const gateways = await Promise.all(sizes.map((size) => TestGateway.start(temp, local.key, ['--cache-size', size])));
    const filesIn = async ({ metricsUrl }: TestGateway) =>
      Math.floor(Number(/^s3_cache_bytes (\d+)/m.exec(await (await fetch(metricsUrl)).text())?.[1]) / 200_000);
    try {
      await until(async () => {
        for (const one of gateways) for (const key of keys) for (let i = 0; i < 3; i++) await one.send(`GET /${Bucket}/${key}`);
        return (await filesIn(gateways[2]!)) === 8 && (await filesIn(gateways[1]!)) >= 5;
      });
      expect(await Promise.all(gateways.map(filesIn))).toEqual([0, 5, 8]);
    } finally {
      await Promise.all(gateways.map((one) => one.stop()));
    }
    for (const size of ['1000', '2GiB', 'much']) {
      const options = ['--pool=tank', '--listen=127.0.0.1:0', `--cache-size=${size}`];
      const { status, stderr } = spawnSync(process.execPath, [join(WORKSPACE, 'apps/s3/bin/daos_s3.mjs'), ...options], {
        encoding: 'utf8',
      });
      expect([status, stderr]).toEqual([1, expect.stringMatching(/--cache-size.*Expected 0, or a size from 1MiB to 1GiB/)]);
    }
  });

  it('reads the sizes of a first listing with its entries', async () => {
    for (let i = 0; i < 30; i++) await put(plain, `d/${i}`, 'x'.repeat(i + 1));
    const list = () => plain.list(ROOT, { ...PAGE, prefix: 'd/' });
    expect((await list()).keys.map(({ key, size }) => size - Number(key.slice(2)))).toEqual(Array(30).fill(1));
    const requests = await requestsOf(list);
    expect(requests).not.toContain('OBJ_ACQUIRE');
    expect(requests.filter((name) => name === 'OBJ_FETCH_LINKED').length).toBeLessThanOrEqual(2);
  });

  it('serves nothing stale after its gateway was paused, which does not stop other writers', async () => {
    const paused = await TestGateway.start(temp, local.key);
    const get = async () => String((await paused.send(`GET /${Bucket}/k`)).body);
    await outcome('PUT k', { body: 'old' });
    for (let i = 0; i < 10; i++) await get().then(() => setTimeout(50));
    paused.child.kill('SIGSTOP');
    try {
      await gateway.send(`PUT /${Bucket}/k`, { body: 'new' });
      const waiting = get();
      await setTimeout(100);
      paused.child.kill('SIGCONT');
      expect([await waiting, String(await read('k'))]).toEqual(['new', 'new']);
    } finally {
      paused.child.kill('SIGCONT');
      await paused.stop();
    }
  });
});
