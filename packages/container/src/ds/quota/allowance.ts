import { DaosError, type Uuid } from '@daos/common';
import { SpaceGrants, type VosUsage } from '@daos/vos';

import { QuotaVerdict } from '../../types.js';
import type { QuotaState } from './bounds.js';
import { waitAtMost } from './wait_at_most.js';

/** The slices of all targets together are at most this part of the quota, and so are half of the grants to clients. */
const SLICES_SHARE = 1 / 40;
const SLICE_BYTES_MIN = 512 * 1024;
/** What essential modifications may write on a target beyond the quota: a directory's new times, a link count, a file lock. */
const RESERVE_BYTES = 1024 * 1024;
const ESSENTIAL_BYTES_MAX = 16 * 1024;
const ESSENTIAL_KEYS_BYTES = 256;
/** Well below the time for which a leader waits for a participant. */
const WAIT_MS = 3000;

/** A modification that stores something on a target. */
export interface QuotaCharge {
  readonly bytes: number;
  /** Users need it to delete or to read. If it is small, it passes at the quota too, out of a reserve. */
  readonly isEssential: boolean;
  /** Its client has acknowledged it under a grant of space. */
  readonly isGranted: boolean;
}

export interface AllowanceHost {
  readonly usage: Pick<VosUsage, 'writtenBytes'>;
  /** Asks the service, which measures the container after it has received the request. */
  fetchState(): Promise<QuotaState>;
  /** The exact use on this target; undefined while that takes longer. */
  count(): Promise<number | undefined>;
}

/**
 * What a target may still write to a container. While the container is below its quota, the service gives every target that asks another
 * slice, so a write is never refused for where it lands. The target asks when half of its slice is spent, and a write waits only if it
 * outruns that request.
 *
 * A slice is measured from the moment of the request. After the last request that finds the container below its quota, each target
 * therefore admits one slice at most, and has one more on its way to the index. Grants of space to clients come on top.
 */
export class Allowance {
  /** As the service has reported it last; 0 for none; undefined when it has to be asked. */
  private quotaBytes: number | undefined = 0;
  private refused: QuotaState | undefined;
  private admittedBytes = 0;
  /** Both counters end a slice: admitted bytes lack the keys, and written ones lack what is on its way. */
  private slice = { bytes: 0, admittedEnd: 0, writtenEnd: 0 };
  private grantableBytes = 0;
  private readonly grants = new SpaceGrants();
  /** What clients may still send under their grants. */
  private promisedBytes = 0;
  private reserveBytes = RESERVE_BYTES;
  /** The lowest use here that was counted since the container is full. */
  private leastUsedBytes = Infinity;
  private renewing: Promise<void> | undefined;
  /** The last notification that differed from `quotaBytes`. */
  private change: { readonly quotaBytes: number | undefined } | undefined;

  constructor(
    private readonly container: Uuid,
    private readonly host: AllowanceHost,
  ) {}

  /** Writes need `prepare` and `refusal` only while this is true. */
  get isLimited(): boolean {
    return this.quotaBytes !== 0;
  }

  /** Notifications may be reordered, so a quota that differs only makes the next write ask. Without an argument: there is some quota. */
  notified(quotaBytes?: number): void {
    if (quotaBytes === undefined ? this.isLimited : quotaBytes === this.quotaBytes) return;
    this.change = { quotaBytes };
    this.quotaBytes = undefined;
    this.refused = undefined;
    this.slice = { bytes: 0, admittedEnd: 0, writtenEnd: 0 };
    this.grantableBytes = 0;
  }

  /** Resolves when `refusal` can decide, or after some seconds. Undefined when it can already. Never rejects. */
  prepare(charge: QuotaCharge): Promise<void> | undefined {
    if (this.leftBytes > 0 || this.fitsReserve(charge)) return undefined;
    const deciding = this.renew().then(() => (this.refused && mayUseReserve(charge) ? this.refillReserve() : undefined));
    return waitAtMost(deciding, WAIT_MS);
  }

