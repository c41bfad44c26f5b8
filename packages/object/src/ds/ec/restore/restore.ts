import { IodType, recxChecksums, type Epoch } from '@daos/common';
import { isParityOver } from '@daos/common/internal';
import type { VosHistoryRow, VosMark, VosVersion } from '@daos/vos';
import { MINOR_PUNCH, MINOR_WRITE } from '@daos/vos/internal';

import { PARITY_INDEX, type Stripes } from '../../../ec/stripes.js';
import { voidedIfDamaged } from '../../repair/chunks.js';
import { Cells, type CodedGroup } from './cells.js';
import { copiesOfCells } from './copies_of_cells.js';
import { dkeyEvents, unionOfEvents } from './events.js';
import { cutPiece, holeOf, joined, minorOf, outside, sorted, type Piece, type Run } from './pieces.js';
import { settle, type DkeyHistory, type Event, type Events, type Layer, type SettledAkey, type SettledDkey } from './settled.js';

/** An akey of the lost shard, before it is written down. */
interface Restored extends SettledAkey {
  /** What happens to the akey is told by what is written to it: a shard of data knows of no other writes. */
  readonly isMadeByWrites: boolean;
}

export interface RestoreOptions {
  /** A parity shard gets copies of full stripes too, for the repair of a single copy. */
  readonly isAllCopied?: boolean;
  /** The histories have no bytes, nor has the result. */
  readonly isOutline?: boolean;
}

/**
 * What the shard of a lost cell had of one dkey, told by histories of the others of its group: all that can be read, by cell, of the same range of
 * epochs. Their marks of the object and the dkey are complete where no cell of parity is among them.
 *
 * Versions come back one by one, so that all snapshots stay as they are. Copies that a shard of parity has tell of all that is in no whole stripe.
 * Parity stands for stripes that were written as a whole at its very epoch: with k cells of that epoch any other is computed. Where no parity is
 * left, all data cells are there: what they hold whole at one epoch gets parity, and of all else copies are made.
 */
export function restoreDkey(
  group: CodedGroup,
  lost: number,
  histories: ReadonlyMap<number, DkeyHistory>,
  key: Uint8Array,
  { isAllCopied = false, isOutline = false }: RestoreOptions = {},
): VosHistoryRow[] {
  const cells = new Cells(group, new Map([...histories].map(([cell, history]) => [cell, settle(history)])), isOutline);
  const isLostParity = cells.isParity(lost);
  const teller = cells.numbers.find((cell) => cells.isParity(cell));
  const told = teller === undefined ? undefined : cells.dkeyAt(teller);
  const akeys = told
    ? [...told.akeys].map(([name, akey]) => (isLostParity ? parityOf(cells, lost, name, akey) : dataOf(cells, lost, name, akey)))
    : withoutParity(cells, lost, isAllCopied);
  const kept = akeys.filter(
    ({ layers, events }) => layers.size > 0 || [...events.values()].some(({ isPunched }) => isPunched || isLostParity),
  );
  const all = cells.numbers.map((cell) => cells.dkeyAt(cell) as SettledDkey);
  const object = unionOfEvents(all.map((dkey) => dkey.object));
  const dkey = told
    ? told.dkey
    : dkeyEvents(
        all.map((one) => one.dkey),
        object,
      );
  const dkeyWrites = isLostParity ? undefined : kept.flatMap(({ layers }) => [...layers.keys()]);
  if (kept.length === 0 && dkey.size === 0) return [];
  const rows: VosHistoryRow[] = [{ kind: 'dkey', key, marks: marksOf(dkeyWrites ? madeByWrites(dkey, [object], dkeyWrites) : dkey) }];
  for (const { key: akey, type, events, layers, isMadeByWrites } of kept) {
    const own = isMadeByWrites ? madeByWrites(events, [object, dkey], [...layers.keys()]) : events;
    rows.push({ kind: 'akey', key: akey, type, marks: marksOf(own) });
    for (const [epoch, layer] of layers) for (const version of versionsOf(epoch, layer)) rows.push({ kind: 'value', version });
  }
  return rows;
}

