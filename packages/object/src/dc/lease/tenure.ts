import type { Epoch } from '@daos/common';
import { assert, type Clock } from '@daos/gurt';

import { LEASE_MS_MAX } from '../../rpc.js';

/** A lease is asked for when it would have been of use so often within the time that it lasts. */
const USES_MIN = 3;
/** Shares of its time after which a lease is renewed, and after which a request that relies on it might come too late. */
const RENEWED_AT = 0.6;
const SPENT_AT = 0.85;
/** So long nobody is asked after a refusal. */
const REFUSED_MS = LEASE_MS_MAX / 4;

/** An answer that takes longer is of no use. */
export const ANSWER_MS = 1000;

/** What targets have promised: values are there at these epochs, and for so long after they were asked. */
export interface Granted {
  readonly from: Epoch;
  readonly until: Epoch;
  readonly ms: number;
}

/** Who grants a lease. No call fails. */
export interface Grantors {
  /** A name that no other holder has. */
  newHolder(): bigint;
  /** Undefined: not now. */
  ask(holder: bigint): Promise<Granted | undefined>;
  /** Ends all that was granted to this holder. */
  giveBack(holder: bigint): Promise<void>;
}

/** When one lease is asked for, relied on and given back. Nobody waits for it: who finds none does without. */
export class Tenure {
  private from: Epoch = 0n;
  private until: Epoch = 0n;
  private spentMs = 0;
  private renewMs = 0;
  private uses = 0;
  private countedFromMs = -Infinity;
  private talking: Promise<void> | undefined;
  private givingBack: Promise<void> | undefined;
  /** Modifications under way that rely on it. */
  private takers = 0;
  /** The name under which it is asked for, and can be given back. */
  private holder: bigint | undefined;
  /** Until then a target may hold it. */
  private heldUntilMs = 0;

  constructor(
    private readonly clock: Pick<Clock, 'monotonicMs' | 'setTimer'>,
    private readonly grantors: Grantors,
  ) {}

  /** It may be in the way of a modification. */
  get isHeld(): boolean {
    return this.talking !== undefined || this.clock.monotonicMs() < this.heldUntilMs;
  }

  /** Whether the values are there at the epoch of something that was read, and nobody has been told by now of a change. */
  covers(epoch: Epoch): boolean {
    return this.use() && this.from <= epoch && epoch <= this.until;
  }

  /** The last epoch that a modification may get which relies on it; undefined: it cannot. Else `release` follows. */
  take(): Epoch | undefined {
    if (!this.use()) return undefined;
    this.takers++;
    return this.until;
  }

  /** Unless the modification `isDecided`, it may still be made: what was granted so far has to run out by itself. */
  release(isDecided: boolean): void {
    assert(this.takers > 0, 'a lease is released once by each modification that has taken it');
    this.takers--;
    if (!isDecided) this.holder = undefined;
  }

  /** It is relied on no more, and asked for again when it is of use. */
  forget(): void {
    this.spentMs = 0;
    this.renewMs = 0;
  }

  /** Resolves when it is in nobody's way any more, as far as the targets can be told so. */
  giveBack(): Promise<void> {
    return (this.givingBack ??= this.end().finally(() => {
      this.givingBack = undefined;
    }));
  }

  private use(): boolean {
    if (this.givingBack) return false;
    const nowMs = this.clock.monotonicMs();
    const isValid = nowMs < this.spentMs;
    if (nowMs >= this.renewMs && !this.talking && (isValid || this.isOfUse(nowMs))) this.talking = this.ask(nowMs);
    return isValid;
  }

  private isOfUse(nowMs: number): boolean {
    if (nowMs - this.countedFromMs > LEASE_MS_MAX) {
      this.countedFromMs = nowMs;
      this.uses = 0;
    }
    return ++this.uses >= USES_MIN;
  }

  /** The time of a lease counts from before the targets have heard of it. */
  private async ask(askedMs: number): Promise<void> {
    const granted = await this.grantors.ask((this.holder ??= this.grantors.newHolder()));
    const nowMs = this.clock.monotonicMs();
    this.talking = undefined;
    // of several targets some may have granted it
    this.heldUntilMs = nowMs + LEASE_MS_MAX;
    if (!granted) {
      this.renewMs = nowMs + REFUSED_MS;
      return;
    }
    if (granted.from > this.until || this.spentMs === 0) this.from = granted.from;
    this.until = granted.until;
    this.spentMs = askedMs + granted.ms * SPENT_AT;
    this.renewMs = askedMs + granted.ms * RENEWED_AT;
  }

  private async end(): Promise<void> {
    await this.talking;
    this.forget();
    this.uses = 0;
    while (this.takers > 0 && this.isHeld) await new Promise<void>((resolve) => this.clock.setTimer(1, resolve));
    const { holder } = this;
    if (this.takers > 0 || holder === undefined) return;
    // the message may come late, and must not end a later lease
    this.holder = undefined;
    await this.grantors.giveBack(holder);
    assert(this.takers === 0 && !this.talking, 'a lease is neither relied on nor renewed while it is given back');
    this.heldUntilMs = 0;
  }
}
