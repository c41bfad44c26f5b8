import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { constants as fileConstants } from 'node:fs';
import { chmod, link, mkdir, open, readFile, rename, rm, stat, symlink, utimes, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { TempSystem } from '../../src/index.js';
import { ended, lockOpen, mountAt as mount, mountObstacle } from '../../src/mounts.js';

const run = promisify(execFile);

const missing = mountObstacle();
if (missing) it.skip(`writes to a mounted container: not here, ${missing}`, () => undefined);

(missing ? describe.skip : describe)('writes to a mounted container', () => {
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

  it('that are large are seen by whoever looks while they are on their way, and by another mount after fsync, a lock or a new name', async () => {
    const other = join(temp.work, 'watching');
    const second = await mountAt(other, '--disable-caching');
    const path = join(folder, 'streamed');
    const writer = await open(path, 'w');
    const content = randomBytes(8 * 300_000);
    let end = 0;
    const writeOn = async (): Promise<Buffer> => {
      await writer.write(content, end, 300_000);
      return content.subarray(0, (end += 300_000));
    };
    expect((await writeOn()).length).toBe((await stat(path)).size);
    expect((await writeOn()).equals(await readFile(path))).toBe(true);
    await writeOn();
    await writer.truncate(end - 1);
    expect((await stat(join(other, 'streamed'))).size).toBe(end - 1);
    await writer.write(content, end - 1, 1, end - 1);
    await lockOpen(writer, '-s');
    const ways = [
      () => writer.sync(),
      () => lockOpen(writer, '-u'),
      () => rename(path, `${path}.moved`),
      () => link(`${path}.moved`, `${path}.linked`),
      () => writer.close(),
    ];
    for (const [i, store] of ways.entries()) {
      const written = await writeOn();
      await store();
      expect((await readFile(join(other, i < 2 ? 'streamed' : 'streamed.moved'))).equals(written)).toBe(true);
    }
    second.kill('SIGTERM');
    expect(await ended(second)).toBe(0);
  });

  let doomedCount = 0;

  /** Writes to a file whose container is destroyed. `error` is that of the write. */
  async function doomedWrite(options: readonly string[] = [], flags = 0) {
    const label = `doomed-${doomedCount++}`;
    await daos('container', 'create', 'tank', label, '--type', 'POSIX');
    const directory = join(temp.work, label);
    const child = await mount(temp, directory, ['tank', label, ...options]);
    const file = await open(join(directory, 'file'), fileConstants.O_WRONLY | fileConstants.O_CREAT | flags);
    await daos('container', 'destroy', 'tank', label, '--force');
    const error = await file.write(Buffer.alloc(200_000)).then(
      () => undefined,
      (failure: unknown) => failure,
    );
    const end = async (): Promise<void> => {
      await file.close().catch(() => undefined);
      child.kill('SIGTERM');
      await ended(child);
    };
    return { file, error, [Symbol.asyncDispose]: end };
  }

  /** A mount buffers only under a lease and a grant. If it has tried to renew them since the destruction, the write itself fails. */
  async function bufferedDoomedWrite(): ReturnType<typeof doomedWrite> {
    for (;;) {
      const doomed = await doomedWrite();
      if (doomed.error === undefined) return doomed;
      await doomed[Symbol.asyncDispose]();
    }
  }

  it.each([
    ['with O_DSYNC', [], fileConstants.O_DSYNC],
    ['with --disable-wb-cache', ['--disable-wb-cache'], 0],
  ])('that cannot be stored fail themselves %s', async (_, options, flags) => {
    await using doomed = await doomedWrite(options, flags);
    expect(doomed.error).toMatchObject({ syscall: 'write' });
    await expect(doomed.file.close()).resolves.toBeUndefined();
  });

  it('that could not be stored fail the close', async () => {
    await using doomed = await bufferedDoomedWrite();
    await expect(doomed.file.close()).rejects.toMatchObject({ syscall: 'close' });
  });

  it('that could not be stored fail the next fsync, also when another process has closed the descriptor since', async () => {
    await using doomed = await bufferedDoomedWrite();
    // it closes what it has inherited, and does not look at the result
    await once(spawn('true', { stdio: ['ignore', 'ignore', 'inherit', doomed.file.fd] }), 'exit');
    await expect(doomed.file.sync()).rejects.toMatchObject({ syscall: 'fsync' });
  });

  const isRoot = process.getuid?.() === 0;
  const unlessRoot = isRoot ? '' : ': not here, only the superuser can be another user';
  (isRoot ? it : it.skip)(`take the set-id bits of a file that another user writes to${unlessRoot}`, async () => {
    const directory = join(temp.work, 'for-all');
    await chmod(temp.work, 0o755);
    const child = await mountAt(directory, '--multi-user');
    const path = join(directory, 'program');
    for (const redirection of ['>>', '1<>']) {
      await writeFile(path, 'x');
      await chmod(path, 0o6777);
      await run('sh', ['-c', `echo changed ${redirection} "$0"`, path], { uid: 65_534, gid: 65_534 });
      expect((await stat(path)).mode & 0o7777).toBe(0o777);
    }
    child.kill('SIGTERM');
    expect(await ended(child)).toBe(0);
  });

  it('leave a folder with the attributes that are stored', async () => {
    const other = join(temp.work, 'asking');
    const second = await mountAt(other, '--disable-caching');
    const at = (name: string): string => join(folder, 'changing', name);
    await mkdir(at(''));
    const changes = [
      () => writeFile(at('a'), ''),
      () => writeFile(at('b'), ''),
      () => rm(at('a')),
      () => chmod(at(''), 0o700),
      () => mkdir(at('c')),
      () => utimes(at(''), 5, 5),
      () => symlink('b', at('d')),
      () => rename(at('b'), at('c/b')),
      () => link(at('c/b'), at('e')),
      () => rm(at('e')),
    ];
    for (const change of changes) {
      await change();
      const [here, stored] = [await stat(at(''), { bigint: true }), await stat(join(other, 'changing'), { bigint: true })];
      expect([here.mode, here.mtimeNs, here.ctimeNs]).toEqual([stored.mode, stored.mtimeNs, stored.ctimeNs]);
    }
    second.kill('SIGTERM');
    expect(await ended(second)).toBe(0);
  });
});
