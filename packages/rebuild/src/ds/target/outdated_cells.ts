import type { Epoch, UnitOid, Uuid } from '@daos/common';
import { isUnknownRpc } from '@daos/common/internal';
import { dsContSnapshots } from '@daos/container/internal';
import { outdatedDkeys, type ReadOutline } from '@daos/object/internal';
import { vosShardExport, type VosContainer } from '@daos/vos';

import type { RunContext } from './run_context.js';
import { flavoursOf } from './serve_reads.js';

/** Finds what the erasure-coded shards of a returning target have missed. Digests cannot, because no other shard has the same records. */
export class OutdatedCells {
  private readonly snapshots = new Map<Uuid, readonly Epoch[]>();

  constructor(private readonly context: RunContext) {}

  /** For `VosShardCopy.outdated`. `aggregatedTo`: how far the container was aggregated here before the run. */
  async *find(vos: VosContainer, unit: UnitOid, aggregatedTo: Epoch, current: ReadOutline): AsyncGenerator<Uint8Array[] | undefined> {
    const { context } = this;
    const [rules, snapshots] = [await context.placeRules(vos.uuid), await this.snapshotsOf(vos.uuid)];
    // the container is gone
    if (!rules || !snapshots) return;
    const own: ReadOutline = (request) => vosShardExport(vos, { ...request, oid: unit, flavours: flavoursOf(unit.oid) });
    try {
      yield* outdatedDkeys({ unit, cellRecords: rules.cellRecords, snapshots, aggregatedTo, epoch: context.settings.epoch, own, current });
    } catch (error) {
      // An engine of 0.7.0 serves no outlines.
      if (!isUnknownRpc(error)) throw error;
      yield undefined;
    }
  }

  private async snapshotsOf(container: Uuid): Promise<readonly Epoch[] | undefined> {
    const { context } = this;
    const found =
      this.snapshots.get(container) ?? (await context.askService(() => dsContSnapshots(context.xs, context.settings.pool, container)));
    if (found) this.snapshots.set(container, found);
    return found;
  }
}
