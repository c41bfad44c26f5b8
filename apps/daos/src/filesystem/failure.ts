import type { DaosError } from '@daos/common';
import { ContextError, describeError } from '@daos/control';
import { VerbFailure, type VerbContext } from '@daos/control/cli';
import { DfsError, type ErrnoName } from '@daos/dfs';

import { daosErrorOf } from './copy/copy_error.js';
import { storageFailureOf } from './explanation.js';

const REASONS: Partial<Record<ErrnoName, string>> = {
  ENOENT: 'no such file or directory',
  ENOTDIR: 'not a directory',
  EISDIR: 'is a directory',
  EEXIST: 'file exists',
  ENOTEMPTY: 'directory not empty',
  EPERM: 'operation not permitted',
  EACCES: 'permission denied',
  ENOSPC: 'no space left',
  EDQUOT: 'quota exceeded',
  ESTALE: 'stale file handle',
  ELOOP: 'too many levels of symbolic links',
};

const UNRESPONSIVE = 'the system is not responding; see "dmg system query"';
/** For failures of the storage that name no remedy themselves. */
const REMEDIES: Partial<Record<DaosError['der'], string>> = {
  NO_PERM: 'see "daos container get-acl"',
  TIMEDOUT: UNRESPONSIVE,
  UNREACH: UNRESPONSIVE,
};

/**
 * A failure in the form `daos://tank/home/x: no such file or directory`. `advice` says what to do when a rule of the file system has refused
 * the call with that errno; it never applies to a failure of the storage.
 */
export function fileFailure(place: string, error: unknown, advice: Partial<Record<ErrnoName, string>> = {}): unknown {
  if (!(error instanceof DfsError)) return error;
  const storage = storageFailureOf(error);
  const explained = storage ? [storage.message, REMEDIES[storage.der]] : [advice[error.code] ?? error.detail];
  const parts = [REASONS[error.code], ...explained].filter(Boolean);
  const text = `${place}: ${parts.length === 0 ? error.message : parts.join('; ')}`;
  return new VerbFailure(new Error(text), null, new ContextError(text, daosErrorOf(error)));
}

/** Makes a rejection handler out of `fileFailure`. */
export function failPlace(place: string, advice?: Partial<Record<ErrnoName, string>>): (error: unknown) => never {
  return (error) => {
    throw fileFailure(place, error, advice);
  };
}

/** Does something to each word. What fails is told, the others are done; rejects at the end when anything failed. */
export async function forEachWord(context: VerbContext, words: readonly string[], work: (word: string) => Promise<void>): Promise<void> {
  const failures: unknown[] = [];
  for (const word of words) {
    try {
      await work(word);
    } catch (error) {
      if (context.signal.aborted || words.length === 1) throw error;
      context.io.error(describeError(error instanceof VerbFailure ? error.failure : error));
      failures.push(error);
    }
  }
  if (failures.length > 0) throw new Error(`${failures.length} of ${words.length} failed, named above`);
}
