import type { EpochRange } from '@daos/common';
import { LruMap, assert } from '@daos/gurt';

import { isIn } from '../aggregate/aggregation_context.js';
import { Discard } from '../aggregate/discard.js';
import type { SliceOptions } from '../aggregate/pacer.js';
import { ChildRows } from '../aggregate/rows.js';
import { stateOf } from '../container.js';
import type { Container } from '../container_state.js';
import { EMPTY } from '../layout/bytes.js';
import type { ObjectHead } from '../layout/head.js';
import { PREFIX_BYTES } from '../layout/heads.js';
import { ChangeRow, Space } from '../layout/spaces.js';
import { unitOidDecode } from '../layout/unit_oid.js';
import type { VosContainer } from '../types.js';
import { filedKeyOf, pendingChangesOf, type ChangedKey } from './change_rows.js';

/** Keys that are remembered as done. Beyond that, some are visited again. */
const VISITED_MAX = 4096;

/**
 * Returns a container to the snapshot at `range.lo - 1`, by discarding the range. It needs no free space, and its cost follows the size of the
 * objects that have changed.
 * Until it has completed once, nothing may be written after the range, or aggregated. Repeating it later changes nothing.
 * DER_INPROGRESS, DER_BUSY, DER_OP_CANCELED.
 */
export async function vosUndo(container: VosContainer, range: EpochRange, options: SliceOptions = {}): Promise<void> {
  assert(range.lo > 0n, 'an undo returns to a snapshot');
  const state = stateOf(container);
  state.store.space.checkWritable();
  // A late prepare is refused, and nothing that was read in the range is relied on, such as the bound of an array.
  state.raiseModBound(range.hi);
  state.aggregates(range.hi);
  await state.runSliced(() => new Undo(state, range, options).run());
}

/** Three passes: dkeys, objects, the change log. Each leaves what leads to its keys, so an interrupted undo can start over. */
class Undo {
  private readonly discard: Discard;

  constructor(
    private readonly container: Container,
    private readonly range: EpochRange,
    options: SliceOptions,
  ) {
    this.discard = new Discard(container, range, options);
  }

  async run(): Promise<void> {
    const { changes, exclusion, store } = this.container;
    const release = exclusion.discardObject();
    try {
      changes.seal();
      await this.forEachChange(async (changed) => {
        const heads = changes.headsOf(changed);
        if (heads) await this.discard.dkeysOf(heads.object, heads.dkey);
      });
      await this.forEachChange((_changed, object) => this.discard.endObject(object));
      await this.forgetChanges();
      store.space.rowsRemoved();
      await store.umem.durable();
    } finally {
      release();
    }
  }

  private async forEachChange(visit: (changed: ChangedKey, object: ObjectHead) => Promise<void>): Promise<void> {
    const visited = new LruMap<string, true>(VISITED_MAX);
    for (const changed of this.container.changes.isComplete ? this.loggedKeys() : this.allObjects()) {
      const name = Buffer.concat([changed.object, changed.sortKey]).toString('latin1');
      const object = !visited.has(name) && this.modifiedObject(changed);
      visited.set(name, true);
      if (object) await visit(changed, object);
      await this.pace();
    }
  }

  private *loggedKeys(): Generator<ChangedKey> {
    const { range } = this;
    const { rows } = this.container.changes;
    for (const row of rows.scan(rows.pendingSpan(range))) yield* pendingChangesOf(row).filter(({ epoch }) => isIn(range, epoch));
    for (const row of rows.scan(rows.span(ChangeRow.FILED, range))) yield filedKeyOf(row);
  }

  /** For a target that has joined with a shard of an older layout. */
  private *allObjects(): Generator<ChangedKey> {
    const rows = new ChildRows(this.container.store, Space.OBJECT, this.container.no);
    for (let page = rows.page(); page; page = rows.page())
      for (const { key } of page) yield { object: key.subarray(PREFIX_BYTES), sortKey: EMPTY };
  }

  private async forgetChanges(): Promise<void> {
    const { range } = this;
    const { rows } = this.container.changes;
    for (const row of rows.scan(rows.pendingSpan(range))) {
      const all = pendingChangesOf(row);
      const left = all.filter(({ epoch }) => !isIn(range, epoch));
      if (left.length < all.length) rows.retain(row, left);
      await this.pace();
    }
    for (const row of rows.scan(rows.span(ChangeRow.FILED, range))) {
      // In a late repetition, the interval has later changes too.
      if (!this.modifiedObject(filedKeyOf(row))) rows.remove(row);
      await this.pace();
    }
  }

  /** The object of a key, if it was modified after the snapshot. */
  private modifiedObject({ object }: ChangedKey): ObjectHead | undefined {
    const head = this.container.heads.findObject(this.container.no, unitOidDecode(object));
    return head && head.maxWrite >= this.range.lo ? head : undefined;
  }

  private async pace(): Promise<void> {
    const { pacer } = this.discard.work;
    if (pacer.spend('scan')) await pacer.pause();
  }
}
