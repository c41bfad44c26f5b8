// Which bytes the other cells of a group can offer for a damaged value: copies, or what the erasure code gives. No I/O.
import type { Recx } from '@daos/common';
import type { VosVersion } from '@daos/vos';

import { partBytes, partFrom } from '../../ec/parts.js';
import { PARITY_INDEX } from '../../ec/stripes.js';
import type { CodedGroup } from '../ec/restore/cells.js';
import { inBoth } from '../ec/restore/pieces.js';
import { Known, emptyOffer, offerOf, paint, type Offer } from './choose_bytes.js';
import { isSound } from './chunks.js';
import { oldestFirst } from './value_search.js';

/** What a shard has of the wanted value's akey and epoch. */
export interface CellHolding {
  readonly cell: number;
  readonly versions: readonly VosVersion[];
}

/** `cell` is that of the wanted value's shard. */
export function codedOffers(group: CodedGroup, cell: number, wanted: VosVersion, holdings: readonly CellHolding[]): Offer[] {
  const { recx } = wanted;
  if (!recx) return singleOffers(group, cell, wanted, holdings);
  const cells = new ArrayCells(group, wanted, holdings);
  if (cell < group.code.dataCells) return cells.offers(cell, recx);
  if (recx.idx >= PARITY_INDEX) return cells.offers(cell, { ...recx, idx: recx.idx - PARITY_INDEX });
  return [cells.copy(recx)];
}

function singleOffers({ code }: CodedGroup, cell: number, wanted: VosVersion, holdings: readonly CellHolding[]): Offer[] {
  const { wholeSize } = wanted;
  const copies = holdings.filter((one) => wholeSize === undefined || one.cell === cell);
  const offers = copies.map(({ versions }) => offerOf(wanted, versions, true));
  if (wholeSize === undefined) return offers;
  const parts = new Map<number, Uint8Array>();
  for (const { cell: other, versions } of holdings) {
    const isPart = (one: VosVersion): boolean => one.wholeSize === wholeSize && one.size === partBytes(code.dataCells, wholeSize, other);
    const part = versions.find((one) => other !== cell && isPart(one) && isSound(one));
    if (part) parts.set(other, part.data);
  }
  for (const sources of subsetsOf([...parts], code.dataCells))
    offers.push({ bytes: partFrom(code, wholeSize, cell, new Map(sources)), known: Uint8Array.of(Known.EXACT), isTrusted: true });
  return offers;
}

/** All sources, and if one can be spared, all without each: a source may be valid and yet stale. */
function subsetsOf<T>(sources: readonly T[], needed: number): (readonly T[])[] {
  if (sources.length <= needed) return sources.length === needed ? [sources] : [];
  return [sources, ...sources.map((spared) => sources.filter((one) => one !== spared))];
}

/** The cells of an array at one epoch. Runs are in the indices of data shards. */
class ArrayCells {
  constructor(
    private readonly group: CodedGroup,
    private readonly wanted: VosVersion,
    private readonly holdings: readonly CellHolding[],
  ) {}

  offers(cell: number, run: Recx): Offer[] {
    const { code, stripes } = this.group;
    const others = Array.from({ length: stripes.cellCount }, (_, one) => one).filter((one) => one !== cell);
    const sources = others
      .map((one): [number, Offer] => [one, this.stored(one, run)])
      .filter(([, { known }]) => known.includes(Known.EXACT));
    // A checksum chunk can span a full stripe, which is decoded, and a partial one, which has copies.
    const copies = (): Offer => this.stored(cell, run, emptyOffer(this.wanted, true));
    return [copies(), ...subsetsOf(sources, code.dataCells).map((subset) => this.decoded(cell, run, subset, copies()))];
  }

  /** A parity shard's copy of records, in the indices of users. */
  copy(recx: Recx): Offer {
    const { wanted, group } = this;
    const offer = emptyOffer(wanted, true);
    for (let lane = 0; lane < group.code.dataCells; lane++) {
      const held = group.stripes.heldBy(lane, recx);
      if (!held) continue;
      const { bytes, known } = this.stored(lane, held);
      let at = 0;
      for (const { idx, nr } of group.stripes.seenAs(lane, held)) {
        const [to, end] = [Number(idx - recx.idx), at + Number(nr)];
        offer.known.set(known.subarray(at, end), to);
        for (const [from, until] of runsOf(at, end, (i) => known[i] as number))
          if (known[from]) offer.bytes.set(bytes.subarray(from * wanted.size, until * wanted.size), (to + from - at) * wanted.size);
        at = end;
      }
    }
    return offer;
  }

  /** What is stored of a cell: on its own shard, and for a data cell as copies on the parity shards. */
  private stored(cell: number, run: Recx, into?: Offer): Offer {
    const { code, stripes } = this.group;
    const { size } = this.wanted;
    const isData = cell < code.dataCells;
    const offer = into ?? { bytes: new Uint8Array(size * Number(run.nr)), known: new Uint8Array(Number(run.nr)), isTrusted: true };
    const paintAll = (onto: Offer, recx: Recx, isHolder: (other: number) => boolean): void => {
      const layers = this.holdings.flatMap((one) => (isHolder(one.cell) ? one.versions : []));
      for (const layer of oldestFirst(layers.filter((one) => one.size > 0 && one.recx && inBoth([one.recx], [recx]).length > 0)))
        paint(onto, { ...this.wanted, recx }, layer);
    };
    let at = 0;
    for (const recx of isData ? stripes.seenAs(cell, run) : []) {
      const end = at + Number(recx.nr);
      const part = { ...offer, bytes: offer.bytes.subarray(at * size, end * size), known: offer.known.subarray(at, end) };
      paintAll(part, recx, (other) => other >= code.dataCells);
      at = end;
    }
    paintAll(offer, isData ? run : { ...run, idx: PARITY_INDEX + run.idx }, (other) => other === cell);
    return offer;
  }

  /** Each record is decoded from the first k cells that are sound there. */
  private decoded(cell: number, run: Recx, sources: readonly [number, Offer][], offer: Offer): Offer {
    const { code, stripes } = this.group;
    const { size } = this.wanted;
    const soundAt = (i: number): number => sources.reduce((bits, [, { known }], n) => bits + (known[i] ? 2 ** n : 0), 0);
    for (const [from, to] of runsOf(0, Number(run.nr), soundAt)) {
      const sound = new Map(sources.filter(([, { known }]) => known[from]));
      if (sound.size < code.dataCells) continue;
      const missing = Array.from({ length: stripes.cellCount }, (_, one) => one).filter((one) => !sound.has(one));
      const recovery = code.recoveryOf([cell], missing);
      const within = ({ bytes }: Offer): Uint8Array => bytes.subarray(from * size, to * size);
      code.recover(
        recovery,
        recovery.sources.map((one) => within(sound.get(one) as Offer)),
        [within(offer)],
      );
      offer.known.fill(Known.EXACT, from, to);
    }
    return offer;
  }
}

/** The longest ranges in which `keyAt` does not change. */
function* runsOf(start: number, end: number, keyAt: (i: number) => number): Generator<readonly [from: number, to: number]> {
  for (let from = start, to = start; from < end; from = to) {
    for (const key = keyAt(from); to < end && keyAt(to) === key;) to++;
    yield [from, to];
  }
}
