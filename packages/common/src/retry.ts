import { systemClock, type Backoff, type Clock } from '@daos/gurt';

import type { DerName } from './der.js';
import { errnoNameOf } from './disk_error.js';
import { DaosError, isDaosError } from './error.js';

/** The connection could not be made, broke, or leads to another engine that has taken over the address. */
const DISCONNECTED = ['UNREACH', 'HG', 'BAD_TARGET'] as const;
const SILENT = [...DISCONNECTED, 'OOG', 'TIMEDOUT', 'NOREPLY'] as const;
const UNREACHABLE = [...SILENT, 'CANCELED', 'GRPVER', 'EXCLUDED'] as const;
const TRANSIENT = [...UNREACHABLE, 'AGAIN', 'BUSY', 'NOTLEADER'] as const;
const DAMAGED = ['CSUM', 'NVME_IO', 'DATA_LOSS', 'TX_UNCERTAIN'] as const;
const CONTENDED = ['INPROGRESS', 'UPDATE_AGAIN', 'OVERLOAD_RETRY'] as const;

/** Every class of errors that decides about a retry or a failover. The first group is general; the second is the policy of one caller each. */
const CLASSES = {
  /** The engine may listen at another address now. An address that has vanished does not reset its connections: they time out. */
  isMisaddressed: [...DISCONNECTED, 'OOG', 'TIMEDOUT'],
  /** The engine may still be starting. */
  isNotListening: [...DISCONNECTED, 'TIMEDOUT'],
  /** A replicated service has no reachable leader for now. */
  isLeaderless: [...DISCONNECTED, 'TIMEDOUT', 'NOTLEADER'],
  /** One peer did not reply; another one may. */
  isSilent: SILENT,
  /** No reply came, or the peer has another view of the system. The request may or may not have been executed. */
  isUnreachable: UNREACHABLE,
  /** The same request may succeed later. */
  isTransient: TRANSIENT,
  /** One replica cannot deliver the data; another one may. */
  isDamaged: DAMAGED,

  /** Object I/O: refresh the pool map, then retry. */
  needsMapRefresh: [...UNREACHABLE, 'STALE'],
  /** Object I/O: retry with the same pool map. */
  isTargetBusy: [...CONTENDED, 'TX_BUSY', 'TX_RESTART', 'CHKPT_BUSY', 'NOTLEADER', 'AGAIN'],
  /** Object I/O: the modification may have been applied, or may still be. */
  isUpdateUndecided: ['HG', 'OOG', 'TIMEDOUT', 'NOREPLY', 'CANCELED', 'HLC_SYNC', 'INPROGRESS'],
  /** Two-phase commit: a participant did not vote. */
  isParticipantSilent: [...DISCONNECTED, 'OOG', 'TIMEDOUT', 'CANCELED', 'GRPVER'],
  /** Two-phase commit: a participant refused for now, not because of the transaction's content. */
  isParticipantBusy: ['INPROGRESS', 'AGAIN', 'TX_RESTART'],
  /** Rebuild: a target retries the same step. */
  canRetryRebuildStep: [...CONTENDED, 'TX_BUSY', 'BUSY', 'AGAIN', 'NOMEM'],
  /** Rebuild: the leader starts another run. */
  canRetryRebuildRun: [...TRANSIENT, ...CONTENDED, 'TX_RESTART', 'STALE', 'NONEXIST', 'SHUTDOWN', 'NOMEM', 'VOS_PARTIAL_UPDATE'],
  /** Pool service: the outcome is unknown, or a resend may change it. DER_BUSY and DER_AGAIN are decisions. */
  isServiceOpUndecided: [...UNREACHABLE, 'NOTLEADER', 'SHUTDOWN', 'NOSPACE'],
  /** Management RPC of a client: ask another engine. */
  canAskAnotherEngine: [...DISCONNECTED, 'OOG', 'TIMEDOUT', 'CANCELED', 'EXCLUDED', 'AGAIN', 'BUSY', 'IO', 'AGENT_COMM', 'SHUTDOWN'],
  /** Pool request of the control plane: retry when engines, leaders and group maps have settled. */
  isSystemSettling: ['UNREACH', 'OOG', 'TIMEDOUT', 'GRPVER', 'EXCLUDED', 'AGAIN'],
  /** dRPC to an engine: the connection may have failed, so the outcome is unknown. */
  isDrpcUnanswered: ['UNREACH', 'TIMEDOUT', 'CANCELED', 'IO', 'PROTO'],
  /** Bulk commands: give up, because every further item would wait for the same failure. */
  isSystemLost: [...DISCONNECTED, 'OOG', 'TIMEDOUT', 'EXCLUDED', 'NO_HDL', 'AGENT_COMM', 'SHUTDOWN', 'CONT_DESTROYING'],
} as const satisfies Record<string, readonly DerName[]>;

