import { targetTag } from '@daos/cart';
import { DaosError } from '@daos/common';

import type { ObjHead } from '../rpc.js';
import { OBJ_REPAIR } from '../rpc/repair.js';
import type { DcObject } from './object.js';
import { isReadable } from './replicas.js';
import { callRetrying, type ObjOptions, type ShardTarget } from './retry.js';

/** What a repair has done, in dkeys. */
export interface ObjRepair {
  readonly repaired: number;
  /** Of those, where parity was computed again from data that no checksum confirms. */
  readonly unverified: number;
  /** With a value that has no intact copy. */
  readonly lost: number;
  /** Left as they are: shards that lack a value may have missed its write, or the others its deletion. */
  readonly ambiguous: number;
  /** The ranks whose shards were modified. */
  readonly ranks: readonly number[];
}

interface RepairOptions extends Pick<ObjOptions, 'signal' | 'timeoutMs'> {
  /** Copies the values of ambiguous dkeys too. */
  readonly force?: boolean | undefined;
}

/**
 * Has the servers give each shard of an object the newest intact version of every value, also in snapshots. `timeoutMs` bounds each RPC.
 * DER_BUSY while the object is being rebuilt.
 */
export async function dcObjRepair(obj: DcObject, options: RepairOptions = {}): Promise<ObjRepair> {
  obj.check(true);
  const groups: ObjRepair[] = [];
  for (let group = 0; group < obj.groupCount; group++) groups.push(await repairGroup(obj, group, options));
  const sum = (field: Exclude<keyof ObjRepair, 'ranks'>): number => groups.reduce((total, group) => total + group[field], 0);
  const ranks = [...new Set(groups.flatMap((group) => group.ranks))].sort((a, b) => a - b);
  return { repaired: sum('repaired'), unverified: sum('unverified'), lost: sum('lost'), ambiguous: sum('ambiguous'), ranks };
}

/** All polls for a group go to its first shard in service. */
export function coordinatorsOf(obj: DcObject): ShardTarget {
  const address: ShardTarget['address'] = (group) => {
    const place = obj.placesOf(group).find(isReadable);
    if (!place) throw new DaosError('DATA_LOSS', `no shard of group ${group} of ${obj.subject} is in service`);
    return { shard: place.shard, endpoint: { rank: place.rank, tag: targetTag(place.target) } };
  };
  return { cont: obj.cont, subject: obj.subject, address, head: (parts) => obj.head(parts) };
}

async function repairGroup(obj: DcObject, group: number, { force = false, ...options }: RepairOptions): Promise<ObjRepair> {
  const make = (head: ObjHead): { head: ObjHead; force: boolean } => ({ head, force });
  for (;;) {
    const { output } = await callRetrying({
      obj: coordinatorsOf(obj),
      group,
      write: false,
      rpc: OBJ_REPAIR,
      flags: 0,
      apiFlags: 0,
      make,
      options,
    });
    if (output.isDone) return output;
  }
}
