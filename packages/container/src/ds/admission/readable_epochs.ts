import { DaosError, type Epoch, type Uuid } from '@daos/common';
import type { VosContainer } from '@daos/vos';

import type { ContHistory } from '../aggregate/host.js';
import { LeaderQuery } from './leader_query.js';

type SnapshotList = Pick<ContHistory, 'now' | 'snapshots'>;

/** What `ReadableEpochs` needs of its target. */
export interface EpochsHost {
  readonly vos: Pick<VosContainer, 'unchangedFrom' | 'assumeAggregated'>;
  /** No target of the pool aggregates epochs that are younger than this. */
  readonly gap: Epoch;
  now(): Epoch;
  /** Queries the container service. */
  fetchSnapshots(): Promise<SnapshotList>;
}

/**
 * The epochs at which a container shard still returns what it held: those younger than the aggregation gap, those above everything
 * that was aggregated, and snapshots. Nothing is stored, so the result is the same after a restart.
 *
 * The cached snapshot list may include a destroyed snapshot only while its data is intact here. Data disappears in two ways: this
 * target aggregates, which passes its newer list to `update` first; or a rebuild copies from a target that did, see `shardsMoved`.
 */
export class ReadableEpochs {
  private snapshots: ReadonlySet<Epoch> | undefined;
  /** HLC time of the list, or of its invalidation: older lists are ignored, and later snapshots have higher epochs. */
  private listedAt: Epoch = 0n;
  private readonly query: LeaderQuery;

  constructor(
    private readonly container: Uuid,
    private readonly host: EpochsHost,
  ) {
    this.query = new LeaderQuery(`the snapshot list of container ${container}`, async () => this.update(await host.fetchSnapshots()));
    this.shardsMoved();
  }

  /** Resolves when `check` can decide about the epoch; undefined when it can already. */
  prepare(epoch: Epoch): Promise<void> | undefined {
    const isDecided = (): boolean => this.isReadable(epoch) || this.isListed(epoch);
    return isDecided() ? undefined : this.query.until(isDecided);
  }

  /** DER_EP_OLD when aggregation may have removed what was visible at the epoch. Call it in the same turn as the read. */
  check(epoch: Epoch): void {
    if (this.isReadable(epoch)) return;
    const subject = `epoch 0x${epoch.toString(16)} of container ${this.container}`;
    if (!this.isListed(epoch)) throw new DaosError('AGAIN', `the snapshot list changed while ${subject} was looked up`);
    throw new DaosError(
      'EP_OLD',
      `${subject} is not a snapshot, or the snapshot was destroyed, and its data may have been reclaimed; ` +
        'read an existing snapshot (daos container list-snap)',
    );
  }

  update({ now, snapshots }: SnapshotList): void {
    if (now < this.listedAt) return;
    this.listedAt = now;
    this.snapshots = new Set(snapshots);
  }

  /** The pool map changed: this target may now serve copies from targets that have aggregated more. */
  shardsMoved(): void {
    const { host } = this;
    this.snapshots = undefined;
    this.listedAt = host.now();
    host.vos.assumeAggregated(this.listedAt - host.gap);
  }

  private isReadable(epoch: Epoch): boolean {
    const { host } = this;
    return this.snapshots?.has(epoch) === true || epoch >= host.vos.unchangedFrom() || epoch >= host.now() - host.gap;
  }

  private isListed(epoch: Epoch): boolean {
    return this.snapshots !== undefined && epoch <= this.listedAt;
  }
}
