import { DaosError, type ObjectId, type Uuid } from '@daos/common';
import { SpaceGrants, type EcStripe, type VosUsage } from '@daos/vos';

import { stripeOf } from '../aggregate/stripe_of.js';
import { FreeingReserve } from './freeing_reserve.js';
import type { ReclaimLag } from './reclaim_lag.js';
import { freeOfQuota, freeOfTotalQuota, hasLimits, type Figures, type Limits, type QuotaState } from './reports.js';
import { Slice, type Spent } from './slice.js';
import { waitAtMost } from './wait_at_most.js';

/** What essential modifications may write on a target beyond the quota: a directory's new times, a link count, a file lock. */
const RESERVE_BYTES = 1024 * 1024;
const ESSENTIAL_BYTES_MAX = 16 * 1024;
/** What a modification takes beyond its values. */
const KEYS_BYTES = 256;
/** Well below the time for which a leader waits for a participant. */
const WAIT_MS = 3000;

/** A modification that stores something on a target. */
export interface QuotaCharge {
  readonly bytes: number;
  /** The most that its keys take. */
  readonly keyBytes?: number;
  /** It only punches what exists, or its client has declared that it serves to free space. It has a reserve of its own. */
  readonly isFreeing?: boolean;
  /** It is a lock, or replaces keys, as a rename does. If it is small, it passes at the quota too, out of a reserve. */
  readonly isEssential: boolean;
  /** Its client has acknowledged it under a grant of space. */
  readonly isGranted: boolean;
  /** False when it only replaces current values. It is asked only when the quota would hold the modification up. */
  addsUse?(stripeOf: (oid: ObjectId) => EcStripe | undefined): boolean;
  /** It changes existing records in place, and may extend them. If it is small, it may use the reserve too. */
  amendsRecords?(): boolean;
  /** Its client has the time for another attempt. */
  canWait?(): boolean;
}

export interface AllowanceHost {
  readonly usage: Pick<VosUsage, 'writtenBytes' | 'usedBytes' | 'retainedBytes'>;
  readonly lag: Pick<ReclaimLag, 'isBehind'>;
  /** Asks the service, which measures the container after it has received the request. */
  fetchState(): Promise<QuotaState>;
}

/**
 * What a target may still write to a container. While the container is below its quota, the service gives every target that asks another
 * slice, so a write is never refused for where it lands. The target asks when half of its slice is spent, and a write waits only if it
 * outruns that request.
 *
 * A slice is measured from the moment of the request. After the last request that finds the container below its quota, each target
 * therefore admits one slice at most, and has one more on its way to the index. Grants of space to clients come on top.
 *
 * `quota` and `total_quota` have a slice each. A modification that adds no use needs only the second.
 */
export class Allowance implements Spent {
  admittedBytes = 0;
  /** As the service has reported them last; undefined when it has to be asked. */
  private limits: Limits | undefined = { quotaBytes: 0, totalQuotaBytes: 0 };
  /** The reply to the last request, if it got one. */
  private state: QuotaState | undefined;
  private ofQuota = new Slice(0, Infinity, 1);
  private ofTotal = this.ofQuota;
  private readonly grants = new SpaceGrants();
  /** What clients may still send under their grants. */
  private promisedBytes = 0;
  private readonly freeing = new FreeingReserve();
  private reserveBytes = RESERVE_BYTES;
  /** The lowest figures here at a refill of the reserve since the container is full. */
  private least = { usedBytes: Infinity, totalBytes: Infinity };
  private renewing: Promise<void> | undefined;
  /** The last notification that differed from `limits`. */
  private change: { readonly limits: Limits | undefined } | undefined;

  constructor(
    private readonly container: Uuid,
    private readonly host: AllowanceHost,
  ) {}

  /** Writes need `prepare` and `refusal` only while this is true. */
  get isLimited(): boolean {
    return this.hasLimits || this.host.lag.isBehind;
  }

  get writtenBytes(): number {
    return this.host.usage.writtenBytes;
  }

  /** Notifications may be reordered, so limits that differ only make the next write ask. Without an argument: there is some limit. */
  notified(quotaBytes?: number, totalQuotaBytes = 0): void {
    const limits = quotaBytes === undefined ? undefined : { quotaBytes, totalQuotaBytes };
    if (limits ? areSame(limits, this.limits) : this.hasLimits) return;
    this.change = { limits };
    this.limits = this.state = undefined;
    this.ofQuota = this.ofTotal = new Slice(0, 0, 1);
  }

  /** Other targets are filling the container, so a slice that is not spent yet shrinks. */
  observed(figures: Figures): void {
    if (!areSame(figures, this.limits)) return;
    this.ofQuota.shrink(freeOfQuota(figures));
    this.ofTotal.shrink(freeOfTotalQuota(figures));
  }

  /** Resolves when `refusal` can decide, or after some seconds. Undefined when it can already. Never rejects. */
  prepare(charge: QuotaCharge): Promise<void> | undefined {
    return this.fitsSlices(charge) || this.fitsReserve(charge) ? undefined : waitAtMost(this.renew(), WAIT_MS);
  }

  /** Charges a modification, or returns its failure: DER_QUOTA_LIMIT, or DER_UPDATE_AGAIN when it has to wait. */
  refusal(charge: QuotaCharge): Promise<never> | undefined {
    const { bytes, isGranted } = charge;
    const isExempt = isGranted || charge.isFreeing === true || (charge.isEssential && bytes <= ESSENTIAL_BYTES_MAX);
    if (this.host.lag.isBehind && !isExempt && charge.canWait?.()) return Promise.reject(this.reclaiming());
    if (this.fitsSlices(charge)) {
      this.admittedBytes += Math.max(KEYS_BYTES, bytes);
      if (this.ofQuota.isHalfSpent(this) || this.ofTotal.isHalfSpent(this)) void this.renew();
    } else if (this.fitsReserve(charge)) {
      const spentBytes = bytes + Math.max(KEYS_BYTES, charge.keyBytes ?? 0);
      if (!charge.isFreeing) this.reserveBytes -= spentBytes;
      else if (this.addsUse(charge)) this.freeing.spend(spentBytes);
    } else if (isGranted && this.isFull && this.promisedBytes > 0) this.promisedBytes -= bytes;
    else return Promise.reject(this.failure(charge));
    return undefined;
  }

