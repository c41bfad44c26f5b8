import { DaosError, type Epoch, type EpochRange, type UnitOid } from '@daos/common';

import { isIn } from '../aggregate/aggregation_context.js';
import { stateOf } from '../container.js';
import { compareBytes, ownCopy } from '../layout/bytes.js';
import { ChangeRow } from '../layout/spaces.js';
import { unitOidDecode } from '../layout/unit_oid.js';
import type { VosContainer, VosObjects, VosPage } from '../types.js';
import { Backfill, type BackfillOptions } from './backfill.js';
import { filedKeyOf, pendingChangesOf, type ChangeRows, type ChangedKey } from './change_rows.js';

/** A dkey that was modified, or without one an object that was punched. */
export interface VosChange {
  readonly oid: UnitOid;
  readonly dkey: Uint8Array | undefined;
}

export interface VosChangesParams {
  /** Exclusive. A snapshot, or an epoch that aggregation has not passed. */
  readonly since: Epoch;
  /** Inclusive. */
  readonly until: Epoch;
  /** About this many entries of the log are examined, so a page can be empty without being the last. */
  readonly limit: number;
  /** Which objects to list. Default: all. */
  readonly includes?: (oid: UnitOid) => boolean;
  /** `next` of the previous page. */
  readonly anchor?: Uint8Array | undefined;
}

/**
 * Lists what may read differently at two epochs, at a cost that follows the changes between them. Keys come in no order, some more than
 * once, and some without a difference. Undecided transactions count. Aggregation may run between pages.
 * DER_NOTSUPPORTED unless `vosTracksChanges`.
 */
export function vosChanges(container: VosObjects, params: VosChangesParams): VosPage<VosChange> {
  const { changes, store, uuid } = stateOf(container);
  const { since, until, limit, anchor, includes } = params;
  if (since <= 0n || until <= since) throw new DaosError('INVAL', `cannot list the changes from epoch ${since} to ${until}`);
  if (!changes.isComplete) {
    const remedy = store.hasChangeLog
      ? 'the upgrade of its pool is still running; retry when dmg pool query no longer shows it'
      : 'its pool needs an upgrade; run dmg pool upgrade';
    throw new DaosError('NOTSUPPORTED', `container ${uuid} has no change log yet: ${remedy}`);
  }
  changes.writeBack();
  const items: VosChange[] = [];
  let examined = 0;
  for (const { key, changed } of rowsAfter(changes.rows, { lo: since + 1n, hi: until }, anchor)) {
    for (const one of changed) {
      const oid = unitOidDecode(one.object);
      const heads = includes?.(oid) !== false && changes.headsOf(one);
      if (heads) items.push({ oid, dkey: heads.dkey && ownCopy(heads.dkey.key) });
    }
    examined += Math.max(1, changed.length);
    if (examined >= limit) return { items, next: key };
  }
  return { items, next: undefined };
}

/** In descending order of keys. Aggregation moves changes only in that direction, so none slips past an anchor. */
function* rowsAfter(rows: ChangeRows, range: EpochRange, anchor?: Uint8Array): Generator<{ key: Uint8Array; changed: ChangedKey[] }> {
  const pending = rows.pendingSpan(range);
  for (const span of [pending, rows.span(ChangeRow.FILED, range)]) {
    const to = anchor && compareBytes(anchor, span.to) < 0 ? anchor : span.to;
    if (compareBytes(to, span.from) <= 0) continue;
    for (const row of rows.scan({ from: span.from, to }, true)) {
      const changed = span === pending ? pendingChangesOf(row).filter(({ epoch }) => isIn(range, epoch)) : [filedKeyOf(row)];
      yield { key: row.key, changed };
    }
  }
}

/** Whether the container's change log is complete. Until then, aggregation scans all objects. */
export function vosTracksChanges(container: VosContainer): boolean {
  return stateOf(container).changes.isComplete;
}

/** For a container that tracks its changes: false when aggregating the range again would find nothing. */
export function vosNeedsAggregation(container: VosContainer, range: EpochRange): boolean {
  return stateOf(container).changes.hasWorkIn(range);
}

/** Completes the change log, if the shard's layout has one: see `Backfill`. */
export async function vosChangesBackfill(
  container: VosContainer,
  snapshots: readonly Epoch[],
  options: BackfillOptions = {},
): Promise<void> {
  const state = stateOf(container);
  const { changes, store } = state;
  if (store.hasChangeLog && !changes.isComplete) await state.runSliced(() => new Backfill(state, snapshots, options).run());
}
