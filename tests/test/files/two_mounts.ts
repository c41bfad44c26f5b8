import { execFile, type ChildProcess } from 'node:child_process';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { TempSystem, type TempSystemOptions } from '../../src/temp_system.js';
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

interface Setup {
  readonly system?: TempSystemOptions;
  /** Options of `daos container create`; without them the mounts show the default container. */
  readonly container?: readonly string[];
  /** Options of each `dfuse`. By default the second one caches nothing. */
  readonly first?: readonly string[];
  readonly second?: readonly string[];
}

/** For the tests of a `describe`: one container, mounted as `first` and as `second`. Programs are in Python. */
export function withTwoMounts({ system, container, first = [], second = ['--disable-caching'] }: Setup = {}): {
  readonly temp: () => TempSystem;
  readonly told: (program: string) => Promise<unknown>;
  readonly firstPid: () => number | undefined;
} {
  let temp: TempSystem;
  let mounts: ChildProcess[];
  let count = 0;

  beforeAll(async () => {
    temp = await TempSystem.start({ targets: 1, ...system });
    const label = container ? 'shared' : 'home';
    if (container) expect(await temp.daos(['container', 'create', 'tank', label, '--type=POSIX', ...container])).toMatchObject({ code: 0 });
    mounts = await Promise.all([
      mountAt(temp, join(temp.work, 'first'), ['tank', label, ...first, ...(isRoot ? ['-M'] : [])]),
      mountAt(temp, join(temp.work, 'second'), ['tank', label, ...second]),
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