  /** How much of `wantedBytes` a client may acknowledge before it sends it; see `VosObjects.grantSpace`. */
  grant(holder: string, wantedBytes: number, owedBytes: number): number {
    const isClosed = (this.hasLimits && !this.state) || this.host.lag.isBehind;
    const freeBytes = isClosed ? 0 : Math.min(this.ofQuota.grantableBytes, this.ofTotal.grantableBytes);
    const bytes = this.grants.renew(holder, wantedBytes, owedBytes, freeBytes, performance.now());
    this.promisedBytes = bytes > 0 ? this.grants.bytes : Math.min(this.promisedBytes, this.grants.bytes);
    return bytes;
  }

  private get hasLimits(): boolean {
    return !this.limits || hasLimits(this.limits);
  }

  private get isFull(): boolean {
    return this.state !== undefined && (this.ofQuota.bytes === 0 || this.ofTotal.bytes === 0);
  }

  private fitsSlices(charge: QuotaCharge): boolean {
    return this.ofTotal.leftBytes(this) > 0 && (this.ofQuota.leftBytes(this) > 0 || !this.addsUse(charge));
  }

  private addsUse(charge: QuotaCharge): boolean {
    const cellRecords = this.state?.cellRecords;
    return charge.addsUse?.((oid) => (cellRecords ? stripeOf(oid, cellRecords) : undefined)) ?? true;
  }

  private fitsReserve(charge: QuotaCharge): boolean {
    if (charge.isFreeing) return !this.freeing.isSpent || !this.addsUse(charge);
    return this.reserveBytes > 0 && charge.bytes <= ESSENTIAL_BYTES_MAX && (charge.isEssential || charge.amendsRecords?.() === true);
  }

  /** Essential modifications overwrite or remove what they write. Those that only pretend make the container grow, and get no more. */
  private refillReserve(): void {
    const { least } = this;
    const { usedBytes, retainedBytes } = this.host.usage;
    const totalBytes = usedBytes + retainedBytes;
    // a deletion lowers the total only later
    least.totalBytes = usedBytes < least.usedBytes ? totalBytes : Math.min(least.totalBytes, totalBytes);
    least.usedBytes = Math.min(least.usedBytes, usedBytes);
    const grownBytes = this.ofTotal.bytes === 0 ? totalBytes - least.totalBytes : usedBytes - least.usedBytes;
    if (grownBytes <= RESERVE_BYTES) this.reserveBytes = RESERVE_BYTES;
  }

  private renew(): Promise<void> {
    return (this.renewing ??= this.fetch().finally(() => (this.renewing = undefined)));
  }

  private async fetch(): Promise<void> {
    const { change, admittedBytes, writtenBytes } = this;
    // without a reply the writers are told to retry, and that asks again
    const state = await this.host.fetchState().catch(() => undefined);
    if (change !== this.change && !areSame(state, this.change?.limits)) return;
    this.state = state;
    if (!state) return;
    this.limits = state;
    this.ofQuota = new Slice(state.quotaBytes, freeOfQuota(state), state.targetCount, { admittedBytes, writtenBytes });
    this.ofTotal = new Slice(state.totalQuotaBytes, freeOfTotalQuota(state), state.targetCount, { admittedBytes, writtenBytes });
    this.freeing.observe(state, this.isFull);
    if (!this.isFull) {
      this.reserveBytes = RESERVE_BYTES;
      this.least = { usedBytes: Infinity, totalBytes: Infinity };
    } else if (this.reserveBytes <= 0) this.refillReserve();
  }

  private failure(charge: QuotaCharge): DaosError {
    const { container, state } = this;
    if (charge.isFreeing && state && !this.freeing.isExceeded)
      return new DaosError('UPDATE_AGAIN', `waiting for the reserve of container ${container}`);
    if (state && this.ofQuota.bytes === 0 && this.addsUse(charge)) {
      return new DaosError(
        'QUOTA_LIMIT',
        `container ${container} uses ${state.usedBytes} bytes, and its quota is ${state.quotaBytes}: delete data, or have its owner ` +
          'raise the quota (daos container set-prop POOL CONTAINER quota:SIZE)',
      );
    }
    if (!state || this.ofTotal.bytes > 0)
      return new DaosError('UPDATE_AGAIN', `the use of container ${container} is being compared with its quota`);
    if (state.isReclaiming && charge.canWait?.()) return this.reclaiming();
    return new DaosError(
      'QUOTA_LIMIT',
      `container ${container} uses ${state.usedBytes} bytes and retains ${state.retainedBytes} in snapshots and old versions, and its ` +
        `total quota is ${state.totalQuotaBytes}: destroy snapshots, delete data, or have its owner raise the limit ` +
        '(daos container set-prop POOL CONTAINER total_quota:SIZE)',
    );
  }

  private reclaiming(): DaosError {
    return new DaosError('UPDATE_AGAIN', `waiting for the old versions of container ${this.container} to be reclaimed`);
  }
}

function areSame(a: Limits | undefined, b: Limits | undefined): boolean {
  return a?.quotaBytes === b?.quotaBytes && a?.totalQuotaBytes === b?.totalQuotaBytes;
}