/** What happened to the object, as a shard of its group has it that lost everything. */
export function restoreObjectMarks(histories: readonly (readonly VosMark[])[]): VosMark[] {
  const object = unionOfEvents(histories.map((marks) => settle({ object: marks, dkey: [], akeys: [] }).object));
  return marksOf(object);
}

/** An akey in the shard of a data cell. */
function dataOf(cells: Cells, lost: number, name: string, akey: SettledAkey): Restored {
  const { stripes } = cells.group;
  const layers = new Map<Epoch, Layer>();
  for (const [epoch, { pieces, single }] of akey.layers) {
    if (single) {
      addSingle(layers, cells, lost, name, epoch, single);
      continue;
    }
    const { copies: all, parity } = layersOf(pieces);
    const copies = outside(all, stripesOver(stripes, parity, epoch));
    const copied = copies.flatMap((piece) => {
      const held = stripes.heldBy(lost, piece);
      if (!held) return [];
      const whole = cells.soundCopy(name, epoch, piece);
      const parts = whole.size === 0 ? [] : [...stripes.seenAs(lost, held)];
      const bytes = parts.map(({ idx, nr }) =>
        whole.bytes.subarray(whole.size * Number(idx - whole.idx), whole.size * Number(idx + nr - whole.idx)),
      );
      return [{ ...whole, ...held, bytes: bytes.length === 1 ? (bytes[0] as Uint8Array) : Buffer.concat(bytes) }];
    });
    const own = parity.map((piece) => ({ ...piece, idx: piece.idx - PARITY_INDEX }));
    const computed = outside(own, copied).flatMap(({ idx, nr, size }) =>
      size === 0 ? [holeOf({ idx, nr })] : cells.compute(lost, name, epoch, { idx, nr }),
    );
    const holes = copies.flatMap((piece) => (piece.size === 0 ? (stripes.cut(piece).whole ?? []) : []));
    const wholes = [...own, ...holes.map((whole) => stripes.heldBy(lost, whole) as Run)];
    const encoded = own.filter(({ size }) => size > 0);
    const cut = joined(sorted([...copied, ...computed])).flatMap((piece) =>
      stripes.apart(piece, piece.size > 0 ? encoded : wholes).map(({ idx, nr }) => cutPiece(piece, idx, nr)),
    );
    if (cut.length > 0) layers.set(epoch, { pieces: cut });
  }
  return { ...akey, layers, isMadeByWrites: true };
}

/** What a shard of parity has of one epoch. */
function layersOf(pieces: readonly Piece[]): { readonly copies: readonly Piece[]; readonly parity: readonly Piece[] } {
  const first = pieces.findIndex(({ idx }) => idx >= PARITY_INDEX);
  return first < 0 ? { copies: pieces, parity: [] } : { copies: pieces.slice(0, first), parity: pieces.slice(first) };
}

/** The stripes whose parity lies over the copies of its own epoch. */
function stripesOver(stripes: Stripes, parity: readonly Piece[], epoch: Epoch): Run[] {
  const isOver = ({ size }: Piece): boolean => isParityOver({ epoch, isHole: size === 0 }, { epoch, isHole: false });
  return parity.filter(isOver).map((piece) => stripes.stripesOfParity(piece));
}

/** An akey in a shard of parity, as another one tells of it. */
function parityOf(cells: Cells, lost: number, name: string, akey: SettledAkey): Restored {
  const layers = new Map<Epoch, Layer>();
  for (const [epoch, { pieces, single }] of akey.layers) {
    if (single) addSingle(layers, cells, lost, name, epoch, single);
    else {
      const own = pieces.flatMap((piece) => {
        if (piece.idx < PARITY_INDEX || piece.size === 0) return [cells.soundCopy(name, epoch, piece)];
        const computed = cells.compute(lost, name, epoch, { idx: piece.idx - PARITY_INDEX, nr: piece.nr });
        return computed.map((one) => ({ ...one, idx: piece.idx }));
      });
      if (own.length > 0) layers.set(epoch, { pieces: own });
    }
  }
  return { ...akey, layers, isMadeByWrites: false };
}

