import { statSync } from 'node:fs';
import { dirname } from 'node:path';

/** Identifies the directory of a pid file, under whichever path it is reached. The file records it. */
export function directoryIdOf(pidFile: string): string {
  const { dev, ino } = statSync(dirname(pidFile), { bigint: true });
  return `${dev}:${ino}`;
}

/** A pid file that was copied from a running system names the original's processes. Older versions record no directory. */
export function isCopiedPidFile(pidFile: string, { directory }: { readonly directory?: string | undefined }): boolean {
  return directory !== undefined && directory !== directoryIdOf(pidFile);
}
