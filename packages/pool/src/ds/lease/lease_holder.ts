import { isDaosError, pause, type Epoch } from '@daos/common';
import { assert, type Clock, type Timer } from '@daos/gurt';
import type { StorageHistory } from '@daos/rdb';

import type { LeaseGrant, LeaseRenewal } from '../../lease_rpc.js';
import { tally } from './tally.js';
import { NO_LEASE, type LeaseState } from './target_lease.js';
import { LEASE_MS, RENEW_MS } from './terms.js';

export interface HolderHost {
  readonly clock: Pick<Clock, 'monotonicMs' | 'setTimer'>;
  readonly history: Pick<StorageHistory, 'state' | 'mark' | 'isContradictedBy'>;
  /** Advances the mark durably, if it can. Never rejects. */
  mark(): Promise<void>;
  wallMs(): number;
  /** The replicas of the pool service as far as this rank knows, and further ranks that are to remember its mark. */
  peers(): { readonly replicas: readonly number[]; readonly witnesses: readonly number[] };
  status(): Pick<LeaseRenewal, 'mapVersion' | 'oldestOpen' | 'report'>;
  /** `wantsMap`: a newer pool map is to be fetched and installed. */
  send(rank: number, renewal: LeaseRenewal, wantsMap: boolean): Promise<LeaseGrant>;
  rolledBack(witnessed: Epoch): void;
  publish(state: LeaseState): void;
}

/** While something is missing, renewals are repeated after a quarter of the time that has passed, within these bounds. */
const RETRY_MS_MIN = 10;
const RETRY_MS_MAX = 500;
/** After a start, a majority suffices as witnesses when the others have not replied for this long. */
const WITNESS_WAIT_MS = 1000;
/** A slow disk delays a renewal by this much at most; its mark then goes with the next one. */
const MARK_WAIT_MS = 300;

/** Keeps one rank's lease on a pool, by renewing it with all replicas of the pool service. No leader is involved. */
export class LeaseHolder {
  private state = NO_LEASE;
  private timer: Timer | undefined;
  private urgedMs = 0;
  /** No lease counts before the witnesses know of this run, so an image of an earlier run is always detected. */
  private isRunMarked = false;
  private firstMark: Promise<void> | undefined;
  /** Replicas that others have named. */
  private named: readonly number[] = [];
  /** A replica that has a newer map. Usually the leader's copy is on its way, so it is asked only in a later round. */
  private newer: { readonly rank: number; readonly version: number } | undefined;
  private readonly stopped = new AbortController();

  constructor(private readonly host: HolderHost) {}

  get hasLease(): boolean {
    return this.state.untilMs > this.host.clock.monotonicMs();
  }

  /** Publishes the state again. */
  announce(): void {
    this.host.publish({ ...this.state, storage: this.host.history.state });
  }

  /** Renews at once. Resolves when all replicas have replied or failed. */
  renew(): Promise<void> {
    this.urgedMs = this.host.clock.monotonicMs();
    return this.round();
  }

  stop(): void {
    this.stopped.abort();
    this.timer?.cancel();
  }

  private async round(): Promise<void> {
    const { host, newer } = this;
    const { clock, history } = host;
    if (this.stopped.signal.aborted) return;
    const sent = { untilMs: clock.monotonicMs() + LEASE_MS, untilWallMs: host.wallMs() + LEASE_MS };
    const renewal = { ...host.status(), writable: this.state.writable, mark: history.mark };
    const { isRunMarked } = this;
    const { replicas, witnesses } = host.peers();
    const replies = new Map<number, LeaseGrant>();
    const count = () => tally(replies, replicas, renewal.mapVersion);
    this.newer = undefined;
    this.schedule(renewal.mapVersion);
    const ask = async (rank: number): Promise<void> => {
      const reply = await this.ask(rank, renewal, newer?.rank === rank && newer.version > renewal.mapVersion);
      if (reply === undefined) return;
      replies.set(rank, reply);
      const { isGranted, writable, horizon } = count();
      const isExtended = isGranted && isRunMarked && history.state === 'current' && sent.untilMs >= this.state.untilMs;
      this.update({ ...(isExtended && { ...sent, horizon }), writable: Math.max(writable, this.state.writable) });
    };
    const asked = Promise.all([...new Set([...replicas, ...witnesses, ...this.named])].map(ask));
    if (history.state === 'unverified') await this.verify(asked, () => count().isAnswered);
    if (history.state === 'current') this.firstMark ??= this.markRun();
    await asked;
    const named = [...replies.values()].flatMap((reply) => reply.replicas.map(({ rank }) => rank));
    if (named.length > 0) this.named = named;
  }

  private async ask(rank: number, renewal: LeaseRenewal, wantsMap: boolean): Promise<LeaseGrant | undefined> {
    const { host } = this;
    try {
      const grant = await host.send(rank, renewal, wantsMap);
      if (host.history.state !== 'rolledBack' && host.history.isContradictedBy(grant.witnessed)) host.rolledBack(grant.witnessed);
      if (grant.mapVersion > renewal.mapVersion && !wantsMap) this.newer = { rank, version: grant.mapVersion };
      return grant;
    } catch (error) {
      if (!isDaosError(error)) throw error;
      return undefined;
    }
  }

  private async verify(asked: Promise<unknown>, isAnswered: () => boolean): Promise<void> {
    const { history } = this.host;
    await this.atMost(WITNESS_WAIT_MS, asked);
    if (!isAnswered()) await asked;
    if (history.state !== 'unverified' || !isAnswered()) return;
    history.state = 'current';
    this.update({});
  }

  private async markRun(): Promise<void> {
    await this.host.mark();
    this.isRunMarked = true;
    await this.renew();
  }

  private async atMost(ms: number, work: Promise<unknown>): Promise<void> {
    const waited = new AbortController();
    await Promise.race([work, pause(ms, waited.signal, this.host.clock)]);
    waited.abort();
  }

  private update(changes: Partial<LeaseState>): void {
    const before = this.state;
    const state = { ...before, ...changes, storage: this.host.history.state };
    assert(state.untilMs >= before.untilMs && state.writable >= before.writable, 'a late reply takes nothing back');
    assert(state.untilMs === before.untilMs || (state.storage === 'current' && this.isRunMarked), 'only verified storage gets a lease');
    this.state = state;
    const isChanged = state.untilMs !== before.untilMs || state.writable !== before.writable || state.storage !== before.storage;
    if (isChanged && !this.stopped.signal.aborted) this.host.publish(state);
  }

  private schedule(mapVersion: number): void {
    const { clock, history } = this.host;
    const nowMs = clock.monotonicMs();
    const isServing = this.hasLease && this.state.writable >= mapVersion;
    const isIdle = isServing || mapVersion === 0 || history.state === 'rolledBack';
    const pauseMs = isIdle ? RENEW_MS : Math.min(RETRY_MS_MAX, Math.max(RETRY_MS_MIN, (nowMs - this.urgedMs) / 4));
    this.timer?.cancel();
    const next = async (): Promise<void> => {
      if (isServing) await this.atMost(MARK_WAIT_MS, this.host.mark());
      await this.round();
    };
    this.timer = clock.setTimer(pauseMs, () => void next());
  }
}
