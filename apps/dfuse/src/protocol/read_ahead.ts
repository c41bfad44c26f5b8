import { readFile, writeFile } from 'node:fs/promises';

/**
 * So far ahead the kernel reads for a program that reads on and on. Engine, mount and program each copy every byte: with several transfers
 * under way none of them waits for another.
 */
const READ_AHEAD_KIB = 8192;

/**
 * Lets the kernel read further ahead than the 128 KiB that it allows a mount by itself. For the superuser: others may not, and keep what
 * there is. Asks nothing of the mount, which this process serves.
 */
export async function widenReadAhead(directory: string): Promise<void> {
  const device = deviceOf(directory, await readFile('/proc/self/mountinfo', 'utf8'));
  if (device === undefined) return;
  await writeFile(`/sys/class/bdi/${device}${device.startsWith('0:') ? '' : '-fuseblk'}/read_ahead_kb`, String(READ_AHEAD_KIB));
}

/** The number of the device that is mounted at a folder, in the kernel's table of mounts. */
export function deviceOf(directory: string, mounts: string): string | undefined {
  // the table writes blanks as octal numbers
  const written = directory.replace(/[ \t\n\\]/g, (char) => `\\${char.charCodeAt(0).toString(8).padStart(3, '0')}`);
  const fields = mounts.split('\n').map((line) => line.split(' '));
  // of several at one place the last one is seen
  return fields.findLast((line) => line[4] === written)?.[2];
}
