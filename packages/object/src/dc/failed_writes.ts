import type { Endpoint } from '@daos/cart';
import { DaosError, Retry, isConnectionRefused, isDaosError, objectIdIsNil, objectIdToString, pause } from '@daos/common';
import type { DcCont } from '@daos/container/dc';

import { OBJ_CANCEL, type ObjHead } from '../rpc.js';

/** An attempt of a modification that got no reply. Its leader may still get to it, until its deadline. */
export interface UnansweredAttempt {
  readonly endpoint: Endpoint;
  readonly head: ObjHead;
  /** By `performance.now`. */
  readonly deadlineMs: number;
}

interface Pending {
  readonly container: string;
  /** Undefined for a transaction, which may modify any object. */
  readonly object: string | undefined;
  readonly harmless: Promise<void>;
}

type System = DcCont['pool']['system'];

/** The clocks of client and server may differ. */
const CLOCK_MARGIN_MS = 2000;
const CANCEL_TIMEOUT_MS = 1000;
const CANCEL_PAUSE_MS = 100;
const pendingOf = new WeakMap<System, Set<Pending>>();

/**
 * A modification has failed with these attempts unanswered. It may have taken effect, but must not do so after a later one of this client.
 * So later ones wait until each attempt is cancelled at its leader, or past its deadline.
 */
export function writeFailed(cont: DcCont, attempts: readonly UnansweredAttempt[]): void {
  const { system } = cont.pool;
  const lastByLeader = new Map(attempts.map((attempt) => [`${attempt.endpoint.rank} ${attempt.endpoint.tag}`, attempt]));
  for (const attempt of lastByLeader.values()) {
    const all = pendingOf.get(system) ?? new Set();
    const harmless = cancel(cont, attempt).then(() => {
      all.delete(pending);
      if (all.size === 0) pendingOf.delete(system);
    });
    const pending = { container: cont.uuid, object: objectOf(attempt.head), harmless };
    pendingOf.set(system, all.add(pending));
  }
}

/** Undefined when no failed modification could overtake this one. DER_TIMEDOUT, DER_CANCELED. */
export function failedWritesOver(cont: DcCont, head: ObjHead, leftMs: number, signal: AbortSignal | undefined): Promise<void> | undefined {
  const all = pendingOf.get(cont.pool.system);
  if (!all) return undefined;
  const object = objectOf(head);
  const rivals = [...all].filter((one) => one.container === cont.uuid && (!object || !one.object || one.object === object));
  return rivals.length > 0 ? waitFor(rivals, leftMs, signal) : undefined;
}

/** Resolves when no failed modification of the container can get an epoch any more. */
export async function dcObjSettleFailed(cont: DcCont): Promise<void> {
  for (const { container, harmless } of pendingOf.get(cont.pool.system) ?? []) if (container === cont.uuid) await harmless;
}

async function waitFor(rivals: readonly Pending[], leftMs: number, signal: AbortSignal | undefined): Promise<void> {
  const over = new AbortController();
  const harmless = Promise.all(rivals.map((one) => one.harmless)).then(() => true);
  const isOver = await Promise.race([harmless, pause(leftMs, signal ? AbortSignal.any([signal, over.signal]) : over.signal)]);
  over.abort();
  if (!isOver)
    throw new DaosError(signal?.aborted ? 'CANCELED' : 'TIMEDOUT', 'a modification that has failed before may still be under way');
}

async function cancel({ pool }: DcCont, { endpoint, head, deadlineMs }: UnansweredAttempt): Promise<void> {
  const { cart } = pool.system;
  const leftMs = (): number => deadlineMs + CLOCK_MARGIN_MS - performance.now();
  while (leftMs() > 0 && !cart.isClosed) {
    try {
      await cart.call(endpoint, OBJ_CANCEL, { head }, { timeoutMs: Math.ceil(Math.min(CANCEL_TIMEOUT_MS, leftMs())) });
      return;
    } catch (error) {
      // Where nothing listens, the process that had the request is gone. A closed handle modifies nothing.
      if (isConnectionRefused(error) || isDaosError(error, 'NO_HDL', 'NONEXIST')) return;
      await pause(Retry.isSilent(error) ? CANCEL_PAUSE_MS : Math.min(CANCEL_TIMEOUT_MS, leftMs()));
    }
  }
}

function objectOf({ oid }: ObjHead): string | undefined {
  return objectIdIsNil(oid) ? undefined : objectIdToString(oid);
}
