// When a version became the latest of its key. Clients order versions by that time, so it rises from one version to the next,
// whatever times a mount has given the files.
import type { KeyInfo } from '../annotation.js';
import { timeOf } from './version_id.js';

const NS_PER_MS = 1_000_000n;
/** The data of a key is written a little before it gets its stamp. */
const STAMP_LAG_NS = 1000n * NS_PER_MS;

export function msOf(timeNs: bigint): number {
  return Number(timeNs / NS_PER_MS);
}

export function nsOf(timeMs: number): bigint {
  return BigInt(timeMs) * NS_PER_MS;
}

/**
 * Of a current version. `floor` is the newest position in the history. The mtime counts only while it is the one that the keyspace has set,
 * and the time of a stamp only if the file has not come from another key since a later version.
 */
export function sinceMsOf({ stamp, mtimeNs, ctimeNs }: KeyInfo, predatesVersioning: boolean, floor = 0n): number {
  const stampNs = stamp && timeOf(stamp.address);
  const isOwn = mtimeNs <= ctimeNs && (predatesVersioning || (stampNs !== undefined && mtimeNs > stampNs - STAMP_LAG_NS));
  const timeNs = isOwn ? mtimeNs : (stampNs ?? 0n);
  return msOf(timeNs) > msOf(floor) ? msOf(timeNs) : sinceMsAbove(msOf(ctimeNs), floor);
}

export function sinceMsAbove(timeMs: number, floor: bigint): number {
  return Math.max(timeMs, msOf(floor) + 1);
}

/** Of a version that 0.7.0 has put into the history. An empty file of a mount has no time in its position. */
export function sinceMsAt({ mtimeNs, ctimeNs }: KeyInfo, position: bigint): number {
  if (position < STAMP_LAG_NS) return msOf(ctimeNs);
  return msOf(mtimeNs > position - STAMP_LAG_NS && mtimeNs < position + STAMP_LAG_NS ? mtimeNs : position);
}
