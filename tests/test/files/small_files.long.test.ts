import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Readable } from 'node:stream';

import type { RpcCaller } from '@daos/cart';
import { daosInit, type Daos, type Pool } from '@daos/client';
import { dfsCheck, dfsMount, type Dfs } from '@daos/dfs';
import { Keyspace } from '@daos/dfs/keyspace';
import { DcLease } from '@daos/object/dc';
import { TxOpKind } from '@daos/object/rpc';

import { TempSystem } from '../../src/index.js';
import { dumpFiles } from '../container_dump.js';
import { runDaos } from './daos_in_process.js';

const FILES = 300;
const NAMES = Array.from({ length: FILES }, (_, i) => `d${i % 2}/f${i}`);
const FEW = NAMES.slice(0, 20);
const ROOT = { uid: 0, gid: 0, gids: [0] };

/** Runs reads as if no time passed: their uses of a directory are frequent enough for a lease, and one that was granted does not expire. */
async function withLastingLeases<T>(read: () => Promise<T>): Promise<T> {
  const { prototype } = DcLease;
  const { covers } = prototype;
  const granted = new Set<DcLease>();
  const asking: Promise<unknown>[] = [];
  prototype.covers = function (epoch) {
    if (granted.has(this)) return true;
    const isCovered = covers.call(this, epoch);
    asking.push(this.ask(this.newHolder()).then((grant) => grant && granted.add(this)));
    return isCovered;
  };
  try {
    return await read();
  } finally {
    prototype.covers = covers;
    await Promise.all(asking);
  }
}

