import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { constants as fileConstants, readFileSync } from 'node:fs';
import { appendFile, link, mkdir, open, readFile, readdir, rename, rm, stat, symlink, truncate, writeFile } from 'node:fs/promises';
import { constants } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { promisify } from 'node:util';

import { TempSystem, WORKSPACE } from '../../src/index.js';
import { ended, itWith, lockOpen, mountAt as mount, mountObstacle } from '../../src/mounts.js';

const run = promisify(execFile);

const missing = mountObstacle();
if (missing) it.skip(`a mounted container: not here, ${missing}`, () => undefined);

(missing ? describe.skip : describe)('a mounted container', () => {
  let temp: TempSystem;
  let folder: string;
  let dfuse: ChildProcess;

  const mountAt = (directory: string, ...options: string[]): Promise<ChildProcess> => mount(temp, directory, ['tank', 'home', ...options]);

  const daos = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await temp.daos(args);
    if (code !== 0) throw new Error(stderr);
    return stdout;
  };

  beforeAll(async () => {
    temp = await TempSystem.shared();
    folder = join(temp.work, 'mounted');
    dfuse = await mountAt(folder);
  });
  afterAll(async () => {
    dfuse.kill('SIGINT');
    await ended(dfuse);
    await temp.remove();
  });

  it('is there when a system that was started with it says that it is ready, and goes with Ctrl-C', async () => {
    const [dir, home] = [join(temp.work, 'second-system'), join(temp.work, 'home')];
    const start = [join(WORKSPACE, 'apps/local/bin/daos_local.mjs'), 'start', '--dir', dir, '--targets', '1', '--mount', home];
    const local = spawn(process.execPath, start, { stdio: ['ignore', 'pipe', 'inherit'] });
    const isMounted = (): boolean => readFileSync('/proc/self/mounts', 'utf8').includes(` ${home} `);
    let said = '';
    try {
      await new Promise((resolve, reject) => {
        local.stdout.on('data', (text) => (said += String(text)).includes('DAOS system ready') && resolve(undefined));
        local.once('exit', () => reject(new Error(said)));
      });
      expect(isMounted()).toBe(true);
    } finally {
      local.kill('SIGINT');
    }
    expect([await ended(local), isMounted()]).toEqual([0, false]);
  });

  it('stores what programs write, and shows it to another mount at once', async () => {
    const content = randomBytes(3_000_001);
    await mkdir(join(folder, 'a/b'), { recursive: true });
    await writeFile(join(folder, 'a/b/file'), content);
    await symlink('b/file', join(folder, 'a/link'));
    const other = join(temp.work, 'other');
    const second = await mountAt(other, '--disable-caching');
    expect((await readFile(join(other, 'a/link'))).equals(content)).toBe(true);
    await truncate(join(other, 'a/b/file'), 10);
    expect(await readFile(join(folder, 'a/b/file'))).toEqual(content.subarray(0, 10));
    second.kill('SIGTERM');
    expect(await ended(second)).toBe(0);
    expect(await readdir(other)).toEqual([]);
  });

  it('shows at once what another descriptor writes, whatever the kernel has of the file', async () => {
    const path = join(folder, 'shared');
    await writeFile(path, 'a'.repeat(8192));
    const [reader, writer] = await Promise.all([open(path, 'r'), open(path, fileConstants.O_WRONLY)]);
    const into = Buffer.alloc(8192);
    for (const letter of 'bcdef') {
      await reader.read(into, 0, into.length, 0);
      await writer.write(letter.repeat(100), 4050);
      const { bytesRead } = await reader.read(into, 0, into.length, 0);
      expect(into.toString('latin1', 0, bytesRead)).toBe('a'.repeat(4050) + letter.repeat(100) + 'a'.repeat(8192 - 4150));
    }
    await writer.write('end', 8192);
    expect((await reader.stat()).size).toBe(8195);
    await Promise.all([reader.close(), writer.close()]);
  });

  itWith('python3')('tells where a file has holes, and takes for none what a program has written to its memory', async () => {
    const path = join(folder, 'holes');
    const mib = 1024 * 1024;
    const file = await open(path, 'w');
    for (const at of [3 * mib + 5, 4 * mib, 2 ** 40]) await file.write('x', at);
    await file.close();
    const seeks = (mode: string, before = ''): string => `
import mmap, os
fd = os.open(${JSON.stringify(path)}, os.${mode})
${before}
def seek(at, what):
    try: return os.lseek(fd, at, what)
    except OSError as error: return -error.errno
print([[seek(at, os.SEEK_DATA), seek(at, os.SEEK_HOLE)] for at in (0, ${3 * mib + 9}, ${5 * mib}, ${2 ** 40 + 1})])`;
    const found = async (program: string): Promise<unknown> => JSON.parse((await run('python3', ['-c', program])).stdout);
    const [end, behind] = [2 ** 40 + 1, [-constants.errno.ENXIO, -constants.errno.ENXIO]];
    expect(await found(seeks('O_RDONLY'))).toEqual([[3 * mib, 0], [3 * mib + 9, 5 * mib], [2 ** 40, 5 * mib], behind]);
    const mapped = seeks('O_RDWR', 'memory = mmap.mmap(fd, 4096); memory[0] = 1');
    expect(await found(mapped)).toEqual([[0, end], [3 * mib + 9, end], [5 * mib, end], behind]);
    await rm(path);
  });

  itWith('fallocate')('tells how much of a file is stored, without its holes', async () => {
    const path = join(folder, 'sparse');
    const [kib, mib] = [1024, 1024 * 1024];
    const other = join(temp.work, 'uncached');
    const second = await mountAt(other, '--disable-caching');
    const storedKib = async (): Promise<number> => Math.ceil((await stat(join(other, 'sparse'))).blocks / 2);
    await writeFile(path, Buffer.alloc(3 * mib, 'x'));
    expect(await storedKib()).toBe(3 * kib);
    await run('fallocate', ['--punch-hole', '--offset', String(mib / 2), '--length', String(mib), path]);
    expect(await storedKib()).toBe(2 * kib);
    await truncate(path, 2 ** 40);
    expect(await storedKib()).toBe(2 * kib + 1);
    await truncate(path, mib / 4);
    expect(await storedKib()).toBe(kib / 4);
    const file = await open(path, 'r+');
    for (let i = 1; i <= 20; i++) await file.write('x', i * 2 * mib);
    await file.close();
    expect(await storedKib()).toBe(21 * kib);
    second.kill('SIGTERM');
    await ended(second);
  });

  it('keeps a file that was removed or replaced, as long as a program has it open', async () => {
    const path = join(folder, 'open');
    await writeFile(path, 'first');
    const first = await open(path, 'r+');
    await writeFile(join(folder, 'next'), 'second');
    await rename(join(folder, 'next'), path);
    const second = await open(path, 'r+');
    await rm(path);
    await first.write('F', 0);
    expect([await first.readFile('utf8'), await second.readFile('utf8')]).toEqual(['First', 'second']);
    expect((await readdir(folder)).filter((name) => /open|next|removed/.test(name))).toEqual([]);
    await Promise.all([first.close(), second.close()]);
  });

  it('gives a file several names, and stores what is no file', async () => {
    const [one, two, pipe] = ['names/one', 'names/two', 'names/pipe'].map((name) => join(folder, name)) as [string, string, string];
    await mkdir(join(folder, 'names'));
    await writeFile(one, 'text');
    await link(one, two);
    const opened = await open(one, 'r+');
    await rm(one);
    await opened.write('T', 0);
    await opened.close();
    expect([await readFile(two, 'utf8'), (await stat(two)).nlink]).toEqual(['Text', 1]);
    await run('mkfifo', [pipe]);
    expect((await stat(pipe)).isFIFO()).toBe(true);
    const listed = (await temp.daos(['fs', 'ls', '-l', 'daos://tank/home/names'])).stdout.trim().split('\n');
    expect(listed.map((line) => [line[0], line.split(' ').at(-1)])).toEqual([
      ['p', 'pipe'],
      ['-', 'two'],
    ]);
    const reader = readFile(pipe, 'utf8');
    await writeFile(pipe, 'through');
    expect(await reader).toBe('through');
  });

  it('keeps locks and appended lines apart, whichever mount they come from', async () => {
    const other = join(temp.work, 'neighbour');
    const second = await mountAt(other);
    const [here, there] = [join(folder, 'log'), join(other, 'log')];
    // this mount takes the file for missing for a while after the other one has made it
    await expect(stat(here)).rejects.toMatchObject({ code: 'ENOENT' });
    await writeFile(there, '');
    await appendFile(here, '');
    const lines = Array.from({ length: 20 }, (_, i) => `line ${i}`);
    await Promise.all(
      [here, there].map(async (path) => {
        for (const line of lines) await appendFile(path, `${line} ${path === here ? 'here' : 'there'}\n`);
      }),
    );
    const wanted = lines.flatMap((line) => [`${line} here`, `${line} there`]);
    expect((await readFile(here, 'utf8')).trimEnd().split('\n').sort()).toEqual(wanted.sort());
    // the shell holds the lock until it is told to end
    const holder = spawn('flock', [here, '-c', 'echo locked; read line'], { stdio: ['pipe', 'pipe', 'inherit'] });
    await once(holder.stdout, 'data');
    await expect(run('flock', ['-n', there, '-c', 'true'])).rejects.toMatchObject({ code: 1 });
    const waiting = run('flock', [there, '-c', 'echo mine']);
    holder.stdin.end();
    expect((await waiting).stdout).toBe('mine\n');
    // the holder of the lock reads what was written before, also where it has read already
    const reader = await open(there, 'r');
    for (const text of ['one', 'two', 'new']) {
      await run('flock', [here, '-c', `printf ${text} 1<>${here}`]);
      const read = Buffer.alloc(3);
      await lockOpen(reader, '-s');
      await reader.read(read, 0, 3, 0);
      await lockOpen(reader, '-u');
      expect(read.toString()).toBe(text);
    }
    await reader.close();
    second.kill('SIGTERM');
    expect(await ended(second)).toBe(0);
  });

  it('lists a folder of many names, each once', async () => {
    const many = join(folder, 'many');
    await mkdir(many);
    const names = Array.from({ length: 150 }, (_, i) => `name ${i}`);
    await Promise.all(names.map((name) => writeFile(join(many, name), '')));
    expect((await readdir(many)).sort()).toEqual([...names].sort());
    expect((await readdir(many, { withFileTypes: true })).every((entry) => entry.isFile())).toBe(true);
    await rm(many, { recursive: true });
    await expect(stat(many)).rejects.toMatchObject({ code: 'ENOENT' });
  });

  it('goes on in another container where a folder leads to one', async () => {
    const link = join(folder, 'project');
    await daos('container', 'create', 'tank', 'project', '--type', 'POSIX', '--path', link);
    await writeFile(join(link, 'file'), 'there');
    expect(await daos('fs', 'cat', 'daos://tank/project/file')).toBe('there');
    expect((await stat(link)).ino).toBe(2);
    await expect(rename(join(link, 'file'), join(folder, 'file'))).rejects.toMatchObject({ code: 'EXDEV' });
    // commands find containers by the same paths
    expect(await daos('fs', 'ls', link)).toBe('file\n');
    expect(await daos('fs', 'get-attr', '--path', join(link, 'file'))).toContain('Object Chunk Size');
    expect(await daos('container', 'query', '--path', folder)).toContain('home');
  });

  it('says that a link leads nowhere when its container is gone, and still lists it', async () => {
    const link = join(folder, 'lost');
    await daos('container', 'create', 'tank', 'lost', '--type', 'POSIX');
    await daos('container', 'link', 'tank', 'lost', '--path', link);
    await daos('container', 'destroy', 'tank', 'lost', '--force');
    await daos('fs', 'evict', folder);
    await expect(stat(link)).rejects.toMatchObject({ errno: -constants.errno.ENOLINK });
    expect(await readdir(folder)).toContain('lost');
    await daos('fs', 'rm', '-r', link);
    expect(await readdir(folder)).not.toContain('lost');
  });

  it('tells what it has open, and forgets what it is told to', async () => {
    const file = join(folder, 'known');
    await writeFile(file, 'text');
    const { ino } = await stat(file, { bigint: true });
    expect(await daos('fs', 'query', folder, '--inode', String(ino))).toMatch(
      /^DFuse descriptor usage\.\n {6}Pools: 1\n Containers: \d\n {5}Inodes: \d+\n Open files: 0\n Inode \d+ resident\n$/,
    );
    expect(await daos('fs', 'evict', file)).toContain(` Evicted inode: ${ino}\n`);
    expect(await daos('fs', 'query', folder, '--inode', String(ino))).toContain(`Inode ${ino} not resident`);
    expect(await readFile(file, 'utf8')).toBe('text');
    await expect(daos('fs', 'query', temp.work)).rejects.toThrow('DER_MISC(-1025)');
  });

  it('shows a snapshot as it was, and the containers of a pool', async () => {
    const file = join(folder, 'state');
    await writeFile(file, 'before');
    const epoch = /0x[0-9a-f]+/.exec(await daos('container', 'create-snap', 'tank', 'home'))?.[0] ?? '';
    await writeFile(file, 'after');
    const [old, pool] = [join(temp.work, 'old'), join(temp.work, 'pool')];
    const mounts = await Promise.all([mountAt(old, '--snap-epoch', epoch), mount(temp, pool, ['tank'])]);
    expect(await readFile(join(old, 'state'), 'utf8')).toBe('before');
    await expect(rm(join(old, 'state'))).rejects.toMatchObject({ code: 'EROFS' });
    expect(await readdir(pool)).toEqual(expect.arrayContaining(['home']));
    expect(await readFile(join(pool, 'home/state'), 'utf8')).toBe('after');
    await expect(stat(join(pool, 'nothing'))).rejects.toMatchObject({ code: 'ENOENT' });
    for (const mount of mounts) mount.kill('SIGTERM');
    expect(await Promise.all(mounts.map(ended))).toEqual([0, 0]);
  });

  it('holds a repository that git finds whole', async () => {
    const repository = join(folder, 'repository');
    const git = (...args: string[]) => run('git', ['-C', repository, '-c', 'user.name=a', '-c', 'user.email=a@b.c', ...args]);
    await mkdir(repository);
    await git('init', '-q');
    await writeFile(join(repository, 'text'), 'one\n');
    await git('add', '-A');
    await git('commit', '-qm', 'one');
    await git('fsck', '--strict');
    expect((await git('status', '--short')).stdout).toBe('');
  });

  itWith('sqlite3')('holds a database that is whole after its program was killed', async () => {
    const database = join(folder, 'data.db');
    const sql = async (text: string) => (await run('sqlite3', [database, text])).stdout.trim();
    expect(await sql('pragma journal_mode=wal; create table t(n integer, text text);')).toBe('wal');
    const writer = spawn('stdbuf', ['-oL', 'sqlite3', database], { stdio: ['pipe', 'pipe', 'inherit'] });
    const rows = Array.from({ length: 3000 }, (_, i) => `insert into t values(${i}, '${'x'.repeat(i % 300)}'); select ${i};`);
    writer.stdin.on('error', () => undefined).end(rows.join('\n'));
    let known = -1;
    await new Promise<void>((resolve) => {
      writer.stdout.on('data', (text: Buffer) => {
        known = Math.max(known, ...text.toString().split('\n').slice(0, -1).map(Number));
        if (known >= 20) resolve();
      });
    });
    writer.kill('SIGKILL');
    await once(writer, 'exit');
    expect(await sql('pragma integrity_check;')).toBe('ok');
    expect(Number(await sql('select max(n) from t;'))).toBeGreaterThanOrEqual(known);
  });

  itWith('rsync')('is what rsync copies to it, and a second run finds nothing to do', async () => {
    const source = join(WORKSPACE, 'docs');
    const copy = join(folder, 'copy');
    await run('rsync', ['-aH', `${source}/`, copy]);
    expect((await run('rsync', ['-aHi', `${source}/`, copy])).stdout).toBe('');
    await run('diff', ['-r', source, copy]);
  });

  itWith('fio')('gives back what fio has written at random', async () => {
    const job = [
      '--name=verify',
      `--directory=${folder}`,
      '--rw=randwrite',
      '--bs=4k-64k',
      '--size=4m',
      '--verify=crc32c',
      '--ioengine=psync',
    ];
    expect((await run('fio', [...job, '--end_fsync=1', '--verify_state_save=0'])).stdout).toContain('err= 0');
  });

  itWith('h5repack')('holds HDF5 files', async () => {
    // the tools come without an example: one is made from numbers
    const [numbers, first, second] = ['numbers.txt', 'first.h5', 'second.h5'].map((name) => join(folder, name)) as [string, string, string];
    await writeFile(numbers, Array.from({ length: 1000 }, (_, i) => i).join(' '));
    await writeFile(`${numbers}.conf`, 'PATH /numbers\nINPUT-CLASS TEXTIN\nINPUT-SIZE 32\nRANK 1\nDIMENSION-SIZES 1000\n');
    await run('h5import', [numbers, '-c', `${numbers}.conf`, '-o', first]);
    await run('h5repack', ['-f', 'GZIP=5', first, second]);
    await run('h5diff', [first, second]);
  });

  itWith('duckdb')('holds Parquet files, which are read in parts', async () => {
    const file = join(folder, 'table.parquet');
    const sql = async (text: string) => (await run('duckdb', ['-noheader', '-csv', '-c', text])).stdout.trim();
    await sql(`copy (select i, i % 7 as day, repeat('x', i % 50) as text from range(100000) t(i)) to '${file}' (row_group_size 10000)`);
    expect(await sql(`select count(*), sum(i), max(length(text)) from '${file}' where day = 3`)).toBe('14286,714307143,49');
  });

  (process.getuid?.() === 0 ? itWith('mpicc', 'mpiexec', 'unshare', 'ip') : it.skip)(
    'is one file to the processes of MPI-IO on two nodes',
    async () => {
      const [first, second, shared, program] = ['first', 'second', 'shared', 'mpi_io'].map((name) => join(temp.work, name)) as [
        string,
        string,
        string,
        string,
      ];
      await mkdir(shared);
      await run('mpicc', ['-o', program, join(WORKSPACE, 'tests/src/mpi_io.c')]);
      const mounts = await Promise.all([first, second].map((directory) => mountAt(directory, '--disable-caching')));
      const nodes = ['--mount', '--net', '--propagation', 'private', 'sh', join(WORKSPACE, 'tests/src/mpi_nodes.sh')];
      const { stdout } = await run('unshare', [...nodes, first, second, shared, program, join(shared, 'mpi.dat')]);
      expect(stdout).toBe('2 ranks, 0 wrong bytes\n');
      for (const mount of mounts) mount.kill('SIGTERM');
      expect(await Promise.all(mounts.map(ended))).toEqual([0, 0]);
    },
  );

  it('leaves the folder when its program is killed, and can be mounted again', async () => {
    const directory = join(temp.work, 'killed');
    const child = await mountAt(directory);
    child.kill('SIGKILL');
    await ended(child);
    await expect(readdir(directory)).rejects.toMatchObject({ code: 'ENOTCONN' });
    await run('umount', [directory]);
    await setTimeout(10);
    expect(readFileSync('/proc/self/mounts', 'utf8')).not.toContain(directory);
    const again = await mountAt(directory);
    expect(await readdir(directory)).toContain('a');
    again.kill('SIGINT');
    expect(await ended(again)).toBe(0);
  });
});
