import { isDaosError, pause, type RetryClock } from '@daos/common';
import { RateLimit, errorMessage, getLogger } from '@daos/gurt';

import { DfsError } from '../../error.js';
import type { VfsStore } from './store.js';

const log = getLogger('dfs');
const delays = new RateLimit(60_000);

/** Most attempts have retried for a minute by themselves. This slows those down that fail at once. */
const PAUSE_MS = 500;
/** Access is revoked, the container is destroyed, or another client has removed or taken a key. */
const REFUSED = ['NO_PERM', 'CONT_DESTROYING', 'NONEXIST', 'EXIST'] as const;
/** No state of the system accepts the request. */
const INVALID = ['INVAL', 'IO_INVAL', 'KEY2BIG', 'REC2BIG', 'OVERFLOW', 'PROTO', 'NOSYS', 'NOTSUPPORTED'] as const;

export interface PersistHost {
  readonly store: Pick<VfsStore, 'isRevoked'>;
  readonly clock: RetryClock;
}

/** Whether a modification that has failed with this error can succeed later: when the servers are back, or space was freed. */
export async function canPass(store: PersistHost['store'], error: unknown): Promise<boolean> {
  const cause = error instanceof DfsError ? error.cause : error;
  if (!isDaosError(cause) || [...REFUSED, ...INVALID].some((der) => cause.der === der)) return false;
  // A call also ends with DER_NO_HDL when its deadline passes before it has reconnected.
  return cause.der !== 'NO_HDL' || !(await store.isRevoked());
}

export interface PersistRules {
  /** False ends the attempts with this error. */
  readonly isWanted?: (error: unknown) => boolean;
  /** Called before each pause. */
  readonly onDelay?: () => void;
}

/** Repeats an attempt, without a deadline, while its failure `canPass`. */
export async function persist<T>(
  { store, clock }: PersistHost,
  attempt: () => Promise<T>,
  { isWanted, onDelay }: PersistRules = {},
): Promise<T> {
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (isWanted?.(error) === false || !(await canPass(store, error))) throw error;
      delays.run('', () => log.warn(`changes cannot be stored yet; they are kept and retried: ${errorMessage(error)}`));
    }
    onDelay?.();
    await pause(PAUSE_MS, undefined, clock);
  }
}
