import { execFile, type ChildProcess } from 'node:child_process';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { TempSystem } from '../../src/index.js';
import { ended, mountAt } from '../../src/mounts.js';

const run = promisify(execFile);

export const isRoot = process.getuid?.() === 0;

/** What all programs begin with. `other` is their folder in the second mount; `tell` gives the test a result. */
const PRELUDE = `
import ctypes, errno, fcntl, json, mmap, os, struct, sys
libc = ctypes.CDLL(None, use_errno=True)
other = sys.argv[1]
def store(name, text=''):
    with open(name, 'w') as file: file.write(text)
def tried(call):
    try: return call()
    except OSError as error: return errno.errorcode[error.errno]
def tell(*results): print(json.dumps(results))
`;

/** For the tests of a `describe`: one container as `first`, with the kernel's caches, and as `second`, without. Programs are in Python. */
export function withTwoMounts(): {
  readonly temp: () => TempSystem;
  readonly told: (program: string) => Promise<unknown>;
  readonly firstPid: () => number | undefined;
} {
  let temp: TempSystem;
  let mounts: ChildProcess[];
  let count = 0;

  beforeAll(async () => {
    temp = await TempSystem.start({ targets: 1 });
    mounts = await Promise.all([
      mountAt(temp, join(temp.work, 'first'), ['tank', 'home', ...(isRoot ? ['-M'] : [])]),
      mountAt(temp, join(temp.work, 'second'), ['tank', 'home', '--disable-caching']),
    ]);
  });
  afterAll(async () => {
    for (const mount of mounts) mount.kill('SIGINT');
    await Promise.all(mounts.map(ended));
    await temp.remove();
  });

  /** Runs a program in a new folder of the first mount; the result is what it tells. */
  async function told(program: string): Promise<unknown> {
    const name = String(++count);
    const cwd = join(temp.work, 'first', name);
    await mkdir(cwd);
    return JSON.parse((await run('python3', ['-c', PRELUDE + program, join(temp.work, 'second', name)], { cwd })).stdout);
  }

  return { temp: () => temp, told, firstPid: () => mounts[0]?.pid };
}
