import { constants } from 'node:fs';

import { daosInit, type Container, type Daos, type Pool } from '@daos/client';
import { abortRewrite, beginRewrite, endRewrite } from '@daos/client/internal';
import { dfsContCreate, dfsMount, type Dfs } from '@daos/dfs';
import { Keyspace } from '@daos/dfs/keyspace';
import { ROOT_ID, vfsMount, type Durability, type Entry } from '@daos/dfs/vfs';
import { systemClock } from '@daos/gurt';
import { until } from '@daos/gurt/testing';
import { jest } from '@jest/globals';

import { TempSystem } from '../../src/index.js';
import { Site } from './site.js';

const BUFFERED = { appends: false, isSync: false, isInPages: false };
const TIMES = { attributesMs: 1000, nameMs: 1000, directoryNameMs: 1000, absentMs: 1000, keepsData: true, trustsNames: false };
const nothing = () => Promise.resolve();
const KERNEL = { expireName: nothing, invalidateAttributes: nothing, invalidatePages: nothing, prune: nothing };
const BAD = Buffer.from('BAD');

let site: Site, daos: Daos, reconnecting: Pool, container: Container, dfs: Dfs, label: string;
let count = 0;

const rollBack = () => site.done(`container rollback tank ${label} --snap good --force`);
const stored = (name: string) => site.done(`filesystem cat daos://tank/${label}/${name}`);
const outcome = async (call: () => unknown) => {
  try {
    await call();
    return 'done';
  } catch (error) {
    return (error as { der?: string }).der ?? (error as { code: string }).code;
  }
};

function mount(durability: Durability, usesLeases = true, trustsOwnSizes = false) {
  const losses: string[] = [];
  const onLoss = ({ call, path }: { call: string; path: string }) => void losses.push(`${call} ${path}`);
  const mounted = vfsMount(dfs, { kernel: { ...KERNEL, trustsOwnSizes }, durability, usesLeases, times: TIMES, onLoss });
  const { vfs } = mounted;
  const open = async (name: string) => {
    const { node } = (await vfs.lookup(ROOT_ID, Buffer.from(name))) as Entry;
    return { node, ...(await vfs.open(node, { writes: true, fillsPages: false, isSync: false })) };
  };
  return { vfs, losses, open, [Symbol.asyncDispose]: async () => void (await mounted.close()) };
}

/** No timer commits these changes. */
async function buffering<T>(change: () => T | Promise<T>): Promise<T> {
  const timers = jest.spyOn(systemClock, 'setTimer').mockReturnValue({ cancel: () => undefined });
  try {
    return await change();
  } finally {
    timers.mockRestore();
  }
}

beforeAll(async () => {
  site = await Site.of(await TempSystem.shared());
  daos = await daosInit({ agentDir: site.temp.system.agentDir });
  reconnecting = await daos.poolConnect('tank', { reconnect: true });
});
beforeEach(async () => {
  label = `c${++count}`;
  await dfsContCreate(site.pool, { label });
  container = await reconnecting.contOpen(label, { mode: 'rw' });
  dfs = await dfsMount(container, { posix: true });
  for (const path of ['/a', '/b']) await dfs.writeFile(path, 'good');
  await container.createSnapshot({ name: 'good' });
});
afterEach(() => dfs.umount().finally(() => container.close()));
afterAll(() => daos.close().finally(() => site.close()));

