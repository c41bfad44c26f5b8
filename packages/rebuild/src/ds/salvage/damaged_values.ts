import { objectIdIsErasureCoded, type UnitOid } from '@daos/common';
import { chooseBytes, isSound, replicaOffers, sameCellOffers, versionsOverlap } from '@daos/object/internal';
import { vosHistoryRows, vosShardExport, type VosContainer, type VosExported, type VosVersion } from '@daos/vos';
import { keyName, vosPartRepair } from '@daos/vos/internal';

import { flavoursOf } from '../target/serve_reads.js';

/** A damaged value in a part. */
export interface Wanted {
  readonly position: number;
  readonly dkey: Uint8Array;
  readonly akey: Uint8Array;
  readonly version: VosVersion;
}

export function offersFor({ oid }: UnitOid): typeof replicaOffers {
  return objectIdIsErasureCoded(oid) ? sameCellOffers : replicaOffers;
}

/** A part that is about to replace a shard's own versions, in which corrupt chunks have the bytes that the shard still has intact. */
export async function withOwnBytes(vos: VosContainer, unit: UnitOid, part: VosExported): Promise<VosExported> {
  const repairs = new Map<number, VosVersion>();
  for (const { position, dkey, akey, version } of [...damagedByDkey(part)].flat()) {
    const request = { oid: unit, flavours: flavoursOf(unit.oid), epr: { lo: 0n, hi: version.epoch }, dkeys: [dkey] };
    const versions: VosVersion[] = [];
    let anchor: Uint8Array | undefined;
    let isOfAkey = false;
    do {
      const own = await vosShardExport(vos, { ...request, ...(anchor && { anchor }) });
      for (const row of vosHistoryRows(own)) {
        if (row.kind === 'akey') isOfAkey = Buffer.compare(row.key, akey) === 0;
        else if (row.kind === 'value' && isOfAkey && versionsOverlap(row.version, version)) versions.push(row.version);
      }
      anchor = own.next;
    } while (anchor);
    const choice = chooseBytes(version, offersFor(unit)(version, [{ versions }]));
    if (choice.repaired.length > 0) repairs.set(position, choice.version);
  }
  return repairs.size === 0 ? part : { ...part, ...vosPartRepair(part, repairs) };
}

export function damagedByDkey(part: VosExported): Iterable<Wanted[]> {
  const found = new Map<string, Wanted[]>();
  let dkey: Uint8Array | undefined;
  let akey: Uint8Array | undefined;
  for (const [position, row] of vosHistoryRows(part).entries()) {
    if (row.kind === 'dkey') dkey = row.key;
    else if (row.kind === 'akey') akey = row.key;
    else if (row.kind === 'value' && !isSound(row.version) && dkey && akey) {
      const values = found.get(keyName(dkey)) ?? [];
      values.push({ position, dkey, akey, version: row.version });
      found.set(keyName(dkey), values);
    }
  }
  return found.values();
}
