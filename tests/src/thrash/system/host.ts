import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync, readdirSync, realpathSync } from 'node:fs';

import { fileSystemSpaceSync } from '@daos/gurt';

const GIB = 2 ** 30;
/** What a local system demands. */
const GIB_PER_RANK = 4;

/** A full host would look like a fault of the product. */
export function requireSpace(dir: string, ranks: number): void {
  const [free, needed] = [fileSystemSpaceSync(dir).freeBytes / GIB, ranks * GIB_PER_RANK];
  if (free < needed)
    throw new Error(`${dir} has ${free.toFixed(1)} GiB free, but ranks=${ranks} needs ${needed}: free some, or set TMPDIR`);
}

/** In a session of its own, so that Ctrl-C does not make it fail. */
export function runTool(...words: string[]): void {
  execFileSync('setsid', ['--wait', ...words]);
}

/** Removes the mounts below a directory, and the loop devices of its files. It asks the kernel, which knows those of interrupted steps too. */
export function releaseBelow(dir: string): void {
  const prefix = `${realpathSync(dir)}/`;
  for (const path of mountPoints().filter((one) => one.startsWith(prefix)))
    release(() => mountPoints().includes(path), ['umount', '--no-canonicalize', '--force', '--lazy', path]);
  for (const name of readdirSync('/sys/block')) release(() => imageOf(name).startsWith(prefix), ['losetup', '--detach', `/dev/${name}`]);
}

/** A further Ctrl-C can still hit the command before it has its session. */
function release(isHeld: () => boolean, words: readonly string[]): void {
  while (isHeld()) if (spawnSync('setsid', ['--wait', ...words], { stdio: ['ignore', 'ignore', 'inherit'] }).signal !== 'SIGINT') return;
}

function mountPoints(): string[] {
  const unescaped = (field = ''): string => field.replace(/\\(\d{3})/g, (_, octal: string) => String.fromCharCode(parseInt(octal, 8)));
  return readFileSync('/proc/self/mounts', 'utf8')
    .split('\n')
    .map((line) => unescaped(line.split(' ')[1]));
}

/** Empty unless it is an attached loop device. */
function imageOf(device: string): string {
  try {
    return readFileSync(`/sys/block/${device}/loop/backing_file`, 'utf8');
  } catch {
    return '';
  }
}