describe('small files on four targets', () => {
  let temp: TempSystem;
  let client: Daos;
  let pool: Pool;
  let files: Dfs;
  const at = (...path: string[]): string => join(temp.work, ...path);
  const daos = async (line: string) => expect(await runDaos(temp, line.split(' '))).toMatchObject({ isSuccess: true });

  /** The object RPCs of this process, without those for leases, and the most targets that a commit has written to. */
  async function costOf(work: () => Promise<unknown>) {
    const { dc } = pool as unknown as { dc: { system: { cart: RpcCaller } } };
    const carts = Object.getPrototypeOf(dc.system.cart) as RpcCaller;
    const { call } = carts;
    const cost = { reads: 0, commits: 0, writers: 0 };
    carts.call = function (...args) {
      const [, { name }, input] = args;
      const { ops = [] } = input as { ops?: { kind: number; places: number[] }[] };
      const written = ops.filter(({ kind }) => kind !== TxOpKind.READ && kind !== TxOpKind.EXPECT);
      cost.writers = Math.max(cost.writers, new Set(written.flatMap(({ places }) => places.filter((_, i) => i % 2 === 0))).size);
      if (/^OBJ_(?!LEASE|SESSION)/.test(name)) cost[/CPD|UPDATE|PUNCH/.test(name) ? 'commits' : 'reads']++;
      return call.apply(this, args) as never;
    };
    await work().finally(() => Object.assign(carts, { call }));
    return cost;
  }

  /** The cheapest call has met no conflict, and has had the leases of its directories. */
  async function costOfEach(work: (name: string) => Promise<unknown>) {
    const costs: Awaited<ReturnType<typeof costOf>>[] = [];
    await withLastingLeases(async () => {
      for (const name of FEW) costs.push(await costOf(() => work(name)));
    });
    const [reads, commits] = [costs.map((cost) => cost.reads), costs.map((cost) => cost.commits)];
    return { reads: Math.min(...reads), commits: Math.min(...commits), writers: Math.max(...costs.map((cost) => cost.writers)) };
  }

  beforeAll(async () => {
    temp = await TempSystem.start({ targets: 4 });
    client = await daosInit({ agentDir: temp.system.agentDir });
    pool = await client.poolConnect('tank');
    files = await dfsMount(await pool.contOpen('home', { mode: 'rw' }), { posix: true });
  });
  afterAll(async () => {
    await client.close();
    await temp.remove();
  });

  it('take one commit on one target to create or remove, and one request to stat or read', async () => {
    for (const name of ['/d0', '/d1']) await files.mkdir(name);
    const read = { reads: 1, commits: 0, writers: 0 };
    expect(await costOfEach((name) => files.writeFile(`/${name}`, name))).toEqual({ reads: 0, commits: 1, writers: 1 });
    expect(await costOfEach(async (name) => expect((await files.stat(`/${name}`)).size).toBe(BigInt(name.length)))).toEqual(read);
    expect(await costOfEach(async (name) => expect(await files.readFile(`/${name}`, 'utf8')).toBe(name))).toEqual(read);
    expect(await costOfEach((name) => files.remove(`/${name}`))).toEqual({ reads: 1, commits: 1, writers: 1 });
  });

  it('take one request per target as a batch of paths, which notices a replaced directory', async () => {
    const paths = Array.from({ length: 24 }, (_, i) => `/set/d${i % 8}/f${i}`);
    for (const path of paths) await files.mkdir(dirname(path), { recursive: true }).then(() => files.writeFile(path, path));
    await using reader = await dfsMount(files.container);
    const read = async (all: string[]) => (await reader.files.readManySmall(all)).map((content) => content?.toString());
    for (const path of paths) await reader.stat(path);
    expect((await costOf(async () => expect(await read(paths)).toEqual(paths))).reads).toBeLessThanOrEqual(4);
    await files.rename('/set/d0', '/set/old');
    await files.symlink('d1/f1', '/set/symlink');
    await files.link('/set/d2/f2', '/set/link');
    const others = ['/set/d0/f0', '/set/symlink', '/set/link', '/set/none/f', '/set/d1/none', '/set/d1/f1/', '/set', '/', 'relative'];
    expect(await read([...others, '/set/old/f0'])).toEqual([...others.map(() => undefined), '/set/d0/f0']);
    await files.remove('/set', { force: true });
  });

  it('take one request as keys, and are removed together', async () => {
    const keyspace = await Keyspace.mount(files.container);
    const put = (key: string) => keyspace.put(key, ROOT, { size: 1, data: Readable.from([Buffer.of(1)]), annotation: () => Buffer.of() });
    for (const key of ['k/d0/first', 'k/d1/first', 'linked']) await put(key);
    await files.link('/linked', '/link');
    expect(await costOfEach((name) => put(`k/${name}`))).toMatchObject({ commits: 1, writers: 1 });
    const get = async (name: string) => expect((await keyspace.open(`k/${name}`, ROOT, { isWhole: true }))?.content).toEqual(Buffer.of(1));
    expect(await costOfEach(get)).toMatchObject({ reads: 1 });
    const keys = FEW.map((name) => `k/${name}`);
    const remove = async (all: string[], user = ROOT) => [...(await keyspace.removeFiles(new Map(all.map((key) => [key, user]))))].sort();
    expect(await remove(keys, { uid: 54321, gid: 54321, gids: [] })).toEqual([]);
    const cost = await costOf(async () => expect(await remove([...keys, 'linked', 'k', 'a//b'])).toEqual([...keys].sort()));
    expect(cost.commits).toBeLessThanOrEqual(2);
    expect(cost.reads).toBeLessThan(keys.length);
    await remove(['k/d0/first', 'k/d1/first']);
    await expect(files.stat('/k')).rejects.toMatchObject({ code: 'ENOENT' });
    await keyspace.close();
  });

  it('share requests and commits in copies, backups, restores and recursive removals', async () => {
    for (const name of ['d0', 'd1']) mkdirSync(at('tree', name), { recursive: true });
    for (const name of NAMES) writeFileSync(at('tree', name), name);
    writeFileSync(at('tree', 'large'), Buffer.alloc(3 << 20, 1));
    const expectBatched = async (line: string) => {
      const { reads, commits } = await costOf(() => daos(line));
      expect(reads).toBeLessThan(FILES / 2);
      expect(commits).toBeLessThan(FILES / 10);
    };
    await expectBatched(`fs copy -s ${at('tree')} -d daos://tank/home/tree`);
    await expectBatched(`fs copy --preserve -s daos://tank/home/tree -d ${at('back')}`);
    expect(NAMES.map((name) => readFileSync(at('back', name), 'utf8'))).toEqual(NAMES);
    const original = await Keyspace.mount(files.container);
    await original.put('key', ROOT, { size: 1, data: Readable.from([Buffer.of(1)]), annotation: () => Buffer.of(2) });
    await original.close();
    await expectBatched(`container backup tank home --file ${at('archive')}`);
    await expectBatched(`container restore tank restored --file ${at('archive')}`);
    expect(await dumpFiles(await pool.contOpen('restored'))).toEqual(await dumpFiles(files.container));
    const copy = await Keyspace.mount(await pool.contOpen('restored', { mode: 'rw' }));
    expect((await copy.open('key', ROOT))?.info).toMatchObject({ annotation: Buffer.of(2), isAnnotationStale: false });
    await copy.close();
    await expectBatched('fs rm -r daos://tank/home/tree');
    expect((await dfsCheck(files.container)).leaked).toEqual([]);
  });

  it('stay bounded in a clone of a restored container', async () => {
    await daos('container clone --src /tank/restored --dst /tank/cloned');
    await using clone = await dfsMount(await pool.contOpen('cloned'));
    const directory = await clone.directory('/tree/d0');
    expect((await costOf(() => directory.statEntry('f0'))).reads).toBeLessThanOrEqual(2);
    expect((await clone.readFile('/tree/large')).equals(Buffer.alloc(3 << 20, 1))).toBe(true);
  });
});
