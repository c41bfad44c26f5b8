import type { Epoch } from '@daos/common';

import type { PunchMark } from '../ilog/punch_mark.js';
import type { AkeyHead } from '../layout/head.js';
import { extentName, isSameExtent, maxOf, minOf, type IndexRange } from '../value/extent/extent_ref.js';
import type { Extents } from '../value/extents.js';
import type { ValueRecord } from '../value/value_record.js';
import type { VisiblePiece } from '../value/visibility.js';
import type { Output } from './merge_plan.js';

/** An array as readers at the end of the range see it now. */
export interface SwapView {
  readonly extents: Extents;
  readonly head: AkeyHead;
  readonly epoch: Epoch;
  readonly punch: PunchMark;
}

/**
 * What speaks against putting `outputs` in the place of `sources`; undefined: nothing. Readers must see just what the outputs are made of, and
 * nothing else of the sources. Records never change, so their names and places stand for their bytes.
 */
export function swapObjection(view: SwapView, outputs: readonly Output[], sources: readonly ValueRecord[]): string | undefined {
  for (const { lo, hi, parts } of outputs) {
    const seen = look(view, { lo, hi });
    if (isSame(seen, parts) || (isOfSameAge(seen, parts) && parts.every(({ record }) => isThere(view, record)))) continue;
    return `readers see ${piecesText(seen)} where ${piecesText(parts)} would be replaced`;
  }
  const reaching = sources.filter((source) => !outputs.some((output) => isInside(source, output)));
  if (reaching.length === 0) return undefined;
  // one look for all of them: they may overlap deeply
  const hull = reaching.reduce<IndexRange>(
    (all, { lo, hi }) => ({ lo: minOf(all.lo, lo), hi: maxOf(all.hi, hi) }),
    reaching[0] as ValueRecord,
  );
  const names = new Set(reaching.map(extentName));
  const lost = look(view, hull).find((piece) => names.has(extentName(piece.record)) && !outputs.some((output) => isInside(piece, output)));
  return lost && `${piecesText([lost])} would be lost`;
}

function look({ extents, head, epoch, punch }: SwapView, { lo, hi }: IndexRange): VisiblePiece[] {
  return extents.visible(head, lo, hi, epoch, punch);
}

function isSame(seen: readonly VisiblePiece[], parts: readonly VisiblePiece[]): boolean {
  return (
    seen.length === parts.length &&
    seen.every(({ record, lo, hi }, i) => {
      const part = parts[i] as VisiblePiece;
      return lo === part.lo && hi === part.hi && isSameExtent(record, part.record) && record.block === part.record.block;
    })
  );
}

function isThere({ extents, head }: SwapView, record: ValueRecord): boolean {
  return extents.find(head, record)?.block === record.block;
}

/** Merged records of one epoch may overlap; both have the same bytes there, and either may be seen. */
function isOfSameAge(seen: readonly VisiblePiece[], parts: readonly VisiblePiece[]): boolean {
  const ages = agesOf(seen);
  const others = agesOf(parts);
  return ages.length === others.length && ages.every((age, i) => age === others[i]);
}

/** What is of one epoch and minor epoch, as text. */
function agesOf(pieces: readonly VisiblePiece[]): string[] {
  const ages: string[] = [];
  pieces.forEach(({ record, lo }, i) => {
    const before = pieces[i - 1];
    const isSameAge = before?.record.epoch === record.epoch && before.record.minor === record.minor && before.hi + 1n === lo;
    if (!isSameAge) ages.push(`${lo}@${record.epoch}.${record.minor}`);
  });
  return [...ages, `${pieces.at(-1)?.hi}`];
}

function isInside(inner: IndexRange, outer: IndexRange): boolean {
  return inner.lo >= outer.lo && inner.hi <= outer.hi;
}

function piecesText(pieces: readonly VisiblePiece[]): string {
  const shown = pieces.slice(0, 3).map(({ lo, hi, record }) => `[${lo}, ${hi}] of [${record.lo}, ${record.hi}]@${record.epoch}`);
  return shown.length === 0 ? 'nothing' : shown.join(', ') + (pieces.length > 3 ? ` and ${pieces.length - 3} more` : '');
}
