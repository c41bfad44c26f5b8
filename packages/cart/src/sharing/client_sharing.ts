import { DaosError } from '@daos/common';
import { getLogger } from '@daos/gurt';

import { INLINE_BYTES_MAX, SHARING_BYTES_MIN, SHARING_PERIOD_MS } from '../limits.js';
import type { MemoryExchange, RegionRequest, SharedRegion } from '../provider/provider.js';
import type { RegionQuota } from './region_quota.js';
import { ShareStep, type SharingLink } from './sharing.js';

const log = getLogger('crt');

/** All but `none` count against the quota. */
type State =
  | { readonly name: 'none' }
  | { readonly name: 'requested'; readonly request: RegionRequest }
  | { readonly name: 'sharing'; readonly region: SharedRegion }
  | { readonly name: 'ending'; readonly region: SharedRegion | undefined };

/**
 * The client's half of `ShareStep`, for one connection. It requests a region, once in a period, when the period's large transfers reach
 * SHARING_BYTES_MIN, and returns it after a period with less.
 */
export class ClientSharing {
  private state: State = { name: 'none' };
  private periodBytes = 0;
  private periodTimer: NodeJS.Timeout | undefined;

  constructor(
    private readonly link: SharingLink,
    private readonly exchange: MemoryExchange,
    private readonly quota: RegionQuota,
  ) {}

  /** A frame with so much data was sent or received. Must not be called while a frame is being written. */
  onData(length: number): void {
    if (length <= INLINE_BYTES_MAX) return;
    if (!this.periodTimer) this.startPeriod();
    const wasBusy = this.isBusy;
    this.periodBytes += length;
    if (this.isBusy && !wasBusy && this.state.name === 'none') this.request();
  }

  /** Throws DER_PROTO for a step that is out of order. */
  onStep(step: number): void {
    const { state } = this;
    if (step === ShareStep.GRANT && state.name === 'requested') this.collect(state.request);
    else if (step === ShareStep.END && (state.name === 'requested' || state.name === 'ending')) this.release();
    else throw new DaosError('PROTO', `unexpected step ${step} in the negotiation of shared memory`);
  }

  close(): void {
    clearTimeout(this.periodTimer);
    this.release();
  }

  private get isBusy(): boolean {
    return this.periodBytes >= SHARING_BYTES_MIN;
  }

  private startPeriod(): void {
    // The timers of `Clock` would keep the process alive.
    this.periodTimer = setTimeout(() => this.endPeriod(), SHARING_PERIOD_MS).unref();
  }

  private endPeriod(): void {
    const { state } = this;
    if (state.name === 'sharing' && !this.isBusy) this.end(state.region);
    this.periodBytes = 0;
    this.periodTimer = undefined;
    if (this.state.name === 'requested' || this.state.name === 'sharing') this.startPeriod();
  }

  private request(): void {
    if (!this.quota.take()) return;
    const request = attempt(() => this.exchange.request());
    if (!request) {
      this.quota.give();
      return;
    }
    this.state = { name: 'requested', request };
    this.link.sendStep(ShareStep.REQUEST, request.ticket);
  }

  private collect(request: RegionRequest): void {
    const region = attempt(() => request.collect());
    request.close();
    if (!region) {
      this.end(undefined);
      return;
    }
    this.state = { name: 'sharing', region };
    this.link.sendStep(ShareStep.ACCEPT);
    this.link.useRegion(region, region);
  }

  private end(region: SharedRegion | undefined): void {
    this.state = { name: 'ending', region };
    this.link.useRegion(region, undefined);
    this.link.sendStep(ShareStep.END);
  }

  private release(): void {
    const { state } = this;
    if (state.name === 'none') return;
    this.state = { name: 'none' };
    this.link.useRegion(undefined, undefined);
    if (state.name === 'requested') state.request.close();
    else state.region?.close();
    this.quota.give();
  }
}

/** Whatever fails, the socket still works. */
function attempt<T>(step: () => T): T | undefined {
  try {
    return step();
  } catch (error) {
    log.debug(`shared memory is unavailable: ${(error as Error).message}`);
    return undefined;
  }
}
