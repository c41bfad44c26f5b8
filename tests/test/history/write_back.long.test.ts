import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { appendFile, open, readFile, readdir, stat, writeFile } from 'node:fs/promises';
import { constants } from 'node:os';
import { createInterface } from 'node:readline';

import { TempSystem } from '../../src/index.js';
import { ended, mountAt, mountObstacle } from '../../src/mounts.js';
import { Site } from './site.js';

const [SHORT, LONG] = ['short', 'long\n'.repeat(2000)];
const HOLD_LOCK = `
import contextlib, fcntl, os, sys
fd = os.open(sys.argv[1], os.O_RDWR)
fcntl.lockf(fd, fcntl.LOCK_EX)
input('locked\\n')
with contextlib.suppress(OSError): os.close(fd)
input('closed\\n')`;
const TRY_LOCK = `
import fcntl, os, sys
try: fcntl.lockf(os.open(sys.argv[1], os.O_RDWR), fcntl.LOCK_EX | fcntl.LOCK_NB)
except BlockingIOError: print('busy')
else: print('free')`;

(mountObstacle() === undefined ? describe : describe.skip)('a mount with the write-back cache, after a rollback', () => {
  let site: Site, dfuse: ChildProcess, name: string, path: string;
  let count = 0;
  const rollBack = () => site.done(`container rollback tank home --snap ${name} --force`);

  async function replaceAfterSnapshot(before: string, after: string) {
    path = site.path(`m/${(name = `file${++count}`)}`);
    await writeFile(path, before);
    await site.done(`container create-snap tank home --snap ${name}`);
    await writeFile(path, after);
  }

  beforeAll(async () => {
    site = await Site.of(await TempSystem.shared());
    dfuse = await mountAt(site.temp, site.path('m'), ['tank', 'home', '--enable-wb-cache']);
  });
  afterAll(async () => {
    dfuse.kill();
    await ended(dfuse);
    await site.close();
  });

  it.each([
    ['longer', LONG, SHORT],
    ['shorter', SHORT, LONG],
  ])('reads a file that has become %s, and appends to its end', async (_, before, after) => {
    await replaceAfterSnapshot(before, after);
    await rollBack();
    expect(await readFile(path, 'utf8')).toBe(before);
    await appendFile(path, 'more');
    expect(await site.done(`filesystem cat daos://tank/home/${name}`)).toBe(`${before}more`);
  });

  it('has the new size of a file that a listing finds first, each time', async () => {
    await replaceAfterSnapshot(LONG, SHORT);
    for (let turn = 0; turn < 2; turn++) {
      await rollBack();
      await readdir(site.path('m'));
      expect((await stat(path)).size).toBe(LONG.length);
      await writeFile(path, SHORT);
    }
  });

  it('does not read through a descriptor with the old size, whose lock ends with it', async () => {
    await replaceAfterSnapshot(LONG, SHORT);
    const file = await open(path);
    const canLock = () => spawnSync('flock', ['--timeout=2', path, 'true']).status === 0;
    try {
      expect(spawnSync('flock', ['0'], { stdio: [file.fd] }).status).toBe(0);
      await rollBack();
      const read = () => file.read(Buffer.alloc(100), 0, 100, 0);
      await expect(read()).rejects.toMatchObject({ errno: -constants.errno.ESTALE });
      expect(await readFile(path, 'utf8')).toBe(LONG);
      await expect(read()).rejects.toMatchObject({ errno: -constants.errno.ESTALE });
      expect(canLock()).toBe(false);
    } finally {
      await file.close();
    }
    expect(canLock()).toBe(true);
  });

  it('releases a POSIX lock when its descriptor is closed, while its process goes on', async () => {
    await replaceAfterSnapshot(LONG, SHORT);
    const holder = spawn('python3', ['-uc', HOLD_LOCK, path], { stdio: ['pipe', 'pipe', 'inherit'] });
    const lines = createInterface({ input: holder.stdout })[Symbol.asyncIterator]();
    const tryLock = () => spawnSync('python3', ['-c', TRY_LOCK, path], { encoding: 'utf8' }).stdout.trim();
    try {
      expect((await lines.next()).value).toBe('locked');
      await rollBack();
      expect(await readFile(path, 'utf8')).toBe(LONG);
      expect(tryLock()).toBe('busy');
      holder.stdin.write('\n');
      expect((await lines.next()).value).toBe('closed');
      expect(tryLock()).toBe('free');
    } finally {
      holder.kill();
      await ended(holder);
    }
  });
});
