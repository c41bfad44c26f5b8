import { checksumAlgorithm, checksumChunkPhase, checksumChunkRecords, type ChecksumAlgorithm } from '@daos/common';
import type { VosVersion } from '@daos/vos';

/**
 * - `sound`: the bytes are what was written.
 * - `corrupt`: they are not, and the checksum is that of the original.
 * - `void`: neither the bytes nor the checksum are known. The chunk was made of damaged data.
 */
export type ChunkState = 'sound' | 'corrupt' | 'void';

/** The records `[from, to)` of a value, counted from its first, under one checksum. A single value is one record. */
export interface Chunk {
  readonly index: number;
  readonly from: number;
  readonly to: number;
  readonly state: ChunkState;
}

const known = new WeakMap<VosVersion, readonly Chunk[]>();

/**
 * Damage is a matter of the checksum chunk: one that does not match fails its reads, and the others stay readable. A void chunk has the
 * complement of its checksum. The mark `isDamaged` voids a whole value, unless some chunk shows where the damage is. Even then it
 * voids chunks of zeros, which a rebuild stores for what it cannot restore.
 */
export function chunksOf(version: VosVersion): readonly Chunk[] {
  let chunks = known.get(version);
  if (!chunks) known.set(version, (chunks = verified(version)));
  return chunks;
}

export function isSound(version: VosVersion): boolean {
  return !version.isDamaged && chunksOf(version).every(({ state }) => state === 'sound');
}

export function recordsOf({ recx }: VosVersion): number {
  return recx ? Number(recx.nr) : 1;
}

/** The checksum that other bytes of a value would have in a chunk. Undefined without checksums. */
export function checksumIn(
  { checksums, size }: VosVersion,
  { from, to }: Pick<Chunk, 'from' | 'to'>,
  bytes: Uint8Array,
): Uint8Array | undefined {
  const algorithm: ChecksumAlgorithm | undefined = checksums && checksumAlgorithm(checksums.type);
  if (!algorithm) return undefined;
  const sum = new Uint8Array(algorithm.length);
  algorithm.digest(bytes, sum, 0, from * size, to * size);
  return sum;
}

export function storedChecksum({ checksums }: VosVersion, index: number): Uint8Array {
  return checksums?.bytes.subarray(index * checksums.length, (index + 1) * checksums.length) ?? new Uint8Array(0);
}

export function voidChecksum(sum: Uint8Array): Uint8Array {
  return sum.map((byte) => ~byte);
}

/** For a value whose checksums were just computed. If its bytes come from damaged data, no chunk may ever pass as sound. */
export function voidedIfDamaged(version: VosVersion): VosVersion {
  const { isDamaged, checksums } = version;
  return isDamaged && checksums ? { ...version, checksums: { ...checksums, bytes: voidChecksum(checksums.bytes) } } : version;
}

function verified(version: VosVersion): Chunk[] {
  const { recx, size, checksums, data, isDamaged } = version;
  const records = recordsOf(version);
  if (!checksums || size === 0) return [{ index: 0, from: 0, to: records, state: isDamaged ? 'void' : 'sound' }];
  const step = recx ? checksumChunkRecords(checksums.chunkBytes, size) : 1;
  const chunks: Chunk[] = [];
  for (let at = recx ? -checksumChunkPhase(recx.idx, step) : 0; at < records; at += step) {
    const range = { index: chunks.length, from: Math.max(0, at), to: Math.min(records, at + step) };
    chunks.push({ ...range, state: stateOf(checksumIn(version, range, data), storedChecksum(version, range.index)) });
  }
  if (!isDamaged) return chunks;
  const isUnlocated = chunks.every(({ state }) => state === 'sound');
  const isFiller = ({ from, to, state }: Chunk): boolean => state === 'sound' && !data.subarray(from * size, to * size).some(Boolean);
  return chunks.map((chunk) => (isUnlocated || isFiller(chunk) ? { ...chunk, state: 'void' } : chunk));
}

function stateOf(computed: Uint8Array | undefined, stored: Uint8Array): ChunkState {
  if (!computed) return 'void';
  if (Buffer.compare(computed, stored) === 0) return 'sound';
  return Buffer.compare(voidChecksum(computed), stored) === 0 ? 'void' : 'corrupt';
}
