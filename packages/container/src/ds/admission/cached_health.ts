import { type Uuid } from '@daos/common';

import type { ContHealth } from '../redundancy.js';
import { LeaderQuery } from './leader_query.js';

const UNVERIFIED = -1;

/** What `CachedHealth` needs of its target. */
export interface HealthHost {
  /** Queries the container service. */
  fetchHealth(): Promise<ContHealth>;
  /** Called before the first request under a newer pool map is admitted. */
  mapAdvanced(): void;
}

/**
 * A container's health as one target knows it. It is valid up to a pool map version: a newer map may route requests to shards that
 * lack their data, and the service's notification may arrive after such a request, or never. So each new version is verified once.
 */
export class CachedHealth {
  isUnclean: boolean;
  /** While unclean: the pool map version at which the container was last healthy. */
  healthyVersion = 0;
  private verifiedVersion: number;
  /** A reply that was requested before the latest notification is outdated. */
  private notifications = 0;
  private readonly query: LeaderQuery;

  /** `granted`: what the first handle's grant says, and a map version that is not newer than that grant. */
  constructor(
    container: Uuid,
    granted: Pick<ContHealth, 'isUnclean' | 'mapVersion'>,
    private readonly host: HealthHost,
  ) {
    this.isUnclean = granted.isUnclean;
    this.verifiedVersion = granted.isUnclean ? UNVERIFIED : granted.mapVersion;
    this.query = new LeaderQuery(`the health of container ${container}`, () => this.refresh());
  }

  /** Resolves when the health is known for the map version; undefined when it is already. */
  verify(mapVersion: number): Promise<void> | undefined {
    if (mapVersion <= this.verifiedVersion) return undefined;
    return this.query.until(() => mapVersion <= this.verifiedVersion);
  }

  isKnownHealthy(mapVersion: number): boolean {
    return mapVersion <= this.verifiedVersion && !this.isUnclean;
  }

  /** Notifications and grants carry no version and may be reordered, so the next request verifies them. */
  notified(isUnclean: boolean): void {
    this.notifications++;
    this.isUnclean = isUnclean;
    this.verifiedVersion = UNVERIFIED;
  }

  private async refresh(): Promise<void> {
    const { notifications } = this;
    const health = await this.host.fetchHealth();
    if (notifications !== this.notifications) return;
    if (health.mapVersion > this.verifiedVersion) this.host.mapAdvanced();
    this.isUnclean = health.isUnclean;
    this.healthyVersion = health.healthyVersion;
    this.verifiedVersion = health.mapVersion;
  }
}
