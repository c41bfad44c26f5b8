import { dkeyHash } from '@daos/common';

/** V8 keeps a number of so few bits without memory of its own. */
const MARK_BITS = 30;

/** What stands for a dkey in a roster. Two dkeys with one mark cost a round trip, never a wrong answer. */
export function rosterMark(objectType: number, dkey: Uint8Array): number {
  return Number(BigInt.asUintN(MARK_BITS, dkeyHash(objectType, dkey)));
}
