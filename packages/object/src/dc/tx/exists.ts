import { Cond, DaosError, IodType, isDaosError, type Iod } from '@daos/common';

import { OBJ_FETCH, ObjFlag } from '../../rpc.js';
import type { ReplicaRoute } from '../replicas.js';
import { askKeyHolders } from '../ec/members.js';
import type { DcObject } from '../object.js';
import { callReading } from '../read.js';
import type { ObjOptions } from '../retry.js';
import { wireIod } from '../wire_iod.js';

/** Whether keys exist, as of the transaction's epoch; the answer is something that the transaction has read. */

/** A fetch names an akey, also one that only asks for its dkey. Any length of key allows this one. */
const ANY_AKEY = new Uint8Array(8);

async function exists(obj: DcObject, dkey: Uint8Array, akey: Uint8Array | undefined, options: ObjOptions): Promise<boolean> {
  const group = obj.groupOf(dkey);
  const iod = { akey: akey ?? ANY_AKEY, type: IodType.SINGLE, size: 0, recxs: [] };
  const seen = akey ? { obj, group, dkey, iods: [{ ...iod, type: IodType.NONE }] } : { obj, group, dkey, isExistence: true };
  const existsAt = async (route: ReplicaRoute | undefined): Promise<boolean> => {
    try {
      await callReading(
        {
          obj,
          group,
          write: false,
          route,
          rpc: OBJ_FETCH,
          options,
          flags: ObjFlag.EMPTY_SGL | ObjFlag.TAKES_PARTS,
          apiFlags: akey ? Cond.AKEY_FETCH : Cond.DKEY_FETCH,
          make: (head) => ({ head, dkey, checksumType: 0, checksumChunk: 0, iods: [wireIod(iod, undefined)] }),
        },
        () => [seen],
      );
      return true;
    } catch (error) {
      if (isDaosError(error, 'NONEXIST')) return false;
      throw error;
    }
  };
  if (!obj.erasure) return existsAt(obj.readRoute(group, dkey));
  return (await askKeyHolders(obj, obj.erasure, dkey, options, existsAt)).includes(true);
}

/** DER_EXIST or DER_NONEXIST when the conditions of an update do not hold. */
export async function checkUpdateConditions(
  obj: DcObject,
  dkey: Uint8Array,
  iods: readonly Iod[],
  flags: number,
  options: ObjOptions,
): Promise<void> {
  let hasDkey = true;
  if ((flags & (Cond.DKEY_INSERT | Cond.DKEY_UPDATE)) !== 0) {
    hasDkey = await exists(obj, dkey, undefined, options);
    if (hasDkey && (flags & Cond.DKEY_INSERT) !== 0) throw new DaosError('EXIST', `the dkey already exists in ${obj.subject}`);
    if (!hasDkey && (flags & Cond.DKEY_UPDATE) !== 0) throw new DaosError('NONEXIST', `the dkey does not exist in ${obj.subject}`);
  }
  for (const iod of iods) {
    const conditions = (flags & Cond.PER_AKEY) !== 0 ? (iod.flags ?? 0) : flags;
    if ((conditions & (Cond.AKEY_INSERT | Cond.AKEY_UPDATE)) === 0) continue;
    const isThere = hasDkey && (await exists(obj, dkey, iod.akey, options));
    if (isThere && (conditions & Cond.AKEY_INSERT) !== 0) throw new DaosError('EXIST', `the akey already exists in ${obj.subject}`);
    if (!isThere && (conditions & Cond.AKEY_UPDATE) !== 0) throw new DaosError('NONEXIST', `the akey does not exist in ${obj.subject}`);
  }
}

/** DER_NONEXIST unless the dkey, or each of its akeys, exists. */
export async function checkKeysExist(
  obj: DcObject,
  dkey: Uint8Array,
  akeys: readonly Uint8Array[] | undefined,
  options: ObjOptions,
): Promise<void> {
  for (const akey of akeys ?? [undefined]) {
    if (await exists(obj, dkey, akey, options)) continue;
    throw new DaosError('NONEXIST', `the ${akey ? 'akey' : 'dkey'} does not exist in ${obj.subject}`);
  }
}

/** DER_NONEXIST when the conditions of a fetch do not hold. */
export async function requireKeys(
  obj: DcObject,
  dkey: Uint8Array,
  iods: readonly Iod[],
  flags: number,
  options: ObjOptions,
): Promise<void> {
  if ((flags & Cond.DKEY_FETCH) !== 0) await checkKeysExist(obj, dkey, undefined, options);
  const isAsked = ({ flags: own = 0 }: Iod): boolean => (((flags & Cond.PER_AKEY) !== 0 ? own : flags) & Cond.AKEY_FETCH) !== 0;
  const akeys = iods.filter(isAsked).map(({ akey }) => akey);
  if (akeys.length > 0) await checkKeysExist(obj, dkey, akeys, options);
}
