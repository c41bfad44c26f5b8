import { IodType, iodChecksums, type Epoch, type ErasureCode } from '@daos/common';
import type { VosVersion } from '@daos/vos';

import { partBytes, partFrom } from '../../../ec/parts.js';
import { PARITY_INDEX, type Stripes } from '../../../ec/stripes.js';
import { voidedIfDamaged } from '../../repair/chunks.js';
import { endOf, holeOf, outside, type Piece, type Run } from './pieces.js';
import type { Events, SettledAkey, SettledDkey } from './settled.js';

/** Records of one cell at one epoch. */
interface Covered {
  readonly parts: readonly Uint8Array[];
  readonly size: number;
  readonly isDamaged: boolean;
  readonly form: Piece['form'];
  readonly isRestated: boolean;
}

/** What is left of a group, and the arithmetic of its class. */
export interface CodedGroup {
  readonly stripes: Stripes;
  readonly code: ErasureCode;
}

/** The cells of one dkey that can be read, and what can be computed from them. */
export class Cells {
  readonly numbers: readonly number[];

  constructor(
    readonly group: CodedGroup,
    private readonly cells: ReadonlyMap<number, SettledDkey>,
    /** Values have no bytes, and none are computed. */
    private readonly isOutline = false,
  ) {
    this.numbers = [...cells.keys()].sort((a, b) => a - b);
  }

  isParity(cell: number): boolean {
    return cell >= this.group.stripes.shape.dataCells;
  }

  dkeyAt(cell: number): SettledDkey | undefined {
    return this.cells.get(cell);
  }

  akeyAt(cell: number, name: string): SettledAkey | undefined {
    return this.cells.get(cell)?.akeys.get(name);
  }

  /**
   * Whole cells that were written at one epoch, as a lost cell had them; `run` is in indices of data cells. Damaged when too few of the others are
   * sound. Nothing when they have been aggregated, since something later hides them.
   */
  compute(lost: number, name: string, epoch: Epoch, run: Run): Piece[] {
    const { code } = this.group;
    const all = new Map<number, Covered>();
    for (const cell of this.numbers) {
      const covered = this.covered(cell, name, epoch, this.isParity(cell) ? { ...run, idx: PARITY_INDEX + run.idx } : run);
      if (covered) all.set(cell, covered);
    }
    const sound = new Map([...all].filter(([, { isDamaged }]) => !isDamaged));
    const used = sound.size >= code.dataCells ? sound : all;
    const [any] = used.values();
    const size = any?.size ?? 1;
    const bytes = new Uint8Array(this.isOutline ? 0 : size * Number(run.nr));
    const piece = { ...run, size, bytes, isDamaged: used !== sound, form: any?.form, isRestated: any?.isRestated === true };
    if (used.size < code.dataCells) return this.isGone(name, epoch, run) ? [] : [{ ...piece, isDamaged: true }];
    if (this.isOutline) return [piece];
    const missing = Array.from({ length: code.dataCells + code.parityCells }, (_, cell) => cell).filter((cell) => !used.has(cell));
    const recovery = code.recoveryOf([lost], missing);
    const sources = recovery.sources.map((cell) => {
      const { parts } = used.get(cell) as Covered;
      return parts.length === 1 ? (parts[0] as Uint8Array) : Buffer.concat(parts);
    });
    code.recover(recovery, sources, [bytes]);
    return [piece];
  }

