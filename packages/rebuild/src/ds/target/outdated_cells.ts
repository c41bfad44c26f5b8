import type { Epoch, UnitOid } from '@daos/common';
import { isUnknownRpc } from '@daos/common/internal';
import { outdatedDkeys, type ReadOutline } from '@daos/object/internal';
import { vosShardExport, type VosContainer } from '@daos/vos';

import type { RunContext } from './run_context.js';
import { flavoursOf } from './serve_reads.js';

/** Finds what the erasure-coded shards of a returning target have missed. Digests cannot, because no other shard has the same records. */
export class OutdatedCells {
  constructor(private readonly context: RunContext) {}

  /** For `VosShardCopy.outdated`. `aggregatedTo`: how far the container was aggregated here before the run. */
  async *find(vos: VosContainer, unit: UnitOid, aggregatedTo: Epoch, current: ReadOutline): AsyncGenerator<Uint8Array[] | undefined> {
    const { context } = this;
    const [rules, snapshots] = [await context.placeRules(vos.uuid), await context.snapshotsOf(vos.uuid)];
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
}
