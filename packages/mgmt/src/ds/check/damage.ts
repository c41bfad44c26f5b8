import { mkdir, rename } from 'node:fs/promises';
import { existsSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';

import { isDaosError } from '@daos/common';
import { errorMessage, syncFolder } from '@daos/gurt';

/** Describes why files cannot be opened. Throws errors that say nothing against the files: a newer format, a lack of resources. */
export function damageOf(error: unknown): string {
  if (isDaosError(error, 'DF_INCOMPT', 'BUSY', 'NOMEM', 'NOSPACE', 'NO_PERM')) throw error;
  return errorMessage(error);
}

/** Moves files, in order, into a new directory `retired-<time>` beside them, which is removed with the pool. Missing ones are skipped. */
export async function retire(paths: readonly string[]): Promise<void> {
  const name = `retired-${Date.now()}`;
  for (const path of paths.filter((each) => existsSync(each))) {
    const directory = join(dirname(path), name);
    await mkdir(directory, { recursive: true });
    await rename(path, join(directory, basename(path)));
    await syncFolder(directory);
    await syncFolder(dirname(path));
  }
}
