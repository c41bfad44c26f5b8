// Which bytes other copies of the same shard can offer for a damaged value. No I/O.
import { EPOCH_MAX, type Epoch } from '@daos/common';
import type { VosVersion } from '@daos/vos';
import { MINOR_MAX } from '@daos/vos/internal';

import { Known, offerOf, type Offer } from './choose_bytes.js';

/** What one shard has in the place of a wanted value. */
export interface Holding {
  /** Those that overlap it. */
  readonly versions: readonly VosVersion[];
  /** The shard has received every write from the value's epoch up to this one. Undefined: that is unknown. */
  readonly completeUntil?: Epoch | undefined;
}

/** For an erasure-coded value, which is never merged. */
export function sameCellOffers(wanted: VosVersion, holdings: readonly Holding[]): Offer[] {
  const same = holdings.flatMap(({ versions }) => versions).filter(({ epoch }) => epoch === wanted.epoch);
  return [offerOf(wanted, oldestFirst(same), true)];
}

/**
 * For a replicated value. Each replica merges extents in its own time, and one that has missed writes merges outdated bytes. So only bytes
 * of the same write are trusted, and those of a shard that has missed nothing.
 */
export function replicaOffers(wanted: VosVersion, holdings: readonly Holding[]): Offer[] {
  const { epoch, minor, checksums } = wanted;
  const all = oldestFirst(holdings.flatMap(({ versions }) => versions));
  const older = all.filter((one) => one.epoch <= epoch);
  const same = holdings.map(({ versions }) => versions.filter((one) => one.epoch === epoch && one.minor === minor));
  const guesses = checksums
    ? [older, [...older, ...since(wanted, all).filter(isMerged)], ...holdings.map(({ versions }) => since(wanted, versions))]
    : [];
  const complete = holdings.map((holding) => offerOf(wanted, completeView(wanted, holding), true, true));
  return [
    ...same.map((layers) => offerOf(wanted, layers, !isMerged(wanted))),
    ...guesses.map((layers) => offerOf(wanted, layers, false)),
    ...complete.map((offer) => ({ ...offer, known: offer.known.map((known) => known && Known.HIDDEN) })),
  ];
}

/** A returning shard and the stand-in that has all that it missed. Undefined if the former has merged extents without those writes. */
export function joinHoldings(own: Holding, standIn: Holding): Holding | undefined {
  const { completeUntil } = own;
  if (completeUntil === undefined || own.versions.some((one) => isMerged(one) && one.epoch > completeUntil)) return undefined;
  return { versions: [...own.versions, ...standIn.versions], completeUntil: EPOCH_MAX };
}

export function versionsOverlap({ recx: a }: VosVersion, { recx: b }: VosVersion): boolean {
  return a && b ? a.idx < b.idx + b.nr && b.idx < a.idx + a.nr : a === b;
}

/** Aggregation drops only bytes that no snapshot shows, so their successors can stand for them. */
function completeView(wanted: VosVersion, { versions, completeUntil }: Holding): VosVersion[] {
  if (completeUntil === undefined || !wanted.recx) return [];
  const { epoch } = wanted;
  const known = oldestFirst(versions.filter((one) => one.epoch <= completeUntil));
  const isAbsorbed = versions.some((one) => isMerged(one) && one.epoch > epoch);
  if (isMerged(wanted) && !isAbsorbed) {
    const older = known.filter((one) => one.epoch <= epoch);
    return !wanted.checksums && older.at(-1)?.epoch === epoch ? older : [];
  }
  // a merged value includes older writes, and those of them that are left here may or may not show
  if (isMerged(wanted) && known.some((one) => one.epoch < epoch)) return [];
  // some of the value may have been merged after the shard had missed writes
  if (versions.some((one) => isMerged(one) && one.epoch > completeUntil)) return [];
  const view = since(wanted, known);
  return view.some((one) => isMerged(one) || one.epoch === epoch) ? view : [];
}

/** The versions that are not older, with the oldest on top. */
function since(wanted: VosVersion, versions: readonly VosVersion[]): VosVersion[] {
  return oldestFirst(versions.filter((one) => compareAge(one, wanted) >= 0)).reverse();
}

function isMerged({ recx, minor }: VosVersion): boolean {
  return recx !== undefined && minor === MINOR_MAX;
}

export function oldestFirst(versions: readonly VosVersion[]): VosVersion[] {
  return [...versions].sort(compareAge);
}

function compareAge(a: VosVersion, b: VosVersion): number {
  return Number(a.epoch - b.epoch) || a.minor - b.minor;
}
