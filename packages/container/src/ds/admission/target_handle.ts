import { ContCapability, type Epoch, type Uuid } from '@daos/common';
import type { TargetXstream } from '@daos/engine';
import type { DsPoolChild } from '@daos/pool/ds';
import type { VosContainer, VosObjects } from '@daos/vos';

import type { ContHistory } from '../aggregate/host.js';
import type { ContGrant } from '../cont_service.js';
import type { DsContHandle } from '../handle.js';
import type { Allowance } from '../quota/allowance.js';
import type { ContHealth } from '../redundancy.js';
import type { Standing } from '../snapshot/generation.js';
import type { Rewrite } from '../snapshot/rewrite.js';
import { ContTargetOp, type ContUuids } from '../target_op.js';
import { CachedHealth } from './cached_health.js';
import { CachedRewrite } from './cached_rewrite.js';
import type { CachedStanding } from './cached_standing.js';
import { ReadableEpochs } from './readable_epochs.js';

/** What all handles of a container share on one target. */
export class OpenContainer {
  readonly pool: Uuid;
  readonly uuid: Uuid;
  readonly health: CachedHealth;
  readonly epochs: ReadableEpochs;
  readonly rewrite: CachedRewrite;
  handles = 0;

  /** `mapVersion`: not newer than the grant. `gap`: see `EpochsHost`. */
  constructor(
    xs: TargetXstream,
    readonly vos: VosContainer,
    { pool, container, isUnclean }: ContGrant,
    { mapVersion, gap }: { readonly mapVersion: number; readonly gap: Epoch },
  ) {
    this.pool = pool;
    this.uuid = container;
    this.epochs = new ReadableEpochs(container, {
      vos,
      gap,
      now: () => xs.hlc.get(),
      fetchSnapshots: () => xs.onSystem<ContUuids, ContHistory>(ContTargetOp.HISTORY, { pool, container }),
    });
    this.rewrite = new CachedRewrite(container, () =>
      xs.onSystem<ContUuids, Rewrite | undefined>(ContTargetOp.REWRITE, { pool, container }),
    );
    this.health = new CachedHealth(
      container,
      { isUnclean, mapVersion },
      {
        fetchHealth: () => xs.onSystem<ContUuids, ContHealth>(ContTargetOp.HEALTH, { pool, container }),
        mapAdvanced: () => this.epochs.shardsMoved(),
      },
    );
  }
}

/** An open container on this target under one handle. */
export class TargetHandle implements DsContHandle {
  readonly canRead: boolean;
  readonly canWrite: boolean;
  readonly containerUuid: Uuid;
  readonly poolUuid: Uuid;
  readonly handle: Uuid;
  readonly container: VosObjects;

  constructor(
    private readonly child: DsPoolChild,
    readonly open: OpenContainer,
    readonly grant: ContGrant,
    readonly allowance: Allowance,
    private readonly cached: CachedStanding,
  ) {
    this.canRead = (grant.capas & ContCapability.READ_DATA) !== 0;
    this.canWrite = (grant.capas & ContCapability.WRITE_DATA) !== 0;
    this.containerUuid = grant.container;
    this.poolUuid = grant.pool;
    this.handle = grant.handle;
    this.container = open.vos;
  }

  get poolMapVersion(): number {
    return this.child.mapVersion;
  }

  get isPoolReadOnly(): boolean {
    return this.child.props.isReadOnly;
  }

  get novelty(): DsContHandle['novelty'] {
    return this.child.novelty;
  }

  get isRefused(): boolean {
    return this.open.health.isUnclean && !this.grant.isForced;
  }

  get uncleanSince(): number | undefined {
    const { health } = this.open;
    return health.isUnclean ? health.healthyVersion : undefined;
  }

  get frozenBy(): Rewrite | undefined {
    return this.open.rewrite.restraining(this.handle);
  }

  get standing(): Standing {
    return this.cached.standing;
  }

  get checksum(): ContGrant['checksum'] {
    return this.grant.checksum;
  }

  prepare(mapVersion: number, epoch: Epoch | undefined, isWrite = false): Promise<void> | undefined {
    const leasing = this.child.lease.admit(isWrite ? mapVersion : 0);
    const preparing = leasing ? leasing.then(() => this.prepareLeased(mapVersion, epoch)) : this.prepareLeased(mapVersion, epoch);
    return preparing ? preparing.then(() => this.cached.verify()) : this.cached.verify();
  }

  checkEpoch(epoch: Epoch): void {
    this.open.epochs.check(epoch);
  }

  private prepareLeased(mapVersion: number, epoch: Epoch | undefined): Promise<void> | undefined {
    const { health, epochs } = this.open;
    const verifying = health.verify(mapVersion);
    if (epoch === undefined) return verifying;
    return verifying ? verifying.then(() => epochs.prepare(epoch)) : epochs.prepare(epoch);
  }
}