/** A predicate for each class: `Retry.isSilent(error)`. */
export const Retry = Object.fromEntries(
  Object.entries(CLASSES).map(([name, members]) => [name, (error: unknown): boolean => isDaosError(error, ...members)]),
) as Readonly<Record<keyof typeof CLASSES, (error: unknown) => boolean>>;

/** `Retry.isUnreachable`, as a type guard. */
export function isUnreachable(error: unknown): error is DaosError {
  return Retry.isUnreachable(error);
}

/** The peer's host is up, and nothing listens on the port. False for a refusal that a peer reports of another one. */
export function isConnectionRefused(error: unknown): boolean {
  return isDaosError(error, 'UNREACH') && errnoNameOf(error) === 'ECONNREFUSED';
}

/** `Retry.isTransient`, as a type guard. */
export function isTransient(error: unknown): error is DaosError {
  return Retry.isTransient(error);
}

/** What waiting needs of a clock. */
export type RetryClock = Pick<Clock, 'monotonicMs' | 'setTimer'>;

/** When and how long something is tried again. */
export interface RetryRules {
  /** The pause before each next try. */
  readonly pauses: Pick<Backoff, 'nextMs'>;
  /** Failures that may pass. Default `isTransient`. */
  readonly mayPass?: ((error: unknown) => boolean) | undefined;
  /** For all tries and pauses together; a running try is not cut short. Default: no end. */
  readonly timeoutMs?: number | undefined;
  readonly triesMax?: number | undefined;
  /** Ends a pause at once, with DER_CANCELED. */
  readonly signal?: AbortSignal | undefined;
  /** The caller is closing: its last failure is thrown. Asked before and after each pause. */
  readonly isOver?: (() => boolean) | undefined;
  readonly clock?: RetryClock | undefined;
}

/**
 * Tries until it succeeds, or throws the last failure when that does not pass or no more time is left. Each try hears how many ms are
 * left.
 */
export async function retrying<T>(rules: RetryRules, attempt: (leftMs: number) => Promise<T>): Promise<T> {
  const { pauses, mayPass = isTransient, timeoutMs = Infinity, triesMax = Infinity, signal, isOver, clock = systemClock } = rules;
  const endMs = clock.monotonicMs() + timeoutMs;
  let reason: DaosError | undefined;
  for (let tries = 1; ; tries++) {
    try {
      return await attempt(Math.ceil(endMs - clock.monotonicMs()));
    } catch (error) {
      if (tries >= triesMax || !mayPass(error) || isOver?.()) throw error;
      const pauseMs = pauses.nextMs();
      if (clock.monotonicMs() + pauseMs >= endMs) throw explainTimeout(error, reason);
      if (isDaosError(error) && error.der !== 'TIMEDOUT') reason = error;
      await pause(pauseMs, signal, clock);
      if (signal?.aborted) throw new DaosError('CANCELED', 'the operation was aborted', { cause: error });
      if (isOver?.()) throw error;
    }
  }
}

/**
 * The last attempt has only the rest of the time, so its timeout says little: `reason` is why it was a retry. The error stays
 * DER_TIMEDOUT, because that attempt may have been executed.
 */
function explainTimeout(error: unknown, reason: DaosError | undefined): unknown {
  if (!reason || !isDaosError(error, 'TIMEDOUT')) return error;
  return new DaosError('TIMEDOUT', `${error.detail}; an earlier attempt failed with ${reason.message}`, { cause: reason });
}

/** Ends early when the signal aborts. */
export function pause(ms: number, signal?: AbortSignal, clock: RetryClock = systemClock): Promise<void> {
  if (signal?.aborted) return Promise.resolve();
  return new Promise((resolve) => {
    const end = (): void => {
      timer.cancel();
      signal?.removeEventListener('abort', end);
      resolve();
    };
    const timer = clock.setTimer(ms, end);
    signal?.addEventListener('abort', end, { once: true });
  });
}
