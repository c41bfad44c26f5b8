import { isDaosError } from '@daos/common';

import type { ObjHead } from '../rpc.js';
import { GroupState, OBJ_VERIFY } from '../rpc/verify.js';
import type { DcObject } from './object.js';
import { coordinatorsOf } from './repair.js';
import { callRetrying, type ObjOptions } from './retry.js';

export const STATES = ['sound', 'damaged', 'inconsistent', 'lost'] as const;

/** What the servers have found in an object. */
export interface ObjVerdict {
  /**
   * Of its worst redundancy group. `damaged`: a copy is corrupt and could not be repaired. `inconsistent`: copies with valid checksums
   * disagree. `lost`: some bytes have no intact copy.
   */
  readonly state: (typeof STATES)[number];
  /** Where, unless it is sound. */
  readonly detail: string;
  /** Corrupt values that were repaired on the way. */
  readonly repaired: number;
}

export async function inspectGroup(obj: DcObject, group: number, dkey: Uint8Array | undefined, options: ObjOptions): Promise<ObjVerdict> {
  const make = (head: ObjHead): { head: ObjHead; dkey: Uint8Array | undefined } => ({ head, dkey });
  const call = { obj: coordinatorsOf(obj), group, write: false, rpc: OBJ_VERIFY, flags: 0, apiFlags: 0, make, options };
  for (;;) {
    const { isDone, state, detail, repaired } = (await callRetrying(call)).output;
    if (isDone) return { state: STATES[state] ?? 'lost', detail: state === GroupState.SOUND ? '' : `${obj.subject}: ${detail}`, repaired };
  }
}

/** Has the servers repair and record the corruption that a read has met. False if they could not try. */
export async function repairDkey(obj: DcObject, dkey: Uint8Array, { timeoutMs, signal }: ObjOptions): Promise<boolean> {
  try {
    await inspectGroup(obj, obj.groupOf(dkey), dkey, { timeoutMs, signal });
    return true;
  } catch (error) {
    if (!isDaosError(error)) throw error;
    return false;
  }
}
