import { ContextError, describeError } from '@daos/control';
import { VerbFailure, type VerbContext } from '@daos/control/cli';
import { DfsError, type ErrnoName } from '@daos/dfs';

import { daosErrorOf } from './copy/copy_error.js';

const REASONS: Partial<Record<ErrnoName, string>> = {
  ENOENT: 'no such file or directory',
  ENOTDIR: 'not a directory',
  EISDIR: 'is a directory',
  EEXIST: 'file exists',
  ENOTEMPTY: 'directory not empty',
  EPERM: 'operation not permitted; see "daos container get-acl"',
  EACCES: 'permission denied',
  ENOSPC: 'no space left in the pool',
  EDQUOT: 'the container has reached its quota; see "daos container query"',
  ELOOP: 'too many levels of symbolic links',
  ETIMEDOUT: 'the system is not responding; see "dmg system query"',
  EHOSTUNREACH: 'the system is not responding; see "dmg system query"',
};

/** A failure in the form `daos://tank/home/x: no such file or directory`; `advice` says what to do, per errno. */
export function fileFailure(place: string, error: unknown, advice: Partial<Record<ErrnoName, string>> = {}): unknown {
  if (!(error instanceof DfsError)) return error;
  const parts = [REASONS[error.code], advice[error.code]].filter((part) => part !== undefined);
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
