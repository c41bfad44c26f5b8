import type { Epoch } from '@daos/common';
import type { VosVersion } from '@daos/vos';
import { MINOR_MAX, MINOR_RESTATED } from '@daos/vos/internal';

import { PARITY_INDEX } from '../../ec/stripes.js';
import type { CodedGroup } from '../ec/restore/cells.js';
import { endOf, outside, over, wholeCells, type Piece, type Run } from '../ec/restore/pieces.js';
import { nameOf, settle, type DkeyHistory, type Events, type SettledDkey } from '../ec/restore/settled.js';

/** What is known of a shard apart from its content. */
export interface ShardAge {
  /** It has received no modification after this time. */
  readonly moment: Epoch;
  /** It has received all modifications before its moment, so what it lacks of them was deleted. */
  readonly isComplete: boolean;
  /** Aggregation has not gone beyond this epoch. */
  readonly aggregatedTo: Epoch;
}

/** A stored range of an array, without its bytes, in the indices of one data cell. A single value is record 0 of lane 0. */
export interface Claim extends Piece {
  readonly member: Member;
  readonly epoch: Epoch;
  /** The data cell; 0 in a replicated group. */
  readonly lane: number;
  /** One cell of a full stripe, or a fragment of a single value. Parity is claimed in every lane. */
  readonly isCoded: boolean;
  /** Encoding or aggregation made it of earlier writes. */
  readonly isDerived: boolean;
  readonly version: VosVersion;
}

export const SINGLE_RUN: Run = { idx: 0n, nr: 1n };
export const NO_BYTES = new Uint8Array(0);

/** One shard's history of a dkey. */
export class Member {
  readonly settled: SettledDkey;
  readonly isParity: boolean;
  /** By akey. */
  readonly claims = new Map<string, Claim[]>();
  /** Of its writes and punches, ascending. */
  readonly epochs: readonly Epoch[];

  /** `cell` is 0 for all replicas. The versions of `history` have neither bytes nor checksums. */
  constructor(
    readonly shard: number,
    readonly cell: number,
    readonly age: ShardAge,
    readonly history: DkeyHistory,
    private readonly coded: CodedGroup | undefined,
  ) {
    this.settled = settle(history);
    this.isParity = cell >= (coded?.code.dataCells ?? 1);
    for (const { key, versions } of history.akeys) this.claims.set(nameOf(key), this.claimsOf(nameOf(key), versions));
    const writes = [...this.claims.values()].flat().flatMap(({ epoch, isDamaged }) => (isDamaged ? [] : [epoch]));
    const punches = [...this.settled.akeys.values()].flatMap(({ events }) => punchEpochs(events));
    this.epochs = ascending([...writes, ...punches, ...punchEpochs(this.settled.dkey)]);
  }

  /** It has missed the modifications after this epoch. */
  get horizon(): Epoch {
    return newest([this.age.moment, this.epochs.at(-1) ?? 0n]);
  }

  /** It has received its part of the modifications up to an epoch. */
  knows(epoch: Epoch): boolean {
    return epoch <= (this.age.isComplete ? this.horizon : (this.epochs.at(-1) ?? 0n));
  }

  takesPartIn({ lane, isCoded }: Pick<Claim, 'lane' | 'isCoded'>): boolean {
    return isCoded || this.isParity || this.cell === lane;
  }

  private claimsOf(name: string, versions: readonly VosVersion[]): Claim[] {
    const singles = new Map(versions.map((version) => [version.epoch, version]));
    return [...(this.settled.akeys.get(name)?.layers ?? [])].flatMap(([epoch, { pieces, single }]) => {
      const stored: readonly Piece[] = single
        ? [
            {
              ...SINGLE_RUN,
              size: single.size,
              bytes: NO_BYTES,
              isDamaged: single.isDamaged === true,
              form: undefined,
              version: singles.get(epoch) as VosVersion,
            },
          ]
        : pieces;
      return stored.flatMap((piece) => {
        const version = piece.version as VosVersion;
        const isDerived = !single && version.minor === (this.coded ? MINOR_RESTATED : MINOR_MAX);
        const claim = { ...piece, member: this, epoch, lane: 0, isCoded: single?.wholeSize !== undefined, isDerived, version };
        return single || !this.coded ? [claim] : this.inLanes(claim, this.coded);
      });
    });
  }