/** The akeys in a shard of parity, as all data cells together tell of them. */
function withoutParity(cells: Cells, lost: number, isAllCopied: boolean): Restored[] {
  const names = new Set(cells.numbers.flatMap((cell) => [...(cells.dkeyAt(cell) as SettledDkey).akeys.keys()]));
  return [...names].map((name) => {
    const own = cells.numbers.map((cell) => cells.akeyAt(cell, name));
    const known = own.filter((akey) => akey !== undefined);
    const type = known.find((akey) => akey.type !== IodType.NONE)?.type ?? IodType.NONE;
    const layers = new Map<Epoch, Layer>();
    for (const epoch of new Set(known.flatMap((akey) => [...akey.layers.keys()]))) {
      const all = own.map((akey) => akey?.layers.get(epoch));
      const single = all[0]?.single;
      if (single) addSingle(layers, cells, lost, name, epoch, single);
      // parts that the first cell does not know any more: a later value or punch hides them
      if (all.some((layer) => layer?.single)) continue;
      const pieces = all.map((layer) => layer?.pieces ?? []);
      layers.set(epoch, { pieces: copiesOfCells(cells, lost, name, epoch, pieces, isAllCopied) });
    }
    const [first] = known;
    return {
      key: (first as SettledAkey).key,
      type,
      events: unionOfEvents(known.map(({ events }) => events)),
      layers,
      isMadeByWrites: false,
    };
  });
}

/** Cells of parity and the first one have whole single values, and each cell its part of those that are split. */
function addSingle(layers: Map<Epoch, Layer>, cells: Cells, lost: number, name: string, epoch: Epoch, told: VosVersion): void {
  if (told.wholeSize === undefined) {
    if (lost === 0 || cells.isParity(lost)) layers.set(epoch, soundSingle(cells, name, epoch, told));
    return;
  }
  const single = cells.computePart(lost, name, epoch, told);
  if (single) layers.set(epoch, { pieces: [], single });
}

function soundSingle(cells: Cells, name: string, epoch: Epoch, single: VosVersion): Layer {
  if (!single.isDamaged) return { pieces: [], single };
  const others = cells.numbers.map((cell) => cells.akeyAt(cell, name)?.layers.get(epoch)?.single);
  return { pieces: [], single: others.find((other) => other?.wholeSize === undefined && other?.isDamaged === false) ?? single };
}

/** Punches as they were; it was made by the first write, and by the first one after each punch of it or of what is above it. */
function madeByWrites(events: Events, above: readonly Events[], writes: readonly Epoch[]): Events {
  const made = new Map<Epoch, Event>();
  const written = new Set(writes);
  const all = [events, ...above];
  let exists = false;
  for (const epoch of [...new Set([...all.flatMap((one) => [...one.keys()]), ...writes])].sort((a, b) => (a < b ? -1 : 1))) {
    if (all.some((one) => one.get(epoch)?.isPunched)) exists = false;
    const isPunched = events.get(epoch)?.isPunched === true;
    const isMade = !exists && written.has(epoch);
    if (isMade) exists = true;
    if (isPunched || isMade) made.set(epoch, { isPunched, isMade });
  }
  return made;
}

function marksOf(events: Events): VosMark[] {
  return [...events]
    .map(([epoch, event]) => ({
      epoch,
      updateMinor: event.isMade ? MINOR_WRITE : 0,
      punchMinor: event.isPunched ? MINOR_PUNCH : 0,
    }))
    .sort((a, b) => (a.epoch < b.epoch ? -1 : 1));
}

function versionsOf(epoch: Epoch, { pieces, single }: Layer): VosVersion[] {
  if (single) return [{ ...single, epoch, minor: MINOR_WRITE }];
  return pieces.map((piece) => {
    const { idx, nr, size, bytes: data, isDamaged, form } = piece;
    const recx = { idx, nr };
    const checksums = form && size > 0 ? recxChecksums(form.type, form.chunkBytes, size, recx, data) : undefined;
    return voidedIfDamaged({ epoch, minor: minorOf(piece), recx, size, data, isDamaged, ...(checksums && { checksums }) });
  });
}
