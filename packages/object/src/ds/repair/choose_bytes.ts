// The one rule by which a damaged value gets its bytes back. No I/O.
import type { VosVersion } from '@daos/vos';

import { checksumIn, chunksOf, recordsOf, storedChecksum, voidChecksum, type Chunk } from './chunks.js';

/** What an offer knows of a record. `HIDDEN`: no read returns that record any more, so any bytes will do. */
export const Known = { NOT: 0, EXACT: 1, HIDDEN: 2 } as const;

/** Bytes for the whole range of a value, from the sound chunks of other shards. */
export interface Offer {
  readonly bytes: Uint8Array;
  /** A `Known` for each record. */
  readonly known: Uint8Array;
  /** They are of the same write, or of a shard that has missed nothing. Others count only if they match the value's checksum. */
  readonly isTrusted: boolean;
}

export interface Choice {
  /** The value with all chunks that were found. It is marked as damaged only if it has no checksums to show that. */
  readonly version: VosVersion;
  readonly repaired: readonly Chunk[];
  /** Of those, the ones whose hidden records may differ from what was written. */
  readonly replaced: readonly Chunk[];
  readonly missing: readonly Chunk[];
  /** Of those, the ones for which other shards have valid bytes that are not the original. */
  readonly disputed: readonly Chunk[];
}

/**
 * Chooses chunk by chunk:
 * 1. A sound chunk stays.
 * 2. A corrupt one takes any bytes that match its checksum.
 * 3. Trusted bytes need not match if that is impossible: the chunk is void, or the offer lacks the original of a hidden record. If a
 *    complete offer has failed to match, the copies disagree, and no visible byte changes.
 */
export function chooseBytes(wanted: VosVersion, offers: readonly Offer[]): Choice {
  const { size } = wanted;
  const data = Uint8Array.from(wanted.data);
  const checksums = wanted.checksums && { ...wanted.checksums, bytes: Uint8Array.from(wanted.checksums.bytes) };
  const [repaired, replaced, missing, disputed]: [Chunk[], Chunk[], Chunk[], Chunk[]] = [[], [], [], []];
  for (const chunk of chunksOf(wanted)) {
    if (chunk.state === 'sound') continue;
    const knownIn = ({ known }: Offer): Uint8Array => known.subarray(chunk.from, chunk.to);
    const matches = ({ bytes }: Offer): boolean =>
      Buffer.compare(checksumIn(wanted, chunk, bytes) as Uint8Array, storedChecksum(wanted, chunk.index)) === 0;
    const confirms = (offer: Offer): boolean => checksums !== undefined && !knownIn(offer).includes(Known.NOT) && matches(offer);
    const trusted = offers.filter((offer) => offer.isTrusted && !knownIn(offer).includes(Known.NOT));
    const complete = trusted.find((offer) => !knownIn(offer).includes(Known.HIDDEN));
    const exact = chunk.state === 'corrupt' ? offers.find(matches) : (complete ?? offers.find(confirms));
    const bytesIn = (bytes: Uint8Array): Uint8Array => bytes.subarray(chunk.from * size, chunk.to * size);
    const chosen = exact ?? trusted.find(({ bytes }) => !complete || Buffer.compare(bytesIn(bytes), bytesIn(wanted.data)) === 0);
    if (chosen) data.set(bytesIn(chosen.bytes), chunk.from * size);
    (chosen ? repaired : missing).push(chunk);
    if (chosen && !exact) replaced.push(chunk);
    if (!chosen && trusted.length > 0) disputed.push(chunk);
    const sum = chosen || chunk.state === 'void' ? checksumIn(wanted, chunk, data) : undefined;
    if (sum) checksums?.bytes.set(chosen ? sum : voidChecksum(sum), chunk.index * sum.length);
  }
  const version = { ...wanted, data, isDamaged: missing.length > 0 && !checksums, ...(checksums && { checksums }) };
  return { version, repaired, replaced, missing, disputed };
}

/** An offer that knows nothing yet. It begins with the value's own bytes, which may be right where no other shard has any. */
export function emptyOffer(wanted: VosVersion, isTrusted: boolean): Offer {
  return { bytes: Uint8Array.from(wanted.data), known: new Uint8Array(recordsOf(wanted)), isTrusted };
}

/**
 * Lays the sound chunks of a version over an offer for `wanted`. With `hides`, its damaged chunks make unknown what they cover. A hole
 * gives zeros.
 */
export function paint({ bytes, known }: Offer, wanted: VosVersion, layer: VosVersion, hides = false): void {
  const { size, recx } = wanted;
  if ((recx === undefined) !== (layer.recx === undefined)) return;
  const offset = (layer.recx?.idx ?? 0n) - (recx?.idx ?? 0n);
  const within = (at: bigint): number => (at < 0n ? 0 : at > known.length ? known.length : Number(at));
  if (recx && layer.recx && layer.size === 0) {
    const [from, to] = [within(offset), within(offset + layer.recx.nr)];
    bytes.fill(0, from * size, to * size);
    known.fill(Known.EXACT, from, to);
    return;
  }
  const fits = layer.size === size && layer.wholeSize === wanted.wholeSize;
  for (const chunk of chunksOf(layer)) {
    const [from, to] = [within(offset + BigInt(chunk.from)), within(offset + BigInt(chunk.to))];
    const isUsable = fits && chunk.state === 'sound';
    if (isUsable || hides) known.fill(isUsable ? Known.EXACT : Known.NOT, from, to);
    if (isUsable && to > from) bytes.set(layer.data.subarray((from - Number(offset)) * size, (to - Number(offset)) * size), from * size);
  }
}

/** An offer of layers, of which each covers those before it. */
export function offerOf(wanted: VosVersion, layers: readonly VosVersion[], isTrusted: boolean, hides = false): Offer {
  const offer = emptyOffer(wanted, isTrusted);
  for (const layer of layers) paint(offer, wanted, layer, hides);
  return offer;
}

/** The same offer, in which the records that `isNeeded` leaves out need no original, and keep the value's own bytes. */
export function withHidden(offer: Offer, wanted: VosVersion, isNeeded: Uint8Array): Offer {
  const { data, size } = wanted;
  const recordBytes = wanted.recx ? size : data.length;
  const bytes = isNeeded.includes(0)
    ? offer.bytes.map((byte, i) => (isNeeded[Math.trunc(i / recordBytes)] ? byte : (data[i] as number)))
    : offer.bytes;
  return { ...offer, bytes, known: offer.known.map((known, i) => (isNeeded[i] ? known : Known.HIDDEN)) };
}