  private inLanes(claim: Claim, { stripes, code }: CodedGroup): Claim[] {
    const cellRecords = BigInt(stripes.shape.cellRecords);
    if (!this.isParity) return inCells({ ...claim, lane: this.cell }, cellRecords);
    return Array.from({ length: code.dataCells }, (_, lane) => {
      if (claim.idx >= PARITY_INDEX) return inCells({ ...claim, lane, idx: claim.idx - PARITY_INDEX }, cellRecords);
      const held = stripes.heldBy(lane, claim);
      return held ? [{ ...claim, ...held, lane }] : [];
    }).flat();
  }
}

/** Only the write of a full stripe leaves a record that covers a cell: see `Stripes.apart`. */
function inCells(claim: Claim, cellRecords: bigint): Claim[] {
  const [whole] = wholeCells([claim], cellRecords, false);
  if (!whole) return [claim];
  const claims = outside([claim], [whole]) as Claim[];
  for (let idx = whole.idx; idx < endOf(whole); idx += cellRecords) claims.push({ ...claim, idx, nr: cellRecords, isCoded: true });
  return claims;
}

/** The parts of claims that no newer one covers. Within an epoch a stripe lies over copies, and data over holes. */
export function uppermost(claims: readonly Claim[]): Claim[] {
  const weight = ({ isCoded, size }: Claim): number => Number(isCoded) + Number(size > 0);
  const newestFirst = claims.toSorted((a, b) => Number(b.epoch - a.epoch) || weight(b) - weight(a));
  return [...groupBy(newestFirst, ({ lane }) => lane).values()].flatMap(stacked);
}

function stacked(claims: Claim[]): Claim[] {
  const half = claims.length >> 1;
  return half === 0 ? claims : (over(stacked(claims.slice(0, half)), stacked(claims.slice(half))) as Claim[]);
}

/** The parts of claims that lie in a run. */
export function within(claims: readonly Claim[], run: Run): Claim[] {
  return claims
    .filter((claim) => overlaps(claim, run))
    .map((claim) => {
      const idx = claim.idx > run.idx ? claim.idx : run.idx;
      return { ...claim, idx, nr: (endOf(claim) < endOf(run) ? endOf(claim) : endOf(run)) - idx };
    });
}

export function overlaps(a: Run, b: Run): boolean {
  return a.idx < endOf(b) && b.idx < endOf(a);
}

export function punchEpochs(events: Events | undefined): Epoch[] {
  return [...(events ?? [])].flatMap(([epoch, { isPunched }]) => (isPunched ? [epoch] : []));
}

/** Each epoch once. */
export function ascending(epochs: Iterable<Epoch>): Epoch[] {
  return [...new Set(epochs)].sort((a, b) => Number(a - b));
}

/** An index into ascending epochs; their number if there is none. */
export function firstNotBelow(epochs: readonly Epoch[], epoch: Epoch): number {
  let low = 0;
  for (let high = epochs.length; low < high;) {
    const middle = (low + high) >>> 1;
    if ((epochs[middle] as Epoch) < epoch) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** 0 if there is none. */
export function newest(epochs: readonly Epoch[], upTo?: Epoch): Epoch {
  return epochs.reduce((most, epoch) => (epoch > most && (upTo === undefined || epoch <= upTo) ? epoch : most), 0n);
}

export function groupBy<T, K>(items: Iterable<T>, keyOf: (item: T) => K): Map<K, T[]> {
  const groups = new Map<K, T[]>();
  for (const item of items) {
    const group = groups.get(keyOf(item));
    if (group) group.push(item);
    else groups.set(keyOf(item), [item]);
  }
  return groups;
}
