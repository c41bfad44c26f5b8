import { DaosError } from '@daos/common';

import { EMPTY, getU48, setU48, viewOf } from '../../layout/bytes.js';
import { ANCHOR_SORT_KEY_BYTES_MAX } from '../../layout/heads.js';
import { IndexKey } from '../../layout/index_key.js';
import { Space } from '../../layout/spaces.js';
import type { Umem } from '../../umem/umem.js';

/** First byte of an anchor. */
const Kind = { AFTER_KEY: 1, AT_KEY: 2, AFTER_NO: 3, AT_NO: 4, INDEX: 5, END: 6, SEARCH: 7 } as const;
/** What stands before the anchor of the key. */
const SEARCH_BYTES = 5;

/**
 * Where a listing goes on. Given back by clients: every byte is checked. `search`: number of the search below the key
 * that goes on.
 */
export type Anchor =
  | { readonly kind: 'start' }
  | { readonly kind: 'key'; readonly sortKey: Uint8Array; readonly inclusive: boolean; readonly search?: number }
  /** A key whose sort key is too long for an anchor, by its number. */
  | { readonly kind: 'no'; readonly no: number; readonly inclusive: boolean; readonly search?: number }
  | { readonly kind: 'index'; readonly index: bigint }
  | { readonly kind: 'end' };

export function anchorAtKey(sortKey: Uint8Array, inclusive: boolean): Uint8Array {
  const anchor = new Uint8Array(1 + sortKey.length);
  anchor[0] = inclusive ? Kind.AT_KEY : Kind.AFTER_KEY;
  anchor.set(sortKey, 1);
  return anchor;
}

export function anchorAtNo(no: number, inclusive: boolean): Uint8Array {
  const anchor = new Uint8Array(7);
  anchor[0] = inclusive ? Kind.AT_NO : Kind.AFTER_NO;
  setU48(viewOf(anchor), 1, no);
  return anchor;
}

export function anchorAtIndex(index: bigint): Uint8Array {
  const anchor = new Uint8Array(9);
  anchor[0] = Kind.INDEX;
  viewOf(anchor).setBigUint64(1, index);
  return anchor;
}

/** An anchor at a key below which a search is under way: kind u8 | number u32 | anchor. */
export function anchorWithSearch(at: Uint8Array, search: number): Uint8Array {
  const anchor = new Uint8Array(SEARCH_BYTES + at.length);
  anchor[0] = Kind.SEARCH;
  viewOf(anchor).setUint32(1, search);
  anchor.set(at, SEARCH_BYTES);
  return anchor;
}

export const ANCHOR_END: Uint8Array = Uint8Array.of(Kind.END);

/** Throws DER_INVAL for anything that this module did not make. */
export function anchorDecode(bytes: Uint8Array = EMPTY): Anchor {
  const view = viewOf(bytes);
  const { length } = bytes;
  if (length === 0) return { kind: 'start' };
  switch (bytes[0]) {
    case Kind.AFTER_KEY:
    case Kind.AT_KEY:
      if (length < 2 || length > 1 + ANCHOR_SORT_KEY_BYTES_MAX) break;
      return { kind: 'key', sortKey: bytes.subarray(1), inclusive: bytes[0] === Kind.AT_KEY };
    case Kind.AFTER_NO:
    case Kind.AT_NO:
      if (length !== 7) break;
      return { kind: 'no', no: getU48(view, 1), inclusive: bytes[0] === Kind.AT_NO };
    case Kind.INDEX:
      if (length !== 9) break;
      return { kind: 'index', index: view.getBigUint64(1) };
    case Kind.SEARCH: {
      if (length <= SEARCH_BYTES || bytes[SEARCH_BYTES] === Kind.SEARCH) break;
      const at = anchorDecode(bytes.subarray(SEARCH_BYTES));
      if ((at.kind !== 'key' && at.kind !== 'no') || !at.inclusive) break;
      return { ...at, search: view.getUint32(1) };
    }
    case Kind.END:
      return { kind: 'end' };
    default:
  }
  throw new DaosError('INVAL', 'not a listing anchor');
}

/** Puts a listing's lower end, whose prefix is in `from` already, behind (or at) what the anchor says. */
export function appendAnchorKey(from: IndexKey, sortKey: Uint8Array, inclusive: boolean): void {
  from.raw(sortKey);
  // the next key in order: nothing fits in between
  if (!inclusive) from.u8(0);
}

/** As `appendAnchorKey`, for a key that the anchor names by its number. DER_INVAL when that key is gone. */
export function appendAnchorNo(umem: Umem, from: IndexKey, no: number, inclusive: boolean): void {
  const sortKey = umem.get(new IndexKey().space(Space.LONG_KEY).u48(no));
  if (!sortKey) throw new DaosError('INVAL', 'the key of this anchor no longer exists');
  appendAnchorKey(from, sortKey, inclusive);
}
