import { DaosError, type Uuid } from '@daos/common';
import { dsContHoldStill, type AggregationHold } from '@daos/container/ds';
import type { Xstream } from '@daos/engine';
import { systemClock, type Timer } from '@daos/gurt';

import { SessionCalls, type SessionId } from './calls.js';
import { Jobs } from './jobs.js';

/** A session whose coordinator has vanished ends after this long. */
const EXPIRY_MS = 300_000;

/** The work of one coordinator on this target. */
export class Session {
  readonly calls: SessionCalls;
  readonly copies = new Jobs<unknown>();
  readonly hold: Promise<AggregationHold | undefined>;
  private readonly stopped = new AbortController();
  private readonly works = new Set<Promise<unknown>>();
  private expiry: Timer | undefined;

  constructor(
    xs: Xstream,
    id: SessionId,
    private readonly onEnd: () => void,
  ) {
    this.calls = new SessionCalls(xs, id, this.stopped.signal);
    this.hold = dsContHoldStill(xs, id.pool);
    this.renew();
  }

  get isOpen(): boolean {
    return !this.stopped.signal.aborted;
  }

  renew(): void {
    this.expiry?.cancel();
    this.expiry = systemClock.setTimer(EXPIRY_MS, () => void this.end());
  }

  /** Makes `end` wait for the work. */
  track<T>(work: Promise<T>): Promise<T> {
    this.works.add(work);
    return work.finally(() => this.works.delete(work));
  }

  async end(): Promise<void> {
    this.stopped.abort();
    this.expiry?.cancel();
    while (this.works.size > 0) await Promise.allSettled(this.works);
    (await this.hold.catch(() => undefined))?.end();
    this.onEnd();
  }
}

/** The sessions of a target. A restart ends them, because aggregation may then change what their coordinators have read. */
export class Sessions {
  private readonly sessions = new Map<Uuid, Session>();

  constructor(private readonly xs: Xstream) {}

  async open({ pool, session: id }: SessionId): Promise<void> {
    const session = this.sessions.get(id) ?? new Session(this.xs, { pool, session: id }, () => void this.sessions.delete(id));
    this.sessions.set(id, session);
    try {
      if (!(await session.hold)) throw new DaosError('AGAIN', `pool ${pool} is being closed on target ${this.xs.target}`);
    } catch (error) {
      await session.end();
      throw error;
    }
  }

  /** DER_STALE when it has ended. */
  lookup({ pool, session: id }: SessionId): Session {
    const session = this.sessions.get(id);
    if (session?.isOpen) return session;
    throw new DaosError('STALE', `the comparison of the shards of pool ${pool} was interrupted on rank ${this.xs.engine.rank}: try again`);
  }

  async endAll(pool: Uuid, except?: Uuid): Promise<void> {
    const ending = [...this.sessions.values()].filter(({ calls: { id } }) => id.pool === pool && id.session !== except);
    await Promise.all(ending.map((session) => session.end()));
  }
}
