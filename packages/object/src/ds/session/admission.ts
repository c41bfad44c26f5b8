// How requests wait for recalls. Like the table, this does no I/O.
import { DaosError, type Uuid } from '@daos/common';
import type { Clock } from '@daos/gurt';

import { LeaseLevel, SESSION_VALID_MS } from '../../rpc.js';
import type { Caller, LeaseKey, LeaseTable, Session } from './lease_table.js';

/** A request waits on the target for this long. Then its client retries, so that a prepared transaction does not hold its locks. */
const RECALL_WAIT_MS = 1000;
/** The interval at which a waiting request checks whether the holder has died or has stopped trusting its lease. */
const CHECK_MS = 50;

/** What a request does with a key, as the level that other clients may keep. */
export interface Access {
  readonly key: LeaseKey;
  readonly keep: LeaseLevel;
}

export interface AdmissionHost {
  readonly clock: Clock;
  /** Whether a session's container handle was closed. The agent closes the handles of a process when it dies. */
  isEvicted(session: Session): Promise<boolean>;
  /** Resolves when the modifications that have passed `admit` by now are applied or refused. */
  writesSettled(): Promise<void>;
}

/**
 * Runs `proceed` in a turn in which no lease of another client conflicts with the accesses: at once if none does. Rejects with DER_AGAIN
 * if a recall takes long.
 */
export function admit<T>(
  host: AdmissionHost,
  table: LeaseTable,
  caller: Caller,
  accesses: readonly Access[],
  proceed: () => T,
): T | Promise<T> {
  const blockers = blockersOf(table, caller, accesses);
  return blockers ? afterRecalls(host, table, caller, accesses, proceed) : proceed();
}

/**
 * Leases keys at `wanted` or the highest level below that their contention allows. What the caller reads afterwards is current.
 * `hasReadLease`: such a key gets no exclusive lease, because a read lease cannot be recalled, and its holder would miss buffered changes.
 */
export async function acquire(
  host: AdmissionHost,
  table: LeaseTable,
  caller: Caller,
  session: Session | undefined,
  keys: readonly LeaseKey[],
  wanted: LeaseLevel,
  insists = false,
  hasReadLease: (key: LeaseKey) => boolean = () => false,
): Promise<LeaseLevel[]> {
  const levels = keys.map((key) => (session ? (Math.min(wanted, table.ceiling(key, insists)) as LeaseLevel) : LeaseLevel.NONE));
  const accesses = keys.map((key, i) => ({ key, keep: levels[i] === LeaseLevel.EXCLUSIVE ? LeaseLevel.NONE : LeaseLevel.SHARED }));
  const granted = await admit(host, table, caller, accesses, () =>
    keys.map((key, i) => {
      const level = levels[i] === LeaseLevel.EXCLUSIVE && hasReadLease(key) ? LeaseLevel.SHARED : (levels[i] as LeaseLevel);
      return session ? table.grant(session, key, level) : LeaseLevel.NONE;
    }),
  );
  if (granted.some((level) => level !== LeaseLevel.NONE)) await host.writesSettled();
  return granted;
}

/**
 * Whether a client has had sessions here, and all their handles are closed. A client that is alive learns of an eviction from its pending
 * poll and reconnects, so the answer waits until it has stopped trusting the old session.
 */
export async function hasEnded(host: AdmissionHost, table: LeaseTable, client: Uuid): Promise<boolean> {
  for (;;) {
    const sessions = table.sessionsOf(client);
    if (sessions.length === 0 || (await Promise.all(sessions.map((session) => host.isEvicted(session)))).includes(false)) return false;
    const leftMs = Math.max(...sessions.map((session) => table.evict(session))) + SESSION_VALID_MS - host.clock.monotonicMs();
    if (leftMs <= 0) return true;
    await table.changed(leftMs);
  }
}

/** Resolves when each client has returned its leases or no longer trusts them, so that its next operation sends a request. */
export async function recallAll({ clock }: AdmissionHost, table: LeaseTable): Promise<void> {
  const sessions = table.recallAll();
  const endMs = clock.monotonicMs() + SESSION_VALID_MS;
  while (sessions.some(({ recalls }) => recalls.size > 0) && clock.monotonicMs() < endMs) await table.changed(CHECK_MS);
}

function blockersOf(table: LeaseTable, caller: Caller, accesses: readonly Access[]): Set<Session> | undefined {
  let all: Set<Session> | undefined;
  for (const { key, keep } of accesses) for (const session of table.blockers(caller, key, keep) ?? []) (all ??= new Set()).add(session);
  return all;
}

async function afterRecalls<T>(
  host: AdmissionHost,
  table: LeaseTable,
  caller: Caller,
  accesses: readonly Access[],
  proceed: () => T,
): Promise<T> {
  const startMs = host.clock.monotonicMs();
  for (let checkedMs = startMs; ;) {
    const blockers = blockersOf(table, caller, accesses);
    if (!blockers) return proceed();
    const nowMs = host.clock.monotonicMs();
    if (nowMs - startMs >= RECALL_WAIT_MS) throw new DaosError('AGAIN', 'another client has not yet returned its lease on the object');
    if (nowMs - checkedMs >= CHECK_MS) {
      checkedMs = nowMs;
      for (const session of blockers) void host.isEvicted(session).then((isEvicted) => isEvicted && table.evict(session));
    }
    await table.changed(CHECK_MS);
  }
}
