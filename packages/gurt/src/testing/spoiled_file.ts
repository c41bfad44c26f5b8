import { closeSync, constants, openSync, readFileSync, readdirSync, readlinkSync } from 'node:fs';

const OPEN_FILES = '/proc/self/fd';

/**
 * From now on whoever in this process has opened `path` to write durably (O_DSYNC) cannot, until it is opened again. LMDB writes the
 * header of its files so. Returns how many places that are.
 */
export function spoilDurableWrites(path: string): number {
  const found = readdirSync(OPEN_FILES).filter((fd) => targetOf(fd) === path && (flagsOf(fd) & constants.O_DSYNC) !== 0);
  for (const fd of found) {
    closeSync(Number(fd));
    // takes the lowest free number: that one, or others before it
    while (openSync('/dev/null', 'r') < Number(fd));
  }
  return found.length;
}

function targetOf(fd: string): string | undefined {
  try {
    return readlinkSync(`${OPEN_FILES}/${fd}`);
  } catch {
    return undefined;
  }
}

function flagsOf(fd: string): number {
  const [, octal = '0'] = /^flags:\s+(\d+)/m.exec(readFileSync(`/proc/self/fdinfo/${fd}`, 'utf8')) ?? [];
  return parseInt(octal, 8);
}
