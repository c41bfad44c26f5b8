import { randomInt } from 'node:crypto';

import { sequenceAfter } from './sequence.js';

/**
 * Behind its end, a log file holds the values of old records, and a user can make a value look like a record, except for a generation
 * that cannot be guessed. A new log, and one of an older release, counts from 1 and stays far below this number. Its next recovery
 * jumps to a random generation above it, and counting goes on from there, in older releases too.
 */
const SECRET_MIN = 2 ** 30;
/** Two generations each. Another 2^30 remain before the number wraps around, and has to jump again. */
const SECRET_CHOICES = 2 ** 30;

export function isSecret(generation: number): boolean {
  return generation >= SECRET_MIN;
}

/** A generation for the same file, beyond all that is in the files: what a torn record left there must never match a new one. */
export function generationAfterRecovery(generation: number): number {
  const next = sequenceAfter(generation, 2);
  return isSecret(next) ? next : SECRET_MIN + 2 * randomInt(SECRET_CHOICES) + (next % 2);
}
