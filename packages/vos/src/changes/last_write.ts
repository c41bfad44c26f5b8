import { IodType, type Epoch } from '@daos/common';
import { LruMap } from '@daos/gurt';

import { ChildRows } from '../aggregate/rows.js';
import type { IncarnationLog } from '../ilog/incarnation_log.js';
import { viewOf } from '../layout/bytes.js';
import { AkeyHead, DkeyHead, KeyRecord, type ObjectHead } from '../layout/head.js';
import { Space } from '../layout/spaces.js';
import type { Store } from '../store.js';
import { INDEX_MAX } from '../value/extents.js';

/** Rows that one search reads, without a pause: 8,192 entries of a directory, or chunks of a file. */
const ROWS_MAX = 16_384;
/** Shorter searches are not worth remembering. */
const REMEMBERED_ROWS_MIN = 64;
const REMEMBERED_MAX = 256;

/**
 * When an object was last modified as of a snapshot. Its head has only the last modification of all, so a later one makes this search the
 * stored versions. It cannot see a removal that aggregation has completed. For an object that is too large, the result is the snapshot's epoch.
 */
export class LastWrites {
  private readonly known = new LruMap<string, Epoch>(REMEMBERED_MAX);

  at(store: Store, object: ObjectHead, epoch: Epoch): Epoch {
    if (object.maxWrite <= epoch) return object.maxWrite;
    const key = `${object.no} ${epoch}`;
    let last = newestIn(object.log, epoch);
    const known = last === 0n ? last : this.known.get(key);
    if (known !== undefined) return known;
    let rows = 0;
    for (const found of epochsBelow(store, object, epoch)) {
      last = ++rows > ROWS_MAX ? epoch : later(last, found);
      if (last === epoch) break;
    }
    if (rows >= REMEMBERED_ROWS_MIN) this.known.set(key, last);
    return last;
  }
}

/** As `LastWrites.at`, for an object of any size. `pace` may ask for a pause after each row. */
export async function exactLastWrite(
  store: Store,
  object: ObjectHead,
  epoch: Epoch,
  pace: () => Promise<void> | undefined,
): Promise<Epoch> {
  let last = newestIn(object.log, epoch);
  if (last === 0n) return last;
  for (const found of epochsBelow(store, object, epoch)) {
    last = later(last, found);
    const pause = pace();
    if (pause) await pause;
  }
  return last;
}

/** For each dkey and akey, its last modification up to `hi`. */
function* epochsBelow(store: Store, object: ObjectHead, hi: Epoch): Generator<Epoch> {
  for (const dkey of children(store, Space.DKEY, object.no)) {
    const ofDkey = newestIn(DkeyHead.logOf(dkey, store.umem), hi);
    yield ofDkey;
    if (ofDkey === 0n) continue;
    const no = KeyRecord.no(viewOf(dkey));
    for (const row of children(store, Space.AKEY, no)) {
      const akey = AkeyHead.decode(no, row, 0, row, row, store.umem);
      yield later(newestIn(akey.log, hi), newestValue(store, akey, hi));
    }
  }
}

/** The epoch of the last value of an akey up to `hi`. */
export function newestValue({ singles, extents }: Store, akey: AkeyHead, hi: Epoch): Epoch {
  if (akey.maxEpoch <= hi) return akey.maxEpoch;
  if (akey.kind === IodType.SINGLE) {
    const [newest] = singles.versions(akey, 0n, hi);
    return newest?.epoch ?? 0n;
  }
  return extents.overlapping(akey, { lo: 0n, hi: INDEX_MAX }, { lo: 0n, hi }).reduce((last, { epoch }) => later(last, epoch), 0n);
}

function* children(store: Store, space: number, parentNo: number): Generator<Uint8Array> {
  const rows = new ChildRows(store, space, parentNo);
  for (let page = rows.page(); page; page = rows.page()) for (const { value } of page) yield value;
}

function newestIn(log: IncarnationLog, hi: Epoch): Epoch {
  return log.entries().findLast(({ epoch }) => epoch <= hi)?.epoch ?? 0n;
}

function later(a: Epoch, b: Epoch): Epoch {
  return a > b ? a : b;
}
