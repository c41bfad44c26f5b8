// Finds the bytes of a value, of which a source has only the index record, among the versions that other shards hold. No I/O.
import { EPOCH_MAX, IodType, iodChecksums, recxChecksums, type Epoch, type IodChecksums } from '@daos/common';
import type { VosVersion } from '@daos/vos';
import { MINOR_MAX } from '@daos/vos/internal';

/** What one shard has in the place of a wanted value. */
export interface Holding {
  /** Those that overlap it. They have been verified, and `isDamaged` has the result. */
  readonly versions: readonly VosVersion[];
  /** The shard has received every write from the value's epoch up to this one. Undefined: that is unknown. */
  readonly completeUntil?: Epoch | undefined;
}

export type FoundValue = Pick<VosVersion, 'data' | 'checksums'>;

/** An erasure-coded value. Those are never merged, and the checksums of a reconstructed one prove nothing. */
export function findCoded(wanted: VosVersion, holdings: readonly Holding[]): FoundValue | undefined {
  for (const { versions } of holdings) {
    const data = paint(wanted, oldestFirst(versions.filter(({ epoch, isDamaged }) => epoch === wanted.epoch && !isDamaged)));
    if (data) return withChecksums(wanted, data);
  }
  return undefined;
}

/**
 * A replicated value. Each replica merges extents in its own time, and one that has missed writes merges outdated bytes. So bytes count
 * only if they are of the same write, match the value's checksums, or come from a shard that has missed nothing.
 */
export function findReplicated(wanted: VosVersion, holdings: readonly Holding[]): FoundValue | undefined {
  const { epoch, minor, checksums } = wanted;
  const all = oldestFirst(holdings.flatMap(({ versions }) => versions).filter(({ isDamaged }) => !isDamaged));
  const older = all.filter((one) => one.epoch <= epoch);
  const same = older.filter((one) => one.epoch === epoch && one.minor === minor);
  const views = checksums
    ? [same, older, [...older, ...since(wanted, all).filter(isMerged)], ...holdings.map(({ versions }) => since(wanted, versions))]
    : [isMerged(wanted) ? [] : same];
  for (const view of views) {
    const data = paint(wanted, view);
    const found = data && withChecksums(wanted, data);
    if (found && isSame(found.checksums, checksums)) return found;
  }
  for (const holding of holdings) {
    const data = paint(wanted, completeView(wanted, holding));
    if (data) return withChecksums(wanted, data);
  }
  return undefined;
}

/** A returning shard and the stand-in that has all that it missed. Undefined if the former has merged extents without those writes. */
export function joinHoldings(own: Holding, standIn: Holding): Holding | undefined {
  const { completeUntil } = own;
  if (completeUntil === undefined || own.versions.some((one) => isMerged(one) && one.epoch > completeUntil)) return undefined;
  return { versions: [...own.versions, ...standIn.versions], completeUntil: EPOCH_MAX };
}

export function overlaps({ recx: a }: VosVersion, { recx: b }: VosVersion): boolean {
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

/** The bytes of the value's range, where each layer covers those before it. Undefined if a gap or a damaged layer shows. */
function paint({ recx, size, wholeSize }: VosVersion, layers: readonly VosVersion[]): Uint8Array | undefined {
  const top = layers.at(-1);
  if (!top) return undefined;
  if (!recx) return top.size === size && top.wholeSize === wholeSize && !top.isDamaged ? top.data : undefined;
  const data = new Uint8Array(Number(recx.nr) * size);
  const isSound = new Uint8Array(Number(recx.nr));
  for (const layer of layers) {
    if (!layer.recx) continue;
    const offset = Number(layer.recx.idx - recx.idx);
    const [from, to] = [Math.max(0, offset), Math.min(isSound.length, Number(layer.recx.idx + layer.recx.nr - recx.idx))];
    isSound.fill(Number(!layer.isDamaged && (layer.size === size || layer.size === 0)), from, to);
    if (layer.size === size) data.set(layer.data.subarray((from - offset) * size, (to - offset) * size), from * size);
    else data.fill(0, from * size, to * size);
  }
  return isSound.includes(0) ? undefined : data;
}

function withChecksums({ recx, size, checksums: form }: VosVersion, data: Uint8Array): FoundValue {
  if (!form) return { data };
  const checksums = recx
    ? recxChecksums(form.type, form.chunkBytes, size, recx, data)
    : iodChecksums(form.type, form.chunkBytes, { akey: new Uint8Array(0), type: IodType.SINGLE, size, recxs: [] }, data);
  return { data, ...(checksums && { checksums }) };
}

function isSame(a: IodChecksums | undefined, b: IodChecksums | undefined): boolean {
  return a && b ? Buffer.compare(a.bytes, b.bytes) === 0 : a === b;
}

function isMerged({ recx, minor }: VosVersion): boolean {
  return recx !== undefined && minor === MINOR_MAX;
}

function oldestFirst(versions: readonly VosVersion[]): VosVersion[] {
  return [...versions].sort(compareAge);
}

function compareAge(a: VosVersion, b: VosVersion): number {
  return Number(a.epoch - b.epoch) || a.minor - b.minor;
}
