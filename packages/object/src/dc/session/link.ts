import { isDaosError } from '@daos/common';
import type { Clock, Timer } from '@daos/gurt';

import { POLL_WAIT_MS_MAX, SESSION_VALID_MS, SessionStatus, type SessionPoll, type SessionPolled } from '../../rpc.js';

/** While leases are in use, polls return this often, so that they are renewed without a gap. */
const ACTIVE_WAIT_MS = SESSION_VALID_MS / 4;
/** Clocks of client and target may run at slightly different rates. */
const TRUSTED_MS = SESSION_VALID_MS * 0.95;
const RETRY_MS = 250;

export type Recall = SessionPolled['recalls'][number];

/** What a link needs of its session. */
export interface LinkOwner {
  readonly clock: Clock;
  /** Leases have been used recently. */
  readonly isActive: boolean;
  readonly ownLo: bigint | undefined;
  send(link: SessionLink, request: SessionPoll): Promise<SessionPolled>;
  /** Lowers the lease at once, and resolves when nothing depends on the recalled level any more. */
  recalled(recall: Recall): Promise<void> | undefined;
  /** The target does not know the session any more, or has expired it. */
  lost(link: SessionLink): void;
  /** A poll has failed. `isFirst`: the one before it had succeeded. */
  silent(link: SessionLink, error: unknown, isFirst: boolean): void;
}

/** A client's session on one target. It keeps one poll pending, which renews the leases and returns recalls. */
export class SessionLink {
  /** 0 until the target has answered. */
  instance = 0n;
  /** The low word of object IDs that the target is known to have leased to this session. */
  ownLo: bigint | undefined;
  isFailing = false;
  isClosed = false;
  /** By both clocks: the monotonic one stands still while the machine is suspended, and the wall clock can be set back. */
  private trustedUntilMs = -Infinity;
  private trustedUntilWallMs = -Infinity;
  private received = 0;
  private readonly completed = new Set<number>();
  private lastPoll = 0;
  private renewing: Promise<void> | undefined;
  private timer: Timer | undefined;

  constructor(
    private readonly owner: LinkOwner,
    readonly target: number,
    /** The client's time when it opened the session. The target fences older modifications. */
    readonly since: bigint,
  ) {}

  /** For how much longer the target is certain to honor the leases; not positive when it may have stopped. */
  trustedForMs(nowMs: number, wallMs: number): number {
    return Math.min(this.trustedUntilMs - nowMs, this.trustedUntilWallMs - wallMs);
  }

  /** Polls now, unless the target is known not to respond. Never rejects. */
  async renew(): Promise<void> {
    if (!this.isFailing) await (this.renewing ??= this.poll(0).finally(() => (this.renewing = undefined)));
  }

  /** Stops polling. With `tellTarget` it also returns all leases. */
  async close(tellTarget: boolean): Promise<void> {
    if (this.isClosed) return;
    this.isClosed = true;
    this.trustedUntilMs = -Infinity;
    this.timer?.cancel();
    if (!tellTarget || this.isFailing) return;
    const request = { instance: this.instance, isClosing: true, waitMs: 0, received: this.received, completed: [] };
    await this.owner.send(this, request).catch(() => undefined);
  }

  /** A new poll makes the target answer the previous one, and only the latest is followed by another. */
  async poll(waitMs: number): Promise<void> {
    if (this.isClosed) return;
    const { owner } = this;
    const number = ++this.lastPoll;
    const [sentMs, sentWallMs] = [owner.clock.monotonicMs(), owner.clock.wallMs()];
    const { ownLo } = owner;
    const completed = [...this.completed];
    this.timer?.cancel();
    let reply: SessionPolled;
    try {
      reply = await owner.send(this, { instance: this.instance, isClosing: false, waitMs, ownLo, received: this.received, completed });
    } catch (error) {
      if (number === this.lastPoll) this.failed(error);
      return;
    }
    if (this.isClosed as boolean) return;
    if (reply.status !== SessionStatus.OPEN || (this.instance !== 0n && reply.instance !== this.instance)) {
      owner.lost(this);
      return;
    }
    this.instance = reply.instance;
    this.ownLo ??= ownLo;
    this.isFailing = false;
    for (const done of completed) this.completed.delete(done);
    for (const recall of reply.recalls) if (recall.number > this.received) this.receive(recall);
    if (reply.isComplete && sentMs + TRUSTED_MS > this.trustedUntilMs) {
      [this.trustedUntilMs, this.trustedUntilWallMs] = [sentMs + TRUSTED_MS, sentWallMs + TRUSTED_MS];
    }
    if (number === this.lastPoll) this.pollAgain();
  }

  private pollAgain(): void {
    void this.poll(this.owner.isActive ? ACTIVE_WAIT_MS : POLL_WAIT_MS_MAX);
  }

  private receive(recall: Recall): void {
    this.received = recall.number;
    const returning = this.owner.recalled(recall);
    if (!returning) this.completed.add(recall.number);
    void returning?.then(() => {
      this.completed.add(recall.number);
      // The recalls that complete in one turn share a poll.
      this.timer?.cancel();
      if (!this.isClosed) this.timer = this.owner.clock.setTimer(0, () => this.pollAgain());
    });
  }

  private failed(error: unknown): void {
    if (this.isClosed) return;
    const wasFailing = this.isFailing;
    this.isFailing = true;
    // After a stale pool map the next poll carries the new one.
    this.timer = this.owner.clock.setTimer(isDaosError(error, 'STALE') && !wasFailing ? 0 : RETRY_MS, () => void this.poll(0));
    this.owner.silent(this, error, !wasFailing);
  }
}
