import { extentName, isSameExtent, type IndexRange } from '../value/extent/extent_ref.js';
import type { ValueRecord } from '../value/value_record.js';
import type { VisiblePiece } from '../value/visibility.js';
import type { AggregationContext } from './aggregation_context.js';
import { bytesOf } from './merge_plan.js';
import type { Path } from './path.js';
import type { VisibleExtents } from './visible_extents.js';

/** Reads gain little from merging extents of this size. */
const LARGE_BYTES = 128 * 1024;
/** A large extent is rewritten once this share of it is covered. That bounds the space that it retains. */
const COVERED_SHARE = 1 / 8;
/** It is also rewritten once its visible pieces are smaller than this on average. That bounds the cost of reading it. */
const PIECE_BYTES_MIN = 16 * 1024;

/** Decides which extents of an array stay in place, because rewriting them would gain too little. */
export class KeptExtents {
  constructor(
    private readonly work: AggregationContext,
    private readonly path: Path,
    private readonly visible: VisibleExtents,
  ) {}

  /** The names of the extents to keep among the visible pieces of a window. */
  async among(window: IndexRange, pieces: readonly VisiblePiece[]): Promise<Set<string>> {
    const kept = new Set<string>();
    if (!this.work.defersRewrites) return kept;
    const large = pieces.filter(({ record }) => record.block >= 0 && record.dataBytes >= LARGE_BYTES);
    for (const [name, record] of new Map(large.map(({ record }) => [extentName(record), record]))) {
      const isInside = record.lo >= window.lo && record.hi <= window.hi;
      if (this.keeps(record, isInside ? piecesOf(record, large) : await this.allPiecesOf(record))) kept.add(name);
    }
    return kept;
  }

  private keeps(record: ValueRecord, own: readonly VisiblePiece[]): boolean {
    const coveredBytes = own.reduce((left, piece) => left - bytesOf(piece), record.dataBytes);
    if (coveredBytes >= record.dataBytes * COVERED_SHARE || isFragmented(record, own)) return false;
    return coveredBytes === 0 || this.defer();
  }

  /** False when the key cannot be recorded, so that the covered space would never return. */
  private defer(): boolean {
    const { changes, usage } = this.work.container;
    const keys = this.path.current() && this.path.keys;
    if (!keys?.dkey || !changes.defer(keys.object, keys.dkey)) return false;
    usage.reclaimable.hasDeferred = true;
    return true;
  }

  /** An extent is judged as a whole, or each window would copy a part of it and none would free it. */
  private async allPiecesOf(record: ValueRecord): Promise<VisiblePiece[]> {
    const { pacer } = this.work;
    const own: VisiblePiece[] = [];
    for (let at: bigint | undefined = record.lo; at !== undefined && at <= record.hi && !isFragmented(record, own);) {
      const part = this.visible.at(this.path, at);
      own.push(...piecesOf(record, part?.pieces ?? []));
      at = part?.next;
      if (pacer.spend('scan')) await pacer.pause();
    }
    return own;
  }
}

function piecesOf(record: ValueRecord, pieces: readonly VisiblePiece[]): VisiblePiece[] {
  return pieces.filter((piece) => isSameExtent(piece.record, record));
}

function isFragmented({ dataBytes }: ValueRecord, own: readonly VisiblePiece[]): boolean {
  return own.length * PIECE_BYTES_MIN > dataBytes;
}