  /** Charges a modification, or returns its failure: DER_QUOTA_LIMIT, or DER_UPDATE_AGAIN while the service has not decided. */
  refusal(charge: QuotaCharge): Promise<never> | undefined {
    const { bytes, isGranted } = charge;
    if (this.leftBytes > 0) {
      this.admittedBytes += bytes;
      if (this.leftBytes < this.slice.bytes / 2 && !this.refused) void this.renew();
    } else if (this.fitsReserve(charge)) this.reserveBytes -= ESSENTIAL_KEYS_BYTES + bytes;
    else if (isGranted && this.refused && this.promisedBytes > 0) this.promisedBytes -= bytes;
    else return Promise.reject(this.failure());
    return undefined;
  }

  /** How much of `wantedBytes` a client may acknowledge before it sends it; see `VosObjects.grantSpace`. */
  grant(holder: string, wantedBytes: number, owedBytes: number): number {
    const freeBytes = this.isLimited ? this.grantableBytes : Infinity;
    const bytes = this.grants.renew(holder, wantedBytes, owedBytes, freeBytes, performance.now());
    this.promisedBytes = bytes > 0 ? this.grants.bytes : Math.min(this.promisedBytes, this.grants.bytes);
    return bytes;
  }

  private get leftBytes(): number {
    if (!this.isLimited) return Infinity;
    const { admittedEnd, writtenEnd } = this.slice;
    return Math.min(admittedEnd - this.admittedBytes, writtenEnd - this.host.usage.writtenBytes);
  }

  private fitsReserve(charge: QuotaCharge): boolean {
    return mayUseReserve(charge) && this.reserveBytes > 0;
  }

  /** Essential modifications overwrite or remove what they write. Those that only pretend make the container grow, and get no more. */
  private async refillReserve(): Promise<void> {
    const usedBytes = await this.host.count().catch(() => undefined);
    if (usedBytes === undefined) return;
    this.leastUsedBytes = Math.min(this.leastUsedBytes, usedBytes);
    if (usedBytes <= this.leastUsedBytes + RESERVE_BYTES) this.reserveBytes = RESERVE_BYTES;
  }

  private renew(): Promise<void> {
    return (this.renewing ??= this.fetch().finally(() => (this.renewing = undefined)));
  }

  private async fetch(): Promise<void> {
    const { change, admittedBytes } = this;
    const { writtenBytes } = this.host.usage;
    // without a reply the writers are told to retry, and that asks again
    const state = await this.host.fetchState().catch(() => undefined);
    if (change !== this.change && state?.quotaBytes !== this.change?.quotaBytes) return;
    this.refused = state?.verdict === QuotaVerdict.FULL ? state : undefined;
    this.grantableBytes = 0;
    if (state) this.quotaBytes = state.quotaBytes;
    if (state?.verdict !== QuotaVerdict.OPEN) return;
    const { quotaBytes, usedBytes, targetCount } = state;
    const share = Math.min(SLICES_SHARE * quotaBytes, (quotaBytes - usedBytes) / 4) / targetCount;
    const bytes = Math.max(SLICE_BYTES_MIN, share);
    this.slice = { bytes, admittedEnd: admittedBytes + bytes, writtenEnd: writtenBytes + bytes };
    this.grantableBytes = 2 * share;
    this.reserveBytes = RESERVE_BYTES;
    this.leastUsedBytes = Infinity;
  }

  private failure(): DaosError {
    const { container, refused } = this;
    if (!refused) return new DaosError('UPDATE_AGAIN', `the use of container ${container} is being compared with its quota`);
    return new DaosError(
      'QUOTA_LIMIT',
      `container ${container} uses ${refused.usedBytes} bytes, and its quota is ${refused.quotaBytes}: delete data, or have its owner ` +
        'raise the quota (daos container set-prop POOL CONTAINER quota:SIZE)',
    );
  }
}

function mayUseReserve({ isEssential, bytes }: QuotaCharge): boolean {
  return isEssential && bytes <= ESSENTIAL_BYTES_MAX;
}
