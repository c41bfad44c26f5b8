import { DaosError, type Uuid } from '@daos/common';

const FORMAT = 1;

/** How far a pass is. Byte strings are in hexadecimal. */
export interface Cursor {
  /** Those before it, in the order of their UUIDs, are done. Empty: the index is not verified yet. */
  container: Uuid;
  /** Of the current page of objects. */
  anchor: string;
  /** By shard of that page: the position of the dkey at which it goes on, or `done`. */
  positions: Record<string, string>;
  objects: number;
  bytes: number;
  repaired: number;
  unverified: number;
}

/** What a target stores of the passes over a pool, as JSON, so that they resume after a restart. */
export interface ScrubState {
  scheduled?: { readonly startedWallMs: number; readonly cursor: Cursor } | undefined;
  ordered?: { readonly id: string; readonly cursor: Cursor; isDone: boolean } | undefined;
  /** Read by the last complete scheduled pass. */
  lastBytes: number;
  /** Digests of the places of corrupt values that are counted and not repaired, so that a restart does not count them again. */
  corrupt?: readonly string[] | undefined;
}

export function newCursor(): Cursor {
  return { container: '', anchor: '', positions: {}, objects: 0, bytes: 0, repaired: 0, unverified: 0 };
}

export function scrubStateEncode(state: ScrubState): Uint8Array {
  return Buffer.from(JSON.stringify({ format: FORMAT, ...state }));
}

/** DER_DF_INCOMPT for a later format. */
export function scrubStateDecode(bytes: Uint8Array | undefined): ScrubState {
  if (!bytes) return { lastBytes: 0 };
  const { format, ...state } = JSON.parse(Buffer.from(bytes).toString()) as ScrubState & { readonly format: number };
  if (format !== FORMAT) throw new DaosError('DF_INCOMPT', `unsupported format ${format} of the scrubber's state`);
  return state;
}
