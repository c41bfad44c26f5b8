import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync, realpathSync } from 'node:fs';
import { constants } from 'node:os';
import { basename, dirname, join, resolve } from 'node:path';
import { promisify } from 'node:util';

const run = promisify(execFile);

/** The second is that of root's mounts with `--async`. */
export const DFUSE_TYPES = ['fuse.daos', 'fuseblk.daos'];
const COMMAND_TIMEOUT_MS = 10_000;
/** Exits with the errno of statfs(2), which the kernel never serves from its cache. */
const STATFS_PROGRAM = 'fs.statfs(process.argv[1], (error) => process.exit(error ? -error.errno : 0))';

interface MountEntry {
  readonly source: string;
  readonly type: string;
  readonly options: readonly string[];
}

/**
 * Makes a directory ready for a dfuse mount of `source`, and returns its canonical path. A mount of that source which this user's killed
 * dfuse left there is removed. Throws if the directory has any other dfuse mount, or a dead mount of something else.
 */
export async function prepareMountPoint(path: string, source: string): Promise<string> {
  const directory = canonical(resolve(path));
  const isRoot = process.getuid?.() === 0;
  const [command, ...args] = isRoot ? (['umount', '-c', '-l'] as const) : (['fusermount3', '-u', '-z'] as const);
  for (const mount of mountsAt(directory).reverse()) {
    const isStale = mount.type.startsWith('fuse') && (await statfsErrno(directory)) === constants.errno.ENOTCONN;
    if (!isStale && !mount.type.endsWith('.daos')) break;
    const isOwn = DFUSE_TYPES.includes(mount.type) && mount.source === source && mount.options.includes(`user_id=${process.getuid?.()}`);
    if (!isStale) throw new Error(`${directory} is in use: ${mount.source} is mounted there; unmount it, or choose another directory`);
    if (!isOwn)
      throw new Error(`${directory} is a stale mount of ${mount.source}; remove it with: ${command} ${args.join(' ')} ${directory}`);
    await run(command, [...args, directory], { timeout: COMMAND_TIMEOUT_MS });
  }
  mkdirSync(directory, { recursive: true });
  return realpathSync.native(directory);
}

/** The mounts on a canonical path; the last one is visible. */
export function mountsAt(directory: string): MountEntry[] {
  // the table escapes white space and backslashes in octal
  const decode = (field: string): string => field.replace(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(parseInt(octal, 8)));
  return readFileSync('/proc/self/mounts', 'utf8')
    .split('\n')
    .map((line) => line.split(' ').map(decode))
    .filter(([, target]) => target === directory)
    .map(([source = '', , type = '', options = '']) => ({ source, type, options: options.split(',') }));
}

/** Resolves symbolic links as far as possible: the end of the path may be missing, or a dead mount. */
function canonical(path: string): string {
  try {
    return realpathSync.native(path);
  } catch {
    return join(canonical(dirname(path)), basename(path));
  }
}

/** 0 if statfs(2) succeeds, and undefined without a reply. Asked by a child process, because a paused FUSE server would block this one for ever. */
export function statfsErrno(directory: string): Promise<number | undefined> {
  return run(process.execPath, ['-e', STATFS_PROGRAM, directory], { timeout: COMMAND_TIMEOUT_MS, killSignal: 'SIGKILL' }).then(
    () => 0,
    ({ code }: { code?: unknown }) => (typeof code === 'number' ? code : undefined),
  );
}
