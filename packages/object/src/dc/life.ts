import type { Epoch } from '@daos/common';

import { OBJ_LIFE, type ObjHead } from '../rpc.js';
import { askKeyHolders } from './ec/members.js';
import type { DcObject } from './object.js';
import type { ReplicaRoute } from './replicas.js';
import { callRetrying, type ObjOptions } from './retry.js';
import { checkDkey } from './validate.js';

/** What the history of an object still tells; 0 for what has not happened, or was aggregated away. */
export interface ObjLife {
  /** The first update since the last punch. In one transaction with that, it has the same epoch. */
  readonly born: Epoch;
  /** The last punch of the whole object. */
  readonly punched: Epoch;
}

/** As the group of a dkey knows it now. */
export async function dcObjLife(
  obj: DcObject,
  dkey: Uint8Array,
  options: Pick<ObjOptions, 'signal' | 'timeoutMs' | 'epoch'> = {},
): Promise<ObjLife> {
  obj.check(false);
  checkDkey(obj, dkey);
  const group = obj.groupOf(dkey);
  const make = (head: ObjHead): { head: ObjHead } => ({ head });
  const ask = async (route: ReplicaRoute | undefined): Promise<ObjLife> => {
    const { output } = await callRetrying({ obj, group, write: false, route, rpc: OBJ_LIFE, flags: 0, apiFlags: 0, make, options });
    return { born: output.born, punched: output.punched };
  };
  return obj.erasure ? (await askKeyHolders(obj, obj.erasure, dkey, options, ask)).reduce(together) : ask(obj.readRoute(group, dkey));
}

/** Of two shards, each of which has had some of the updates. */
function together(a: ObjLife, b: ObjLife): ObjLife {
  if (a.punched !== b.punched) return a.punched > b.punched ? a : b;
  return a.born !== 0n && (b.born === 0n || a.born < b.born) ? a : b;
}
