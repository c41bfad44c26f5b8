import { execFile, type ChildProcess } from 'node:child_process';
import { chmodSync, existsSync, mkdirSync, readFileSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { daosInit, type Daos } from '@daos/client';
import { dfsMount, LINK_XATTR, type Dfs } from '@daos/dfs';
import { fileXattr, fileXattrs, setFileXattr } from '@daos/native';

import { TempSystem, WORKSPACE } from '../../src/index.js';
import { ended, mountAt, mountObstacle } from '../../src/mounts.js';
import { runDaos } from './daos_in_process.js';

const HOME = 'daos://tank/home';
const ACCESS_ACL = 'system.posix_acl_access';
/** user::rw-, user:1001:rw-, group::---, mask::rw-, other::---; the mode shows 660. */
const PRIVATE_ACL = Buffer.from(
  '02000000' + '01000600ffffffff' + '02000600e9030000' + '04000000ffffffff' + '10000600ffffffff' + '20000000ffffffff',
  'hex',
);

const missing = mountObstacle();
if (missing) it.skip(`daos with paths of this host: not here, ${missing}`, () => undefined);

(missing ? describe.skip : describe)('daos with paths of this host', () => {
  let temp: TempSystem;
  let client: Daos;
  let files: Dfs;
  const mounts: ChildProcess[] = [];
  const at = (path: string): string => join(temp.work, path);
  const bytesAt = (path: string): Buffer => Buffer.from(at(path));
  const stored = (path: string): Promise<string> => files.readFile(path, 'utf8');
  const mount = async (name: string, ...words: string[]): Promise<unknown> =>
    mounts.push(await mountAt(temp, at(name), ['tank', ...words]));

  async function shell(script: string): Promise<string> {
    const daos = `daos() { "${process.execPath}" "${join(WORKSPACE, 'apps/daos/bin/daos.mjs')}" "$@"; }`;
    const env = { ...process.env, NODE_OPTIONS: '', LC_ALL: 'C', DAOS_AGENT_DRPC_DIR: temp.system.agentDir };
    return (await promisify(execFile)('bash', ['--norc', '-ec', `${daos}\n${script}`], { cwd: temp.work, env, encoding: 'latin1' })).stdout;
  }

  async function done(...words: string[]): Promise<string> {
    const { out, ...rest } = await runDaos(temp, words);
    expect({ words, ...rest }).toEqual({ words, isSuccess: true, err: '' });
    return out;
  }

  async function refused(...words: string[]): Promise<string> {
    const { isSuccess, err } = await runDaos(temp, words);
    expect({ words, isSuccess }).toEqual({ words, isSuccess: false });
    return err;
  }

  beforeAll(async () => {
    temp = await TempSystem.shared({ targets: 1 });
    await mount('m', 'home', '--disable-caching');
    client = await daosInit({ agentDir: temp.system.agentDir });
    files = await dfsMount(await (await client.poolConnect('tank')).contOpen('home', { mode: 'rw' }));
  }, 180_000);
  afterAll(async () => {
    await client.close();
    for (const child of mounts) child.kill('SIGINT');
    await Promise.all(mounts.map(ended));
    await temp.remove();
  });

  it('removes and moves a symlink, not its target, and rejects an empty path', async () => {
    await shell('mkdir -p m/rm/run; cd m/rm; echo data > run/f; ln -s run latest; ln -s run/f link; ln -s /nowhere out');
    expect(await refused('fs', 'rm', '-r', at('m/rm/latest/'))).toContain('not a directory');
    expect(await refused('fs', 'rm', '-r', `${at('m/rm/run')}/.`)).toContain('refusing to remove');
    expect(await refused('fs', 'mv', at('m/rm/link'), `${HOME}/rm/run/f`)).toContain('the same file');
    await done('fs', 'mv', at('m/rm/link'), `${HOME}/rm/moved`);
    await done('fs', 'rm', '-r', at('m/rm/latest'), at('m/rm/moved'), at('m/rm/out'));
    const empty = [
      ['fs', 'rm', '-rf', ''],
      ['fs', 'copy', '-s', '', '-d', HOME],
      ['fs', 'get', HOME, ''],
      ['cont', 'destroy', '--path', ''],
    ];
    for (const words of empty) expect(await refused(...words)).toContain('the path is empty');
    expect([readdirSync(at('m/rm')), await stored('/rm/run/f')]).toEqual([['run'], 'data\n']);
  });

  it('reads a mounted snapshot and changes nothing through it', async () => {
    await files.writeFile('/day', 'monday');
    const [epoch = ''] = /0x\w+/.exec(await done('container', 'create-snap', 'tank', 'home')) ?? [];
    await files.writeFile('/day', 'tuesday');
    await mount('snap', 'home', '--snap-epoch', epoch);
    const day = at('snap/day');
    expect(await done('fs', 'cat', day, at('m/day'))).toBe('mondaytuesday');
    const changes = [
      ['fs', 'rm', day],
      ['fs', 'mv', day, `${HOME}/moved`],
      ['fs', 'chmod', '600', day],
      ['fs', 'put', '-', day],
      ['fs', 'mkdir', at('snap/new')],
      ['fs', 'copy', '-s', `${HOME}/day`, '-d', day],
      ['fs', 'check', '--path', at('snap'), '--flags', 'evict'],
      ['container', 'set-attr', '--path', at('snap'), 'a:b'],
      ['container', 'destroy', '--path', at('snap')],
    ];
    for (const words of changes) expect(await refused(...words)).toContain('EROFS');
    expect(await stored('/day')).toBe('tuesday');
    await done('fs', 'copy', '-s', day, '-d', `${HOME}/day`);
    expect(await stored('/day')).toBe('monday');
  });

  it('refuses a copy onto itself or into itself, however each side is spelt', async () => {
    await mount('second', 'home');
    await shell('mkdir -p m/self/d; cd m/self; echo data > f; ln f hard; ln -s f soft');
    const pairs = [
      [at('m/self/f'), `${HOME}/self/f`],
      [`${HOME}/self/f`, at('m/self')],
      [at('m/self/f'), at('second/self/hard')],
      [at('m/self/hard'), `${HOME}/self/soft`],
      [`${HOME}/self/soft`, at('m/self/f')],
      [at('m/self'), `${HOME}/self/d`],
      [`${HOME}/self`, at('second/self/d/new')],
      [at('m'), HOME],
    ] as const;
    for (const [src, dst] of pairs)
      expect(await refused('fs', 'copy', '-s', src, '-d', dst)).toContain('Source and destination are the same');
    await expect(shell(`daos fs put - ${HOME}/self/f < m/self/hard`)).rejects.toThrow('Source and destination are the same');
    expect([await stored('/self/f'), readdirSync(at('m/self/d'))]).toEqual(['data\n', []]);
  });

  describe('a backup of the root of a mount', () => {
    beforeAll(async () => {
      await done('container', 'create', 'tank', 'original', '--type', 'POSIX');
      await mount('original', 'original', '--disable-caching');
      writeFileSync(at('original/f'), 'monday');
    });

    it('is a copy, not a link', async () => {
      expect(fileXattrs(bytesAt('original')).has(LINK_XATTR)).toBe(false);
      await done('fs', 'copy', '--preserve', '-s', at('original'), '-d', `${HOME}/one`);
      await shell('cp -a original m/two; cp -a original three');
      for (const path of ['/one', '/two']) expect(await files.listxattr(path)).toEqual([]);
      await shell('rm -r m/one m/two three');
      expect(readdirSync(at('original'))).toEqual(['f']);
    });

    it('does not lead to the original when it has the link attribute from an earlier release', async () => {
      const link = fileXattr(bytesAt('original'), LINK_XATTR) ?? Buffer.alloc(0);
      await files.mkdir('/old');
      await files.writeFile('/old/f', 'backup');
      await files.setxattr('/old', LINK_XATTR, link);
      await shell('mkdir old; echo backup > old/f');
      setFileXattr(bytesAt('old'), LINK_XATTR, link);
      for (const words of [
        ['fs', 'rm', at('old/f')],
        ['fs', 'put', '-', at('old/f')],
        ['container', 'destroy', '--path', at('old')],
      ]) {
        expect(await refused(...words)).toContain('a copy of a mount and not a link');
      }
      await shell('cp -a old m/restored');
      await done('fs', 'copy', '-s', `${HOME}/old`, '-d', `${HOME}/copied`);
      for (const path of ['/restored', '/copied']) expect(await files.listxattr(path)).toEqual([]);
      expect(await done('fs', 'cat', at('m/old/f'))).toBe('backup');
      await shell('rm m/old/*; rm -f m/old/*; rm -r m/old');
      expect(readFileSync(at('original/f'), 'utf8')).toBe('monday');
    });
  });

  it('goes through a link on a local disk, and destroys a container only by the link itself', async () => {
    await done('container', 'create', 'tank', 'linked', '--type', 'POSIX', '--path', at('link'));
    await shell('echo text > small; ln -s link shortcut');
    await done('fs', 'put', at('small'), at('link'));
    expect([readdirSync(at('link')), await done('fs', 'cat', at('shortcut/small'))]).toEqual([[], 'text\n']);
    for (const path of [at('shortcut'), at('link/small'), 'daos://tank/linked/small', at('m'), at('m/typo')]) {
      await refused('container', 'destroy', '--force', '--path', path);
    }
    await done('container', 'destroy', '--path', at('link'));
    expect(existsSync(at('link'))).toBe(false);
    expect(await done('container', 'list', 'tank')).not.toContain('linked');
  });

  it('grants no access that an ACL has denied, and reads a stored ACL with the mask of the mode', async () => {
    writeFileSync(at('private'), 'text');
    setFileXattr(bytesAt('private'), ACCESS_ACL, PRIVATE_ACL);
    await done('fs', 'copy', '--preserve', '-s', at('private'), '-d', `${HOME}/p1`);
    expect([(await files.stat('/p1')).mode & 0o777, await files.getxattr('/p1', ACCESS_ACL)]).toEqual([0o660, PRIVATE_ACL]);
    await done('fs', 'put', '-p', at('private'), at('m/p2'));
    expect([statSync(at('m/p2')).mode & 0o777, fileXattr(bytesAt('m/p2'), ACCESS_ACL)]).toEqual([0o660, PRIVATE_ACL]);
    expect(await runDaos(temp, ['fs', 'put', at('private'), `${HOME}/p3`])).toMatchObject({
      isSuccess: true,
      err: expect.stringContaining('POSIX ACL'),
    });
    expect([(await files.stat('/p3')).mode & 0o777, await files.listxattr('/p3')]).toEqual([0o600, []]);
    await done('fs', 'copy', '--preserve', '-s', at('private'), '-d', at('kept'));
    expect(fileXattr(bytesAt('kept'), ACCESS_ACL)).toEqual(PRIVATE_ACL);

    await files.chmod('/p1', 0o640);
    mkdirSync(at('inheriting'));
    setFileXattr(bytesAt('inheriting'), 'system.posix_acl_default', PRIVATE_ACL);
    await done('fs', 'get', '-p', `${HOME}/p1`, at('out'));
    const masked = Buffer.from(PRIVATE_ACL.toString('hex').replace('10000600', '10000400'), 'hex');
    expect([statSync(at('out')).mode & 0o777, fileXattr(bytesAt('out'), ACCESS_ACL)]).toEqual([0o640, masked]);
    for (const path of ['kept', 'inheriting/new']) {
      const copied = await runDaos(temp, ['fs', 'copy', '-s', `${HOME}/p1`, '-d', at(path)]);
      expect(copied).toMatchObject({ isSuccess: true, err: expect.stringContaining('POSIX ACL') });
      expect([statSync(at(path)).mode & 0o777, fileXattr(bytesAt(path), ACCESS_ACL)]).toEqual([0o600, undefined]);
    }
  });

  it("gives a copy of a container's root that root's mode", async () => {
    await done('container', 'create', 'tank', 'closed', '--type', 'POSIX');
    await done('fs', 'chmod', '700', 'daos://tank/closed');
    await done('fs', 'copy', '-s', 'daos://tank/closed', '-d', at('closed'));
    await done('fs', 'copy', '-s', 'daos://tank/closed', '-d', 'daos://tank/closed2');
    expect(await done('fs', 'ls', '-ld', 'daos://tank/closed2')).toMatch(/^drwx------/);
    expect(statSync(at('closed')).mode & 0o777).toBe(0o700);
    chmodSync(at('closed'), 0o751);
    await done('fs', 'copy', '--preserve', '-s', 'daos://tank/closed', '-d', at('closed'));
    expect(statSync(at('closed')).mode & 0o777).toBe(0o751);
  });

  it('keeps bytes that are not UTF-8 in arguments, listings and attribute names', async () => {
    const script = `mkdir m/bytes; echo one > m/bytes/$'\\xe8'; echo two | daos fs put - m/bytes/$'\\xe9'; daos fs ls ${HOME}/bytes; cat m/bytes/*`;
    expect(await shell(script)).toBe('\xe8\n\xe9\none\ntwo\n');
    for (const name of ['user.\udce4', 'user.\udcf6']) setFileXattr(bytesAt('m/bytes'), name, Buffer.from(JSON.stringify(name)));
    expect([...fileXattrs(bytesAt('m/bytes'))].map(([name, value]) => JSON.stringify(name) === String(value))).toEqual([true, true]);
  });

  it('lists link counts and extreme times, and counts stored bytes once', async () => {
    await shell('mkdir m/odd; cd m/odd; printf data > a; truncate -s 1T a; ln a b; touch -d @9000000000000000 a');
    expect(await done('fs', 'ls', '-l', `${HOME}/odd`)).toMatch(/^-\S+ 2 .* 1099511627776 285200616-07-2\d \d\d:\d\d a\n.* b\n$/);
    expect(await done('fs', 'du', '-b', `${HOME}/odd`)).toBe(`1099511627776\t${HOME}/odd\n`);
    expect(await done('fs', 'du', `${HOME}/odd`)).toBe(`1\t${HOME}/odd\n`);
    await done('fs', 'copy', '--preserve', '-s', at('m/odd/a'), '-d', `${HOME}/odd/c`);
    expect((await files.stat('/odd/c')).mtimeNs).toBe(9_000_000_000_000_000n * 1_000_000_000n);
  });
});
