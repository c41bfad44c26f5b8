import { DaosError } from '@daos/common';
import { getLogger } from '@daos/gurt';

import type { MemoryExchange, SharedRegion } from '../provider/provider.js';
import type { RegionQuota } from './region_quota.js';
import { ShareStep, type SharingLink } from './sharing.js';

const log = getLogger('crt');

/** The server's half of `ShareStep`, for one connection. Each region is new, and serves no other connection. */
export class ServerSharing {
  private region: SharedRegion | undefined;

  constructor(
    private readonly link: SharingLink,
    private readonly exchange: MemoryExchange,
    private readonly quota: RegionQuota,
  ) {}

  /** Throws DER_PROTO for a step that is out of order. */
  onStep(step: number, ticket: Uint8Array): void {
    if (step === ShareStep.REQUEST && !this.region) {
      this.region = this.grant(ticket);
      this.link.sendStep(this.region ? ShareStep.GRANT : ShareStep.END);
    } else if (step === ShareStep.ACCEPT && this.region) {
      this.link.useRegion(this.region, this.region);
    } else if (step === ShareStep.END && this.region) {
      this.close();
      this.link.sendStep(ShareStep.END);
    } else {
      throw new DaosError('PROTO', `unexpected step ${step} in the negotiation of shared memory`);
    }
  }

  close(): void {
    if (!this.region) return;
    this.link.useRegion(undefined, undefined);
    this.region.close();
    this.region = undefined;
    this.quota.give();
  }

  private grant(ticket: Uint8Array): SharedRegion | undefined {
    if (!this.quota.take()) return undefined;
    try {
      return this.exchange.grant(ticket);
    } catch (error) {
      this.quota.give();
      log.debug(`cannot grant shared memory: ${(error as Error).message}`);
      return undefined;
    }
  }
}
