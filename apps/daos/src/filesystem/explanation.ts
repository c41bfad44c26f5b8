import { derDescription, isDaosError, type DaosError } from '@daos/common';
import { isDfsError } from '@daos/dfs';

/**
 * The failure of the storage behind a file error; undefined when a rule of the file system has refused the call. One errno stands for
 * several causes, such as a full pool and a full disk, so only this error knows the remedy.
 */
export function storageFailureOf(error: unknown): DaosError | undefined {
  // The old versions of a removed file are gone, which is no failure of the storage.
  if (isDfsError(error, 'ESTALE') && isDaosError(error.cause, 'EP_OLD')) return undefined;
  const cause = isDfsError(error) ? error.cause : error;
  // Conditional updates enforce the rules about names.
  return isDaosError(cause) && !['NONEXIST', 'EXIST'].includes(cause.der) ? cause : undefined;
}

/** What that failure says beyond its status. */
export function explanationOf(error: unknown): string | undefined {
  const failure = storageFailureOf(error);
  return !failure || failure.der === 'UNKNOWN' || failure.detail === derDescription(failure.der) ? undefined : failure.detail || undefined;
}
