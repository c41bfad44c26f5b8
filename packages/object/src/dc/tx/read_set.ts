import type { Iod, IodType, Recx } from '@daos/common';

import { TxOpKind } from '../../rpc.js';
import type { DcObject } from '../object.js';
import { IOD_BYTES, OPERATION_BYTES, PLACE_BYTES, RECX_BYTES, type TxOperation } from './operation.js';

type ReadIod = Pick<Iod, 'akey' | 'type' | 'recxs'>;

/** What a read has seen. */
export interface TxRead {
  readonly obj: DcObject;
  readonly group: number;
  /** Absent: all below the object in this group. */
  readonly dkey?: Uint8Array | undefined;
  /**
   * Values, extents (none: all of the array), or with type NONE whether an akey exists. Without any, all that is below the dkey.
   */
  readonly iods?: readonly ReadIod[];
  /** Only whether the dkey exists. */
  readonly isExistence?: boolean;
}

interface SeenAkey {
  readonly akey: Uint8Array;
  readonly type: IodType;
  readonly size: 0;
  /** Empty: all of it. */
  recxs: Recx[];
}

/** What was read below one dkey, or of an object as a whole. */
interface Seen {
  readonly obj: DcObject;
  readonly dkey: Uint8Array | undefined;
  readonly groups: Set<number>;
  readonly akeys: Map<string, SeenAkey>;
  isWhole: boolean;
  isExistence: boolean;
}

/** Extents of one array that are told apart; with more of them the array counts as read. */
const RECXS_MAX = 256;
const NONE: readonly never[] = [];

/**
 * All that a transaction has read, each thing once. When it commits, nothing of this may have changed. It may hold more than was
 * read: then some transactions begin anew without need.
 */
export class TxReadSet {
  private readonly seen = new Map<string, Seen>();
  /** What `operations` takes of a message at most. */
  bytes = 0;

  /** Of the keys and objects below which something was read. */
  get count(): number {
    return this.seen.size;
  }

  add(read: TxRead): void {
    const { obj, group, dkey, iods, isExistence = false } = read;
    const { hi, lo } = obj.oid;
    const key = `${hi}.${lo}/${dkey ? textOf(dkey) : ''}`;
    let seen = this.seen.get(key);
    if (!seen) {
      seen = { obj, dkey: dkey && Buffer.from(dkey), groups: new Set(), akeys: new Map(), isWhole: false, isExistence: false };
      this.seen.set(key, seen);
      this.bytes += readBytes({ obj, group, dkey });
    }
    seen.groups.add(group);
    if (isExistence) seen.isExistence = true;
    else if (!iods) seen.isWhole = true;
    else if (!seen.isWhole) for (const iod of iods) this.bytes += addAkey(seen, iod);
  }

  /** As the servers check it. */
  operations(): TxOperation[] {
    const all: TxOperation[] = [];
    for (const seen of this.seen.values()) {
      if (seen.isWhole) all.push(readOf(seen, NONE, false));
      else if (seen.akeys.size > 0) all.push(readOf(seen, [...seen.akeys.values()], false));
      if (seen.isExistence && !seen.isWhole) all.push(readOf(seen, NONE, true));
    }
    return all;
  }
}

function readOf({ obj, dkey, groups }: Seen, iods: readonly Iod[], isExistence: boolean): TxOperation {
  return { kind: TxOpKind.READ, obj, groups: [...groups], dkey, iods, values: NONE, isExistence };
}

function textOf(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, key.length).toString('latin1');
}

/** Returns how many bytes that adds. */
function addAkey({ akeys }: Seen, iod: ReadIod): number {
  const { akey, type, recxs } = iod;
  const key = `${type}${textOf(akey)}`;
  const known = akeys.get(key);
  if (!known) {
    akeys.set(key, { akey: Buffer.from(akey), type, size: 0, recxs: recxs.length > RECXS_MAX ? [] : recxs.slice() });
    return iodBytes(iod);
  }
  if (known.recxs.length === 0) return 0;
  const before = known.recxs.length;
  if (recxs.length === 0 || before + recxs.length > RECXS_MAX) known.recxs = [];
  else for (const recx of recxs) addRecx(known.recxs, recx);
  return (known.recxs.length - before) * RECX_BYTES;
}

/** Programs read an array piece after piece, or the same piece again. */
function addRecx(recxs: Recx[], { idx, nr }: Recx): void {
  const last = recxs.at(-1);
  if (last && last.idx + last.nr === idx) recxs[recxs.length - 1] = { idx: last.idx, nr: last.nr + nr };
  else if (!recxs.some((known) => known.idx <= idx && idx + nr <= known.idx + known.nr)) recxs.push({ idx, nr });
}

/** What a read takes of a message at most. */
export function readBytes({ obj, dkey, iods = NONE }: TxRead): number {
  const groups = dkey ? 1 : obj.groupCount;
  let bytes = 2 * (OPERATION_BYTES + (dkey?.length ?? 0) + groups * obj.groupWidth * PLACE_BYTES);
  for (const iod of iods) bytes += iodBytes(iod);
  return bytes;
}

function iodBytes({ akey, recxs }: ReadIod): number {
  return IOD_BYTES + akey.length + Math.min(recxs.length, RECXS_MAX) * RECX_BYTES;
}
