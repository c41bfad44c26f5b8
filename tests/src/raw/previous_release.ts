// Release 0.7.0 gets some transactions wrong. These functions keep its faults apart from those of this tree.
import type { Modification } from './modification.js';

const PUNCH_LEVELS: readonly Modification['kind'][] = ['punchAkey', 'punchDkey', 'punchObject'];

/** Its engines ignore a punch of a dkey or object for a key below that the same transaction has punched before, and fail an assertion. */
export function withoutNestedPunches(modifications: readonly Modification[]): Modification[] {
  const levels = modifications.map(({ kind }) => PUNCH_LEVELS.indexOf(kind));
  return modifications.filter((_, i) => !levels.slice(0, i).some((earlier) => earlier >= 0 && earlier < (levels[i] ?? 0)));
}

/**
 * It may encode or reconstruct the modifications of one transaction in the wrong order. This keeps those for which no order matters: writes
 * of different akeys, or else the first modification.
 */
export function independentOf(modifications: readonly Modification[]): Modification[] {
  const writes = modifications.filter((one) => one.kind === 'write');
  const distinct = writes.filter((one, i) => writes.findIndex(({ dkey, akey }) => dkey === one.dkey && akey === one.akey) === i);
  return distinct.length > 1 ? distinct : modifications.slice(0, 1);
}
