import { chmodSync, lstatSync, mkdirSync, readFileSync, readdirSync, readlinkSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { daosInit, type Container, type Daos, type DaosObject } from '@daos/client';
import { DaosError, type DerName } from '@daos/common';
import { dfsMount, type Dfs } from '@daos/dfs';
import { fileXattrs, setFileModified, setFileXattr } from '@daos/native';

import { TempSystem } from '../../src/index.js';
import { runDaos } from './daos_in_process.js';

const HOME = 'daos://tank/home';
const [ACCESS_ACL, DEFAULT_ACL] = ['system.posix_acl_access', 'system.posix_acl_default'];
/** user::rwx, user:1001:rw-, group::---, mask::rw-, other::--- */
const ACL = Buffer.from('02000000' + '01000700ffffffff02000600e903000004000000ffffffff10000600ffffffff20000000ffffffff', 'hex');
const FILES = 300;

function describeTree(path: string): unknown {
  const stats = lstatSync(path, { bigint: true });
  const { mode, uid, gid, mtimeNs } = stats;
  const content = stats.isDirectory()
    ? readdirSync(path).map((name) => [name, describeTree(join(path, name))])
    : stats.isFile()
      ? readFileSync(path, 'utf8')
      : readlinkSync(path);
  return { mode, uid, gid, mtimeNs, xattrs: Object.fromEntries(fileXattrs(Buffer.from(path))), content };
}

describe('daos fs copy of many small files', () => {
  let temp: TempSystem;
  let client: Daos;
  let files: Dfs;
  const at = (...path: string[]): string => join(temp.work, ...path);
  const copy = (...words: string[]) => runDaos(temp, ['fs', 'copy', ...words]);

  /** Copies while the library's writes pass through `onWrite`; returns the number of commits too. */
  async function watched(words: string[], onWrite: (name: string) => void = () => undefined) {
    const containers = Object.getPrototypeOf(files.container) as Container;
    const objects = Object.getPrototypeOf(files.root.object) as DaosObject;
    const [{ runTx }, { insert, update }] = [containers, objects];
    let commits = 0;
    containers.runTx = function (body, options) {
      if (!options?.readOnly) commits++;
      return runTx.call(this, body, options) as never;
    };
    objects.insert = function (...args) {
      commits++;
      return insert.apply(this, args);
    };
    objects.update = async function (...args) {
      if (!args[0]) commits++;
      onWrite(String(args[1]));
      return update.apply(this, args);
    };
    try {
      return { ...(await copy(...words)), commits };
    } finally {
      Object.assign(containers, { runTx });
      Object.assign(objects, { insert, update });
    }
  }

  const failing = (der: DerName, victim: string, skipped: number) => (name: string) => {
    if (name === victim && skipped-- <= 0) throw new DaosError(der);
  };

  beforeAll(async () => {
    temp = await TempSystem.shared({ targets: 1 });
    client = await daosInit({ agentDir: temp.system.agentDir });
    files = await dfsMount(await (await client.poolConnect('tank')).contOpen('home', { mode: 'rw' }));
    for (let i = 0; i < FILES; i++) {
      const directory = at('tree', `a${i % 3}`, `b${i % 30}`);
      mkdirSync(directory, { recursive: true });
      writeFileSync(join(directory, `f${i}`), 'x'.repeat(i), { mode: i % 2 ? 0o640 : 0o755 });
      setFileModified(Buffer.from(join(directory, `f${i}`)), 1_100_000_000_123_456_789n + BigInt(i));
    }
    symlinkSync('a0/b0/f0', at('tree', 'link'));
    for (const path of ['a1', 'a1/b1/f1']) {
      setFileXattr(Buffer.from(at('tree', path)), 'user.note', Buffer.from(path));
      setFileXattr(Buffer.from(at('tree', path)), ACCESS_ACL, ACL);
    }
    setFileXattr(Buffer.from(at('tree', 'a1')), DEFAULT_ACL, ACL);
    chmodSync(at('tree', 'a2'), 0o2750);
    mkdirSync(at('few'));
    for (const name of ['one', 'two', 'three']) writeFileSync(at('few', name), name);
  });
  afterAll(async () => {
    await client.close();
    await temp.remove();
  });

  it('makes at most 0.1 commits per file, and inherits the group of a setgid directory', async () => {
    await files.mkdir('/team', { mode: 0o2775, gid: 2000 });
    const { isSuccess, out, commits } = await watched(['-s', at('tree'), '-d', `${HOME}/team/tree`]);
    expect([isSuccess, out]).toEqual([true, expect.stringMatching(/Directories: 34\n +Files: +300\n +Links: +1\n/)]);
    expect(commits).toBeLessThanOrEqual(FILES / 10);
    expect(await files.stat('/team/tree/a0/b3/f3')).toMatchObject({ mode: 0o100640, gid: 2000, size: 3n });
    // The ACL is not copied, so its mask must not become the group's permissions.
    expect([(await files.stat('/team/tree/a1/b1/f1')).mode, await files.listxattr('/team/tree/a1/b1/f1')]).toEqual([0o100700, []]);
  });

  it('preserves times, attributes and ACLs into, between and out of containers, with at most 0.1 commits per file', async () => {
    const into = await watched(['--preserve', '-s', at('tree'), '-d', `${HOME}/first`]);
    const between = await watched(['--preserve', '-s', `${HOME}/first`, '-d', `${HOME}/second`]);
    const back = await copy('--preserve', '-s', `${HOME}/second`, '-d', at('back'));
    for (const outcome of [into, between, back]) expect(outcome).toMatchObject({ isSuccess: true, err: '' });
    expect(Math.max(into.commits, between.commits)).toBeLessThanOrEqual(FILES / 10);
    expect(describeTree(at('back'))).toEqual(describeTree(at('tree')));
  });

  it.each([[[]], [['--preserve']]])('removes the access ACL of a file that it overwrites: %j', async (flags) => {
    await files.writeFile('/replaced', 'old');
    await files.setxattr('/replaced', ACCESS_ACL, ACL);
    await copy(...flags, '-s', at('few', 'one'), '-d', `${HOME}/replaced`);
    expect([await files.readFile('/replaced', 'utf8'), await files.listxattr('/replaced')]).toEqual(['one', []]);
  });

  it('names only the file that fails when its batch fails, and copies the others', async () => {
    const { isSuccess, out, err } = await watched(['-s', at('few'), '-d', `${HOME}/full`], failing('NOSPACE', 'two', 0));
    expect([isSuccess, err.match(/'.*': No space/g)]).toEqual([false, ["'/full/two': No space"]]);
    expect(out).toMatch(/Files: +2\n/);
    for (const name of ['one', 'three']) expect(await files.readFile(`/full/${name}`, 'utf8')).toBe(name);
    await expect(files.stat('/full/two')).rejects.toMatchObject({ code: 'ENOENT' });
  });

  it('names the file whose time cannot be set, and sets those of the others', async () => {
    const { err } = await watched(['--preserve', '-s', at('few'), '-d', `${HOME}/times`], failing('NOSPACE', 'two', 1));
    expect(err.match(/Failed to .*'/g)).toEqual(["Failed to set attributes of '/times/two'"]);
    expect((await files.stat('/times/one')).mtimeNs).toBe(lstatSync(at('few', 'one'), { bigint: true }).mtimeNs);
  });

  it('names every file of a batch whose outcome is unknown, and repeats none', async () => {
    const { err } = await watched(['-s', at('few'), '-d', `${HOME}/lost`], failing('TIMEDOUT', 'two', 0));
    expect(err.match(/(?<='\/lost\/)\w+/g)?.sort()).toEqual(['one', 'three', 'two']);
  });
});
