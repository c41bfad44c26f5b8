import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const PROGRAM = fileURLToPath(new URL('full_disk_program.js', import.meta.url));
/** Runs a command with a small file system on a folder that only the command sees. Needs no privileges, but a kernel that allows it. */
const ON_SMALL_DISK = ['-Urm', 'sh', '-c', 'mount -t tmpfs -o size=16m small "$TMPDIR" && exec "$@"', 'sh'];

describe('the service of a pool whose disk is full', () => {
  const dir = mkdtempSync(join(tmpdir(), 'full-disk-'));
  afterAll(() => rmSync(dir, { recursive: true }));

  const run = (...command: string[]) =>
    spawnSync('unshare', [...ON_SMALL_DISK, ...command], {
      env: { ...process.env, TMPDIR: dir, RDB_ELECTION_TIMEOUT: '1000', D_LOG_MASK: 'CRIT' },
      encoding: 'utf8',
      timeout: 180_000,
    });
  const isPossible = run('true').status === 0;

  (isPossible ? it : it.skip)('refuses changes, loses nothing that it acknowledged, and goes on when there is space again', () => {
    const { status, stdout, stderr } = run(process.execPath, PROGRAM);
    if (status !== 0) throw new Error(`the program ended with ${status}: ${stderr}`);
    expect(JSON.parse(stdout)).toEqual({ refusal: expect.stringMatching(/^(NOSPACE|NOTLEADER)$/) as string, lost: [] });
  });
});
