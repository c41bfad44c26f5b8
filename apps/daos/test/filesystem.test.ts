import { execFileSync } from 'node:child_process';
import { DaosError } from '@daos/common';
import { DfsError } from '@daos/dfs';

import { dataRuns, SparseFile } from '../src/filesystem/copy/holes.js';
import { humanSize, modeText, shown, timeText } from '../src/filesystem/entries.js';
import { fileFailure } from '../src/filesystem/failure.js';
import { daos, fakeSystem } from './fake_daos.js';

describe('a place in a container', () => {
  const refused = async (...argv: string[]): Promise<string> => {
    const { code, err } = await daos(fakeSystem(), 'fs', ...argv);
    expect(code).toBe(1);
    return err;
  };

  it('is explained when it is written wrongly, before anything is asked for', async () => {
    const system = fakeSystem({ initFailure: new Error('not to be reached') });
    expect((await daos(system, 'fs', 'put', 'x', 'tank/home')).err).toContain('write daos://POOL/CONTAINER/PATH, as in daos://tank/home');
    expect((await daos(system, 'fs', 'put', 'daos://a/b', 'daos://a/b')).err).toContain('"put" takes local files');
    expect((await daos(system, 'fs', 'chown', 'nosuchuser', 'daos://a/b/x')).err).toContain(
      'unknown user "nosuchuser" on this host; use numeric IDs',
    );
    expect((await daos(system, 'fs', 'chmod', '9', 'daos://a/b/x')).err).toContain('invalid mode: "9"; give it in octal digits');
    expect((await daos(system, 'fs', 'cat', 'daos://a/b/x', '-j')).err).toContain('--json cannot be used');
  });

  it('that does not exist is answered with the command that shows what does', async () => {
    expect(await refused('ls', 'daos://none/c1')).toContain('no pool "none" ("daos pool list" lists them): DER_NONEXIST(-1005)');
    expect(await refused('ls', 'daos://dp/none')).toContain('no container "none" in pool dp ("daos container list dp" lists them)');
    expect(await refused('ls', 'daos://dp/c1')).toContain('container "c1" has no file system: it is not of type POSIX');
  });
});

describe('verbs of DAOS', () => {
  it('are refused as DAOS refuses them', async () => {
    const run = async (...argv: string[]): Promise<string> => (await daos(fakeSystem(), 'fs', ...argv)).err;
    expect(await run('get-attr', 'dp', 'f1')).toBe(
      'ERROR: daos: If not using --path, --dfs-path must be specified along with pool/container IDs\n',
    );
    expect(await run('chmod', 'dp', 'f1', '--dfs-path', '/big')).toBe("ERROR: daos: the required flag `-m, --mode' was not specified\n");
    expect(await run('chmod', 'dp', 'f1', '--dfs-path', '/big', '-m', '9999')).toBe(
      'ERROR: daos: invalid argument for flag `-m, --mode\' (expected main.ModeBitsFlag): invalid mode: "9999"\n',
    );
    expect(await run('check', 'dp', 'f1', '--flags', 'bogus')).toContain(
      '(expected main.FsCheckFlag): unknown filesystem check flags: "bogus"',
    );
    expect(await run('query')).toBe('ERROR: daos: the required argument `path` was not provided\n');
  });

  it('that only a mount can do say so elsewhere', async () => {
    const { code, out } = await daos(fakeSystem(), 'fs', 'query', '/tmp', '-j');
    expect({ code, ...JSON.parse(out) }).toEqual({
      code: 1,
      response: null,
      status: -1025,
      error: expect.stringContaining('failed to query /tmp: DER_MISC(-1025): Miscellaneous error'),
    });
  });
});

it('tells what failed about which file, and what to do', () => {
  expect(fileFailure('daos://t/h/x', new DfsError('ENOENT', 'open', '/x'))).toMatchObject({
    message: 'daos://t/h/x: no such file or directory',
  });
  expect(fileFailure('daos://t/h/x', new DfsError('EBUSY', 'remove', '/'), { EBUSY: 'the root' })).toMatchObject({
    message: 'daos://t/h/x: the root',
  });
  const stale = new DfsError('ESTALE', 'read', '/x', 'it was removed', { cause: new DaosError('EP_OLD', 'aggregated') });
  expect(fileFailure('daos://t/h/x', stale)).toMatchObject({ message: 'daos://t/h/x: stale file handle; it was removed' });
  const other = new Error('x');
  expect(fileFailure('daos://t/h/x', other)).toBe(other);
});

it('shows modes, sizes, times and names as other tools do', () => {
  expect([0o40755, 0o100640, 0o120777, 0o104711, 0o102644].map(modeText)).toEqual([
    'drwxr-xr-x',
    '-rw-r-----',
    'lrwxrwxrwx',
    '-rws--x--x',
    '-rw-r-Sr--',
  ]);
  expect([0, 1023, 1024, 1500, 10_240, 20_000_000, 1n << 50n].map(humanSize)).toEqual(['0', '1023', '1.0K', '1.5K', '10K', '20M', '1.0P']);
  expect(timeText(1_700_000_000_000_000_001n, true)).toMatch(/^2023-11-1\d \d\d:\d\d:20\.000000001$/);
  expect(timeText(9_000_000_000_000_000n * 1_000_000_000n)).toMatch(/^285200616-07-2\d /);
  expect(timeText(-(2n ** 63n) * 1_000_000_000n)).toMatch(/^-292277022657-01-2\d /);
  expect(shown('a\nb\u001b[31mü')).toBe('a\\x0ab\\x1b[31mü');
});

describe('holes', () => {
  it('are runs of zeros that begin where the storage can leave them out', () => {
    const data = Buffer.alloc(40);
    expect(dataRuns(data, 8)).toEqual([]);
    data[9] = 1;
    data[39] = 1;
    expect(dataRuns(data, 8)).toEqual([
      [8, 16],
      [32, 40],
    ]);
    expect(dataRuns(Buffer.alloc(5, 1), 8)).toEqual([[0, 5]]);
  });

  it('are not written, and the size is right nevertheless', async () => {
    const done: string[] = [];
    const file = new SparseFile(
      {
        write: async (data, offset) => void done.push(`write ${data.length} at ${offset}`),
        truncate: async (size) => void done.push(`size ${size}`),
        close: async () => undefined,
      },
      8,
    );
    await file.write(Buffer.concat([Buffer.alloc(8, 1), Buffer.alloc(16), Buffer.alloc(8, 1)]), 100);
    await file.complete(132);
    expect(done).toEqual(['write 8 at 100', 'write 8 at 124']);
    await file.complete(500);
    expect(done.at(-1)).toBe('size 500');
  });
});

it('completes its own commands in bash', async () => {
  const { out } = await daos(fakeSystem(), 'completion', 'bash');
  const ask = `${out}\nCOMP_WORDS=(daos fs m); COMP_CWORD=2; _daos_complete; echo "\${COMPREPLY[@]}"`;
  expect(execFileSync('bash', ['-c', ask], { encoding: 'utf8' })).toBe('mkdir mv\n');
  expect((await daos(fakeSystem(), 'completion', 'fish')).err).toContain('supported shells are bash and zsh');
});
