import { setTimeout as sleep } from 'node:timers/promises';

import { DaosError, type Epoch, type Hlc } from '@daos/common';

import { LEASE_MS_MAX, type ObjHead } from '../../rpc.js';
import { LeaseGrants, REMEMBERED_MS, type LeasedKey, type ModifiedPart, type Moment } from './grants.js';

/** The leases of a target, by its clocks. */
export class TargetLeases {
  private readonly grants = new LeaseGrants();
  private sweeper: NodeJS.Timeout | undefined;

  constructor(private readonly hlc: Hlc) {}

  /** For a dkey that is read in this turn, at this epoch. Returns the last epoch of the lease and how long it lasts; undefined: not now. */
  grant(key: LeasedKey, holder: string, written: Epoch, epoch: Epoch): Moment | undefined {
    const now = { epoch, ms: performance.now() };
    const end = this.grants.grant(key, holder, written, now);
    if (!end) return undefined;
    this.sweepLater();
    return { epoch: end.epoch, ms: Math.round(end.ms - now.ms) };
  }

  takeBack(key: LeasedKey, holder: string): void {
    this.grants.takeBack(key, holder, this.now());
  }

  /** Undefined when no lease is against a modification at this epoch. Else DER_TX_RESTART, once those are over that are. */
  refusal({ container }: ObjHead, parts: readonly ModifiedPart[], epoch: Epoch): Promise<never> | undefined {
    const waitMs = this.grants.mayHinder(epoch) ? this.grants.waitMs(container, parts, epoch, this.now()) : undefined;
    return waitMs === undefined ? undefined : refuseAfter(waitMs, epoch);
  }

  isReliedOn({ container }: ObjHead, part: ModifiedPart): boolean {
    return this.grants.isReliedOn(container, part, performance.now());
  }

  private now(): Moment {
    return { epoch: this.hlc.get(), ms: performance.now() };
  }

  private sweepLater(): void {
    this.sweeper ??= setInterval(() => this.sweep(), REMEMBERED_MS).unref();
  }

  private sweep(): void {
    this.grants.sweep(performance.now());
    if (!this.grants.isEmpty) return;
    clearInterval(this.sweeper);
    this.sweeper = undefined;
  }
}

async function refuseAfter(waitMs: number, epoch: Epoch): Promise<never> {
  // timers and epochs count in steps of about 1 ms
  if (waitMs > 0) await sleep(waitMs + 2);
  throw new DaosError('TX_RESTART', `the data to be modified was leased at epoch ${epoch}`);
}

/** Resolves when the leases are over that the engine may have granted before it was restarted. Starting takes longer, as a rule. */
export async function earlierLeasesOver(): Promise<void> {
  const leftMs = LEASE_MS_MAX - process.uptime() * 1000;
  if (leftMs > 0) await sleep(leftMs);
}