describe('after a rollback or an increment', () => {
  it('a handle that stays open reads the result and modifies nothing', async () => {
    await using kept = await site.pool.contOpen(label, { mode: 'rw' });
    const kv = await kept.kv('table');
    await site.using(label, async (owner) => {
      await beginRewrite(owner, 'before', 'keep');
      await owner.kvOpen(kv.oid).put('key', 'new');
      await endRewrite(owner);
      await owner.kvOpen(kv.oid).put('other', 'of the owner');
    });
    expect(await outcome(() => kv.put('key', 'old'))).toBe('NO_HDL');
    expect(String(await kv.get('key'))).toBe('new');
  });

  it('a handle that reconnects is told once, resends nothing and leaves no handle behind', async () => {
    const [kv, tx, listener] = [await container.kv('table'), await container.txOpen(), jest.fn()];
    container.generation?.onChange(listener);
    await kv.put('planned', 'old', { tx });
    await rollBack();
    expect([await outcome(() => kv.put('sent', 'old')), await outcome(() => tx.commit())]).toEqual(['STALE', 'STALE']);
    await kv.put('key', 'new');
    expect([await kv.get('planned'), await kv.get('sent')]).toEqual([undefined, undefined]);
    expect(listener.mock.calls).toEqual([[{ isSystemRestored: false }]]);
    expect((await container.counters()).handleCount).toBe(1);
  });

  it.each(['append', 'truncate'])('a file of a Dfs that was open refuses to %s', async (call) => {
    const file = await dfs.open('/a', { access: 'rw' });
    await rollBack();
    expect(await outcome(() => (call === 'append' ? file.append(BAD) : file.truncate(1)))).toBe('ESTALE');
    expect(await stored('a')).toBe('good');
  });

  it('an inode whose size the kernel keeps stays refused after a lookup, whose reply may not have arrived', async () => {
    await using mounted = mount('close', true, true);
    const { vfs, open } = mounted;
    const reading = { writes: false, fillsPages: false, isSync: false };
    const old = await open('a');
    await rollBack();
    const renewed = await open('a');
    const outcomes = async ({ node, file }: typeof old) => [
      await outcome(async () => vfs.release((await vfs.open(node, reading)).file)),
      await outcome(() => vfs.getAttributes(node)),
      await outcome(() => vfs.setAttributes(node, { mode: 0o600 })),
      await outcome(() => vfs.read(file, Buffer.alloc(4), 0n)),
    ];
    expect([await outcomes(old), await outcomes(renewed)]).toEqual([Array(4).fill('ESTALE'), Array(4).fill('done')]);
    for (const { file } of [old, renewed]) await vfs.release(file);
  });

  it('a recall does not wait for a new inode that the kernel has forgotten, while it keeps the old one', async () => {
    const invalidateAttributes = jest.fn((_: number) => Promise.resolve(false));
    const kernel = { ...KERNEL, trustsOwnSizes: true, invalidateAttributes };
    const times = { ...TIMES, attributesMs: 600_000, trustsNames: true };
    const mounted = vfsMount(dfs, { kernel, durability: 'close', usesLeases: true, times });
    const lookUp = async () => (await mounted.vfs.lookup(ROOT_ID, Buffer.from('a'))) as Entry;
    try {
      const { node: old } = await lookUp();
      invalidateAttributes.mockImplementation((id) => Promise.resolve(id === ROOT_ID || id === old));
      await rollBack();
      const invalidations = () => invalidateAttributes.mock.calls.filter(([id]) => id !== ROOT_ID && id !== old).length;
      // The first lookups may get no lease.
      await until(async () => {
        mounted.vfs.forget((await lookUp()).node, 1);
        await site.using(label, async (owner) => {
          const other = await dfsMount(owner, { posix: true });
          await other.chmod('/a', 0o600).finally(() => other.umount());
        });
        return invalidations() > 0;
      });
      // one for each lease that covers it: the directory's and its own
      expect(invalidations()).toBeLessThanOrEqual(2);
    } finally {
      await mounted.close();
    }
  });

  it('a part of an upload fails, because its first bytes are gone', async () => {
    const keyspace = await Keyspace.mount(container);
    const upload = await keyspace.createUpload('key', { uid: 0, gid: 0, gids: [0] }, '');
    await container.createSnapshot({ name: 'begun' });
    async function* data() {
      yield BAD;
      await site.done(`container rollback tank ${label} --snap begun --force`);
      await container.counters();
      yield BAD;
    }
    expect(await outcome(() => keyspace.putPart(upload, { number: 1, size: 6, data: data(), note: () => '' }))).toBe('STALE');
    expect(await keyspace.listParts(upload)).toEqual([]);
    await keyspace.close();
  });

  it.each(['close', 'async'] as const)(
    'a mount in mode %s reports its buffered write, and takes no more through that file',
    async (mode) => {
      await using mounted = mount(mode);
      const { vfs, losses, open } = mounted;
      const { node, file } = await open('a');
      await buffering(() => vfs.write(file, BAD, 0n, BUFFERED));
      await rollBack();
      expect([await outcome(() => vfs.fsync(file)), losses]).toEqual(['EIO', ['write /a']]);
      expect(await outcome(() => vfs.write(file, BAD, 0n, BUFFERED))).toBe('ESTALE');
      expect(await outcome(() => vfs.write(file, BAD, 0n, { ...BUFFERED, isWriteBack: true }))).toBe('ESTALE');
      expect(await outcome(() => vfs.setAttributes(node, { size: 0n }, file))).toBe('ESTALE');
      await vfs.write((await open('a')).file, Buffer.from('!'), 4n, BUFFERED);
      expect(await stored('a')).toBe('good!');
    },
  );

  it.each([
    ['close', 'nothing'],
    ['async', 'nothing'],
    ['async', 'the creation'],
    ['async', 'everything'],
  ] as const)('a mount in mode %s does not show a new open file as empty, of which it had stored %s', async (mode, part) => {
    await using mounted = mount(mode);
    const { vfs } = mounted;
    const creation = { mode: constants.S_IFREG | 0o644, umask: 0, uid: 0, gid: 0 };
    const create = async () => vfs.createFile(ROOT_ID, Buffer.from('new'), creation, { writes: true, fillsPages: false, isSync: false });
    const { file } = await buffering(create);
    if (part === 'the creation') await vfs.fsync(file);
    await buffering(() => vfs.write(file, BAD, 0n, BUFFERED));
    if (part === 'everything') await vfs.fsync(file);
    const into = Buffer.alloc(10);
    const calls = [
      async () => into.subarray(0, await vfs.read(file, into, 0n)),
      async () => (await vfs.getAttributes(file.node.id)).stat.size,
      () => vfs.seek(file, 'data', 0n),
    ];
    // Without this reader, the rollback closes the last handle, and a target that closes the container in time serves no earlier epoch.
    await site.using(
      label,
      async () => {
        await rollBack();
        if (part === 'everything') {
          expect(await Promise.all(calls.map((call) => call()))).toEqual([BAD, 3n, 0n]);
          // punches the file again, which was empty just before that
          await rollBack();
        }
        for (const call of calls) expect(await outcome(call)).toBe('ESTALE');
      },
      'ro',
    );
    expect(await outcome(() => vfs.fsync(file))).toBe(part === 'everything' ? 'done' : 'EIO');
    await vfs.release(file);
  });

  it('a mount drops its buffered removals, and reports that for the directory', async () => {
    await using mounted = mount('async');
    const { vfs, losses, open } = mounted;
    await buffering(() => vfs.remove(ROOT_ID, Buffer.from('b'), false));
    await rollBack();
    expect([await outcome(() => vfs.syncDirectory(ROOT_ID)), losses]).toEqual(['EIO', ['unlink /b']]);
    expect([await stored('b'), await outcome(() => open('b'))]).toEqual(['good', 'done']);
  });

  it('a mount frees only the unlinked open files that have not come back', async () => {
    await dfs.writeFile('/new', 'data');
    await using mounted = mount('close');
    const { vfs, open } = mounted;
    const files = [await open('a'), await open('new')];
    for (const name of ['a', 'new']) await vfs.remove(ROOT_ID, Buffer.from(name), false);
    await rollBack();
    expect(await Promise.all(files.map(async ({ node }) => (await vfs.getAttributes(node)).isRemoved))).toEqual([false, true]);
    for (const { file } of files) await vfs.release(file);
    expect([await stored('a'), (await dfs.fs.orphans.list().next()).done]).toEqual(['good', true]);
  });

  it.each([
    ['a mount', true],
    ['readOn', true],
    ['readRest', true],
    ['readOn', false],
    ['readRest', false],
  ])('%s does not take a removed file for empty that returns during the read (reconnect: %s)', async (reader, reconnects) => {
    await using kept = await site.pool.contOpen(label, { mode: 'ro' });
    await using plain = await dfsMount(kept);
    // Under a lease it would know the size, and not ask for the data.
    await using mounted = mount('close', false);
    const [{ file: held }, file, into] = [await mounted.open('a'), await (reconnects ? dfs : plain).open('/a'), Buffer.alloc(10)];
    await site.using(label, async (other) => {
      await using own = await dfsMount(other);
      await own.remove('/a');
    });
    const arrays = Object.getPrototypeOf(dfs.fs.openFileArray(file.inode, 'ro'));
    const method = reader === 'readRest' ? 'getSize' : 'read';
    const original = arrays[method];
    const spy = jest.spyOn(arrays, method).mockImplementation(async function (this: unknown, ...args) {
      spy.mockRestore();
      const result = await original.apply(this, args);
      await rollBack();
      await dfs.stat('/b');
      return result;
    });
    if (reader === 'readRest') expect(String(await file.readRest(0))).toBe('good');
    else {
      const length = await (reader === 'readOn' ? file.readOn(into, 0) : mounted.vfs.read(held, into, 0n));
      expect(into.toString('utf8', 0, length)).toBe('good');
    }
    await mounted.vfs.release(held);
  });
});

