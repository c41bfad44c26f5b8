import { DaosError, isDaosError } from '@daos/common';
import { orEarlier } from '@daos/common/internal';

import { compareReads } from './compare_reads.js';
import { STATES, inspectGroup, type ObjVerdict } from './inspect_group.js';
import type { DcObject } from './object.js';
import type { ObjOptions } from './retry.js';

const SOUND: ObjVerdict = { state: 'sound', detail: '', repaired: 0 };

/**
 * Has the servers compare all replicas of an object that are in service, and each parity with its data: at `options.epoch`, or else in
 * the present and in all snapshots. `timeoutMs` bounds each RPC.
 */
export async function dcObjInspect(obj: DcObject, options: ObjOptions = {}): Promise<ObjVerdict> {
  obj.check(false);
  return orEarlier(inspectGroups(obj, options), () => inspectByReads(obj, options));
}

/** As `dcObjInspect`. Throws DER_MISMATCH when copies differ, DER_CSUM when one stays corrupt. */
export async function dcObjVerify(obj: DcObject, options: ObjOptions = {}): Promise<void> {
  const { state, detail } = await dcObjInspect(obj, options);
  if (state !== 'sound') throw new DaosError(state === 'inconsistent' ? 'MISMATCH' : 'CSUM', detail);
}

async function inspectGroups(obj: DcObject, { epoch, timeoutMs, signal }: ObjOptions): Promise<ObjVerdict> {
  let worst = SOUND;
  for (let group = 0; group < obj.groupCount; group++) {
    const found = await inspectGroup(obj, group, undefined, { epoch, timeoutMs, signal });
    worst = { ...(STATES.indexOf(found.state) > STATES.indexOf(worst.state) ? found : worst), repaired: worst.repaired + found.repaired };
  }
  return worst;
}

async function inspectByReads(obj: DcObject, options: ObjOptions): Promise<ObjVerdict> {
  try {
    await compareReads(obj, options);
    return SOUND;
  } catch (error) {
    if (!isDaosError(error, 'MISMATCH', 'CSUM')) throw error;
    return { state: error.der === 'MISMATCH' ? 'inconsistent' : 'damaged', detail: error.detail, repaired: 0 };
  }
}