  /**
   * The lost cell's part of a single value that was split at one epoch, by what one of the others has of it. Damaged when too few of them are
   * sound; nothing when they have been aggregated.
   */
  computePart(lost: number, name: string, epoch: Epoch, told: VosVersion): VosVersion | undefined {
    const { code } = this.group;
    const { wholeSize = 0, checksums: form } = told;
    const all = new Map<number, VosVersion>();
    for (const cell of this.numbers) {
      const part = this.akeyAt(cell, name)?.layers.get(epoch)?.single;
      if (part?.wholeSize === wholeSize) all.set(cell, part);
    }
    const sound = new Map([...all].filter(([, { isDamaged = false }]) => !isDamaged));
    const used = sound.size >= code.dataCells ? sound : all;
    const size = partBytes(code.dataCells, wholeSize, lost);
    if (used.size < code.dataCells) {
      return this.isReplaced(name, epoch) ? undefined : { ...told, size, data: new Uint8Array(size), isDamaged: true };
    }
    if (this.isOutline) return { ...told, size, isDamaged: used !== sound };
    const sources = new Map([...used].map(([cell, { data: part }]) => [cell, part]));
    const data = partFrom(code, wholeSize, lost, sources);
    const iod = { akey: data.subarray(0, 0), type: IodType.SINGLE, size, recxs: [] };
    const checksums = form && iodChecksums(form.type, form.chunkBytes, iod, data);
    return voidedIfDamaged({ epoch, minor: told.minor, size, wholeSize, data, isDamaged: used !== sound, ...(checksums && { checksums }) });
  }

  /** A later single value or punch hides the one of an epoch. */
  private isReplaced(name: string, epoch: Epoch): boolean {
    return [...this.cells.values()].some(({ object, dkey, akeys }) => {
      const akey = akeys.get(name);
      return isPunchedAfter(epoch, object, dkey, akey?.events) || [...(akey?.layers.keys() ?? [])].some((at) => at > epoch);
    });
  }

  /** A later punch hides the records, or the stripes were written, or punched, as a whole since. */
  private isGone(name: string, epoch: Epoch, run: Run): boolean {
    return [...this.cells.values()].some(({ object, dkey, akeys }) => {
      const akey = akeys.get(name);
      const isPunched = isPunchedAfter(epoch, object, dkey, akey?.events);
      if (isPunched || !akey) return isPunched;
      let left = [holeOf({ ...run, idx: PARITY_INDEX + run.idx })];
      for (const [at, { pieces }] of akey.layers) if (at > epoch) left = outside(left, pieces);
      return left.length === 0;
    });
  }

  /** The same records as another shard of parity has copied them, when this copy is damaged. */
  soundCopy(name: string, epoch: Epoch, piece: Piece): Piece {
    if (!piece.isDamaged) return piece;
    for (const cell of this.numbers) {
      const other = this.isParity(cell) ? this.covered(cell, name, epoch, piece) : undefined;
      if (other && !other.isDamaged) return { ...piece, bytes: Buffer.concat(other.parts), isDamaged: false };
    }
    return piece;
  }

  /** All of a run, or nothing; in indices of the cell's shard. */
  private covered(cell: number, name: string, epoch: Epoch, run: Run): Covered | undefined {
    const pieces = this.akeyAt(cell, name)?.layers.get(epoch)?.pieces ?? [];
    const parts: Uint8Array[] = [];
    let isDamaged = false;
    let at = run.idx;
    let i = firstBehind(pieces, at);
    let piece = pieces[i];
    for (; at < endOf(run); piece = pieces[++i]) {
      if (!piece || piece.idx > at || piece.size === 0) return undefined;
      const to = endOf(piece) < endOf(run) ? endOf(piece) : endOf(run);
      parts.push(piece.bytes.subarray(piece.size * Number(at - piece.idx), piece.size * Number(to - piece.idx)));
      isDamaged ||= piece.isDamaged;
      at = to;
    }
    const { size, form, isRestated = false } = pieces[i - 1] as Piece;
    return { parts, size, isDamaged, form, isRestated };
  }
}

function isPunchedAfter(epoch: Epoch, ...all: readonly (Events | undefined)[]): boolean {
  return all.some((events) => events && [...events].some(([at, event]) => event.isPunched && at > epoch));
}

/** The first piece that ends behind an index. */
function firstBehind(pieces: readonly Piece[], index: bigint): number {
  let low = 0;
  for (let high = pieces.length; low < high;) {
    const middle = (low + high) >>> 1;
    if (endOf(pieces[middle] as Piece) <= index) low = middle + 1;
    else high = middle;
  }
  return low;
}
