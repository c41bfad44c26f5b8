import { execFile, type ChildProcess } from 'node:child_process';
import { chmodSync, readFileSync, readdirSync } from 'node:fs';
import { open, unlink } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { daosInit } from '@daos/client';
import { dfsMount } from '@daos/dfs';
import { until } from '@daos/gurt/testing';

import { TempSystem } from '../../src/index.js';
import { ended, itWith, mountAt, mountObstacle } from '../../src/mounts.js';
import { isRoot } from './two_mounts.js';

const obstacle = mountObstacle();

(obstacle === undefined ? describe : describe.skip)(`a mount, like a local disk${obstacle ? `: not here, ${obstacle}` : ''}`, () => {
  let temp: TempSystem;
  const mounts: ChildProcess[] = [];
  const at = (...path: string[]): string => join(temp.work, ...path);
  const shell = async (script: string, cwd = ''): Promise<string> =>
    (await promisify(execFile)('bash', ['-ec', script], { cwd: at(cwd) })).stdout.trim();

  const unmount = (name: string): Promise<string> => shell(`${isRoot ? 'umount -l' : 'fusermount3 -uz'} ${name}`);

  async function mount(name: string, ...options: string[]): Promise<ChildProcess> {
    const child = await mountAt(temp, at(name), ['tank', 'home', ...options]);
    mounts.push(child);
    return child;
  }

  beforeAll(async () => {
    temp = await TempSystem.shared();
    chmodSync(temp.work, 0o755);
    await mount('main', ...(isRoot ? ['-M'] : []));
  });
  afterAll(async () => {
    const running = mounts.filter(({ signalCode }) => signalCode === null);
    for (const one of running) one.kill('SIGINT');
    await Promise.all(running.map(ended));
    await temp.remove();
  });

  (isRoot ? itWith('setfacl', 'setpriv') : it.skip)('inherits, masks and enforces POSIX ACLs as the local file system does', async () => {
    const script = `mkdir acl; cd acl; umask 077; chmod 711 .
      reads() { setpriv --reuid=$1 --regid=$1 --clear-groups cat $2 2>&1 || true; }
      echo text > file; reads 1001 file; setfacl -m u:1001:r,g:1002:rw file; reads 1001 file; reads 1002 file; reads 1003 file
      chmod g-r file; reads 1001 file
      mkdir d; setfacl -m u:1001:x -m d:u:1001:rwx,d:o::r d; mkdir d/sub; echo new > d/sub/new; mkfifo d/pipe; ln -s sub d/link; reads 1001 d/sub/new
      cp -a d copy; setfacl -k d; touch d/plain; cp file bare; setfacl -m u::r,g::r,o::- bare; cp -p file stripped; setfacl -b stripped
      for name in $(find . | sort); do stat -c '%A %n' $name; getfacl -n $name; done`;
    const local = await shell(script);
    expect(local).toContain('default:user:1001:rwx');
    expect(await shell(script, 'main')).toBe(local);
  });

  itWith('fallocate')('refuses to allocate more than df shows as available', async () => {
    const available = Number(await shell('df -B1 --output=avail main | tail -1'));
    await expect(shell(`fallocate -l ${2 * available} main/huge`)).rejects.toThrow('No space left on device');
    expect(await shell('fallocate -l 1M main/small; stat -c %s main/huge main/small')).toBe('0\n1048576');
  });

  itWith('getfattr')('logs each call with its result and latency', async () => {
    const dfuse = await mount('logged', '--access-log', at('access.log'));
    await shell('echo text > "logged/two\nlines"; ! getfattr -n user.missing logged/two*');
    dfuse.kill('SIGINT');
    expect(await ended(dfuse)).toBe(0);
    const lines = readFileSync(at('access.log'), 'utf8').trimEnd().split('\n');
    expect(lines.filter((line) => !/^20\S+Z uid=\d+ pid=\d+ [A-Z_0-9]+ node=\d+ .*(OK|E[A-Z]+) \d+\.\d{3}ms$/.test(line))).toEqual([]);
    expect(lines).toContainEqual(expect.stringMatching(/ CREATE node=\d+ "two\\.*lines" OK /));
    expect(lines).toContainEqual(expect.stringMatching(/ WRITE node=\d+ offset=0 length=5 OK /));
    expect(lines).toContainEqual(expect.stringMatching(/ GETXATTR node=\d+ "user.missing" ENODATA /));
  });

  it('in asynchronous mode stores everything at unmount', async () => {
    const dfuse = await mount('unmounted', '--async');
    await shell('mkdir all; for i in $(seq 200); do echo $i > all/$i; done', 'unmounted');
    dfuse.kill('SIGTERM');
    expect(await ended(dfuse)).toBe(0);
    expect(await shell('cat main/all/* | sort -n')).toBe(await shell('seq 200'));
  });

  it('by default keeps all closed files and returned renames after a crash', async () => {
    const last = { closed: 'echo last > last', renamed: 'mv 1 last' };
    for (const [name, command] of Object.entries(last)) {
      const dfuse = await mount(name);
      await shell(`mkdir ${name}; cd ${name}; for i in $(seq 20); do echo $i > $i; done; ${command}; kill -KILL ${dfuse.pid}`, name);
      await ended(dfuse);
      await unmount(name);
      expect(readFileSync(at('main', name, 'last'), 'utf8')).toBe(name === 'closed' ? 'last\n' : '1\n');
      expect(readdirSync(at('main', name))).toHaveLength(name === 'closed' ? 21 : 20);
    }
  });

  it('in asynchronous mode keeps a prefix of the operations after a crash, with all that was before an fsync', async () => {
    const dfuse = await mount('crashed', '--async');
    const script = `mkdir prefix; cd prefix
      for i in $(seq 1500); do echo $i > $i; if [ $i = 100 ]; then sync 100; fi; done; kill -KILL ${dfuse.pid}`;
    await shell(script, 'crashed');
    await ended(dfuse);
    await unmount('crashed');
    const kept = readdirSync(at('main', 'prefix')).sort((a, b) => Number(a) - Number(b));
    expect(kept.length).toBeGreaterThanOrEqual(100);
    expect(kept).toEqual(kept.map((_, i) => `${i + 1}`));
    // The last file may have been created and not yet written.
    expect(kept.slice(0, -1).filter((name) => readFileSync(at('main', 'prefix', name), 'utf8') !== `${name}\n`)).toEqual([]);
  });

  it('frees the unlinked open files of a mount that has died', async () => {
    await using client = await daosInit({ agentDir: temp.system.agentDir });
    const container = await (await client.poolConnect('tank')).contOpen('home', { mode: 'rw' });
    const files = await dfsMount(container);
    const dfuse = await mount('dead');
    const file = await open(at('dead', 'unlinked'), 'w');
    await file.write('text');
    await file.sync();
    const watched = await files.open('/unlinked');
    const array = files.fs.openFileArray(watched.inode, 'ro');
    await unlink(at('dead', 'unlinked'));
    expect(await array.getSize()).toBe(4n);
    dfuse.kill('SIGKILL');
    await ended(dfuse);
    await file.close().catch(() => undefined);
    await unmount('dead');
    await until(async () => (await array.getSize()) === 0n, 500);
  });
});
