import { setMaxListeners } from 'node:events';

import { Backoff, systemClock, type Timer } from '@daos/gurt';

import { isDaosError } from './error.js';
import type { RetryClock } from './retry.js';

/** A rank that has not replied for this long is joined by the next one. */
const HEDGE_AFTER_MS = 200;
/** After a rank has declined, while others are still silent. */
const PAUSES = { zeros: 1, firstMs: 100, factor: 2, maxMs: 1000 };

/** Where a hedged request goes, and for how long. */
export interface HedgeRules {
  /** The rank that is asked first. */
  readonly first: number;
  /** A rank to ask beside those that have not replied yet; undefined if there is none for now. */
  readonly next: (pending: ReadonlySet<number>) => number | undefined;
  /** Failures after which another rank may succeed. */
  readonly mayPass: (error: unknown) => boolean;
  /** No rank is added later. The attempts must end by then of their own accord. */
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
  readonly clock?: RetryClock | undefined;
}

type Outcome<T> = { readonly rank: number } & ({ readonly value: T } | { readonly error: unknown });

/**
 * Sends a request to one rank, and for as long as that is silent to others too (Dean and Barroso, "The Tail at Scale"). A slow rank keeps
 * its request, and never has two at once. So the request must be a query, or one that only a leader executes.
 *
 * Returns the first success. Throws a failure that does not pass, or when all attempts have failed: the last timeout, since that attempt
 * may have been executed, else the last failure. Attempts that are left are aborted.
 */
export async function hedged<T>(rules: HedgeRules, attempt: (rank: number, leftMs: number, signal: AbortSignal) => Promise<T>): Promise<T> {
  const { signal, clock = systemClock } = rules;
  const endMs = clock.monotonicMs() + rules.timeoutMs;
  const pauses = new Backoff(PAUSES);
  const pending = new Map<number, Promise<Outcome<T>>>();
  const over = new AbortController();
  const abort = (): void => over.abort();
  const start = (rank: number): void => {
    const outcome = attempt(rank, Math.max(1, Math.ceil(endMs - clock.monotonicMs())), over.signal).then(
      (value) => ({ rank, value }),
      (error: unknown) => ({ rank, error }),
    );
    pending.set(rank, outcome);
  };
  setMaxListeners(0, over.signal);
  if (signal?.aborted) abort();
  signal?.addEventListener('abort', abort);
  let timeout: unknown;
  try {
    start(rules.first);
    for (let waitMs = HEDGE_AFTER_MS; ;) {
      const outcome = await firstWithin(waitMs, pending.values(), clock);
      if (!outcome) {
        const rank = clock.monotonicMs() < endMs && !over.signal.aborted ? rules.next(new Set(pending.keys())) : undefined;
        if (rank !== undefined) start(rank);
        waitMs = HEDGE_AFTER_MS;
        continue;
      }
      pending.delete(outcome.rank);
      if ('value' in outcome) return outcome.value;
      if (over.signal.aborted || !rules.mayPass(outcome.error)) throw outcome.error;
      if (isDaosError(outcome.error, 'TIMEDOUT')) timeout = outcome.error;
      if (pending.size === 0) throw timeout ?? outcome.error;
      waitMs = pauses.nextMs();
    }
  } finally {
    signal?.removeEventListener('abort', abort);
    if (pending.size > 0) abort();
  }
}

async function firstWithin<T>(ms: number, outcomes: Iterable<Promise<T>>, clock: RetryClock): Promise<T | undefined> {
  let timer: Timer | undefined;
  const expiry = new Promise<undefined>((resolve) => (timer = clock.setTimer(ms, () => resolve(undefined))));
  return Promise.race([...outcomes, expiry]).finally(() => timer?.cancel());
}
