import { existsSync, readFileSync } from 'node:fs';

import { replaceFile } from '@daos/gurt';

/** A small file in the system's directory. Empty if it is missing. */
export function readState(path: string): string {
  return existsSync(path) ? readFileSync(path, 'utf8') : '';
}

/** Durable when it resolves. A file that is up to date is left alone, so a system also starts on a full disk. */
export async function writeState(path: string, text: string, mode = 0o600): Promise<void> {
  if (readState(path) !== text) await replaceFile(path, text, mode);
}