it('the last close frees no file whose orphan record is gone', async () => {
  await using mounted = mount('close');
  const { vfs, open } = mounted;
  const [{ file }, { array, oid }] = [await open('a'), await dfs.open('/a')];
  await vfs.remove(ROOT_ID, Buffer.from('a'), false);
  await dfs.fs.orphans.dropRecords(oid);
  await vfs.release(file);
  expect(await array.getSize()).toBe(4n);
});

// While a rollback runs, the last modification of a file with many chunks is only estimated.
it.each([
  ['completed', 1],
  ['aborted', 1],
  ['completed', 9000],
  ['aborted', 9000],
] as const)('a buffered write to a file that a rollback restores waits until that is %s, with %i chunks', async (end, chunks) => {
  await dfs.remove('/a');
  await dfs.writeFile('/a', 'good'.repeat(chunks), { class: 'S1', chunkSize: 4 });
  await using mounted = mount('close');
  const { vfs, open } = mounted;
  const { file } = await open('a');
  await buffering(() => vfs.write(file, Buffer.from('f'), 0n, BUFFERED));
  let synced: Promise<string> | undefined;
  await site.using(label, async (owner) => {
    const { stable } = await beginRewrite(owner, 'before', 'evict');
    const restoring = await dfsMount(owner);
    await restoring.writeFile('/a', 'restored');
    await restoring.umount();
    const commits = jest.spyOn(container, 'txOpen');
    let isOver = false;
    synced = Promise.resolve(vfs.fsync(file))
      .then(() => 'stored', String)
      .finally(() => (isOver = true));
    await until(() => isOver || commits.mock.calls.length >= 4);
    commits.mockRestore();
    await (end === 'aborted' ? abortRewrite(owner, stable) : endRewrite(owner));
  });
  const wanted = end === 'aborted' ? ['stored', `food${'good'.repeat(chunks - 1)}`] : [expect.stringContaining('rolled back'), 'restored'];
  expect([await synced, await stored('a')]).toEqual(wanted);
});

it('an aborted rollback costs neither handles, buffered writes, dirty pages nor the space of closed files', async () => {
  await dfs.writeFile('/new', 'data');
  await using plain = await site.pool.contOpen(label, { mode: 'rw' });
  await using mounted = mount('close');
  const { vfs, losses, open } = mounted;
  const [a, b, removed] = [await open('a'), await open('b'), await open('new')];
  await vfs.remove(ROOT_ID, Buffer.from('new'), false);
  await buffering(() => vfs.write(a.file, Buffer.from('f'), 0n, BUFFERED));
  await site.using(label, async (owner) => {
    const { stable } = await beginRewrite(owner, 'before', 'evict');
    const writingBack = vfs.write(b.file, Buffer.from('w'), 0n, { ...BUFFERED, isWriteBack: true });
    await vfs.release(removed.file);
    await abortRewrite(owner, stable);
    await writingBack;
  });
  for (const { file } of [a, b]) await vfs.fsync(file);
  await plain.kv('table');
  expect([await stored('a'), await stored('b'), losses]).toEqual(['food', 'wood', []]);
  await until(async () => (await dfs.fs.orphans.list().next()).done === true, 100);
});
