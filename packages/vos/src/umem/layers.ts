import { Slab, assert } from '@daos/gurt';

import { EMPTY, compareBytes, copyBytes, viewOf } from '../layout/bytes.js';
import type { IndexKey } from '../layout/index_key.js';
import type { LmdbStore } from './lmdb_store.js';
import { mergeEntries } from './merge.js';
import { NONE, Overlay, type OverlayEntry } from './overlay.js';
import { StoreSeek } from './store_seek.js';
import type { UmemEntry, UmemPeek, UmemRange } from './umem.js';

/** LMDB and what lies over it, seen as one: modifications, over those that a checkpoint is writing, over LMDB. */
export class Layers {
  active: Overlay;
  private frozenOverlay: Overlay | undefined;
  private readonly slab = new Slab();
  private readonly seek: StoreSeek;
  private entry = NONE;
  private readonly peeked: { source: Uint8Array; bytes: Uint8Array; view: DataView; length: number } = {
    source: EMPTY,
    bytes: EMPTY,
    view: viewOf(EMPTY),
    length: 0,
  };

  constructor(
    private readonly store: LmdbStore,
    private readonly pageBytes: number,
  ) {
    this.active = new Overlay(0, pageBytes);
    this.seek = new StoreSeek(store);
  }

  /** On its way to LMDB. Never modified. */
  get frozen(): Overlay | undefined {
    return this.frozenOverlay;
  }

  /** What was modified up to now goes to LMDB. */
  freeze(): Overlay {
    assert(!this.frozenOverlay, 'an overlay is frozen only when LMDB has the one before');
    const frozen = this.active;
    this.frozenOverlay = frozen;
    // as many are to be expected again: growing takes milliseconds
    this.active = new Overlay(frozen.count, this.pageBytes);
    return frozen;
  }

  /** What was frozen is in LMDB. */
  thaw(): void {
    assert(this.frozenOverlay, 'a checkpoint ends once');
    this.store.resetReadTxn();
    this.frozenOverlay = undefined;
  }

  get(key: IndexKey): Uint8Array | undefined {
    const overlay = this.overlayWith(key);
    const found = overlay ? overlay.valueOf(this.entry) : this.store.getBinaryFast(key);
    if (found === undefined) return undefined;
    const { length } = found;
    const copy = this.slab.take(length);
    copyBytes(overlay ? found : this.peekAt(found).bytes, 0, length, copy, 0);
    return copy;
  }

  peek(key: IndexKey): UmemPeek | undefined {
    const overlay = this.overlayWith(key);
    if (!overlay) {
      const found = this.store.getBinaryFast(key);
      return found && this.peekAt(found);
    }
    const value = overlay.valueOf(this.entry);
    return value && { bytes: value, view: viewOf(value), length: value.length };
  }

  has(key: IndexKey): boolean {
    const overlay = this.overlayWith(key);
    return overlay ? overlay.valueOf(this.entry) !== undefined : this.store.getBinaryFast(key) !== undefined;
  }

  range({ from, to, reverse = false, limit = Infinity }: UmemRange): Iterable<UmemEntry> {
    const overlays = [this.active, this.frozenOverlay].filter((overlay) => overlay?.isEmptyBetween(from, to) === false);
    if (overlays.length === 0) return this.seek.range(from, to, reverse, limit);
    const sources: Iterable<OverlayEntry>[] = overlays.map((overlay) => (overlay as Overlay).range(from, to, reverse));
    sources.push(this.seek.range(from, to, reverse, Infinity));
    return mergeEntries(sources, reverse, limit);
  }

  findLast(from: IndexKey, to: IndexKey): UmemEntry | undefined {
    const above = newer(this.active.findLast(from, to), this.frozenOverlay?.findLast(from, to));
    const below = this.seek.findLast(from, to);
    if (!above) return below;
    if (below && compareBytes(above.key, below.key) < 0) return below;
    if (above.value) return { key: above.key, value: above.value };
    // the last key was removed: what is left is found by a scan that leaves removed ones out
    for (const entry of this.range({ from, to, reverse: true, limit: 1 })) return entry;
    return undefined;
  }

  /** The newest overlay that says something about a key, in `entry`. */
  private overlayWith(key: IndexKey): Overlay | undefined {
    this.entry = this.active.find(key);
    if (this.entry !== NONE) return this.active;
    if (!this.frozenOverlay) return undefined;
    this.entry = this.frozenOverlay.find(key);
    return this.entry === NONE ? undefined : this.frozenOverlay;
  }

  private peekAt(found: Uint8Array): UmemPeek {
    // lmdb hands out one shared buffer, which it replaces to grow
    const { peeked } = this;
    if (peeked.source !== found) {
      peeked.source = found;
      peeked.bytes = new Uint8Array(found.buffer, found.byteOffset);
      peeked.view = new DataView(found.buffer, found.byteOffset);
    }
    peeked.length = found.length;
    return peeked;
  }
}

/** Of two last entries the greater; of one key the first. */
function newer(first: OverlayEntry | undefined, second: OverlayEntry | undefined): OverlayEntry | undefined {
  if (!first || !second) return first ?? second;
  return compareBytes(first.key, second.key) >= 0 ? first : second;
}
