import type { Epoch, UnitOid } from '@daos/common';
import { vosHistoryRows, vosShardExport, type KeyFlavours, type VosMark, type VosShardExport, type VosVersion } from '@daos/vos';
import { vosKeyOrder, vosShardAnchor, type VosKeyPosition } from '@daos/vos/internal';

import type { KeyName } from '../../rpc/verify.js';
import type { DkeyHistory } from '../ec/restore/settled.js';
import type { ReaderHost } from './value_reader.js';

export const NO_KEY = new Uint8Array(0);
/** The rows of about 500 small values. */
const PART_BYTES = 32 * 1024;

/** The history of a dkey itself, or of one of its akeys, without bytes. */
export interface KeyOutline extends KeyName {
  readonly position: VosKeyPosition;
  readonly history: DkeyHistory;
  /** It follows another dkey with the same hash, so no position leads to it. */
  readonly isCollision: boolean;
}

export interface OutlineRequest extends Pick<VosShardExport, 'isInDoubt'> {
  readonly oid: UnitOid;
  readonly flavours: KeyFlavours;
  readonly upTo: Epoch;
  readonly from: VosKeyPosition;
  /** Only this dkey. */
  readonly dkey: Uint8Array | undefined;
}

export function positionOf({ dkey, akey }: KeyName, flavours: KeyFlavours): VosKeyPosition {
  return { dkey: vosKeyOrder(dkey, flavours.dkey), akey: akey.length === 0 ? NO_KEY : vosKeyOrder(akey, flavours.akey) };
}

/** The keys of an object's shard in the order of their positions. Memory holds the outline of one akey. */
export async function* keyOutlines({ withShard }: Pick<ReaderHost, 'withShard'>, request: OutlineRequest): AsyncGenerator<KeyOutline> {
  const { oid, flavours, upTo, from, dkey: only, isInDoubt } = request;
  const wanted = { oid, flavours, epr: { lo: 0n, hi: upTo }, isOutline: true, bytesMax: PART_BYTES };
  const options = { ...(only && { dkeys: [only] }), ...(isInDoubt && { isInDoubt }) };
  let object: readonly VosMark[] = [];
  let dkey: KeyOutline | undefined;
  let akey: KeyOutline | undefined;
  let versions: VosVersion[] = [];
  let next: Uint8Array | undefined;
  do {
    const part = await withShard((vos) => {
      const anchor = next ?? vosShardAnchor(vos, request, from, only);
      return vosShardExport(vos, { ...wanted, ...options, ...(anchor && { anchor }) });
    });
    for (const row of vosHistoryRows(part)) {
      if (row.kind === 'object') object = row.marks;
      else if (row.kind === 'value') versions.push(row.version);
      // Heads stand in each part that has something below them.
      else if (Buffer.compare(row.key, (row.kind === 'dkey' ? dkey?.dkey : akey?.akey) ?? NO_KEY) !== 0) {
        if (akey) yield akey;
        [akey, versions] = [undefined, []];
        if (row.kind === 'dkey') {
          const name = { dkey: row.key, akey: NO_KEY };
          const position = positionOf(name, flavours);
          const isCollision = dkey !== undefined && Buffer.compare(dkey.position.dkey, position.dkey) === 0;
          yield (dkey = { ...name, position, isCollision, history: { object, dkey: row.marks, akeys: [] } });
        } else if (dkey) {
          const position = { dkey: dkey.position.dkey, akey: vosKeyOrder(row.key, flavours.akey) };
          const akeys = [{ key: row.key, type: row.type, marks: row.marks, versions }];
          akey = { ...dkey, akey: row.key, position, history: { ...dkey.history, akeys } };
        }
      }
    }
    next = part.next;
  } while (next);
  if (akey) yield akey;
}
