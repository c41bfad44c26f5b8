import { constants } from 'node:fs';

import { INT32_MAX, integerArgument } from './arguments.js';
import { invalidValue } from './errors.js';

const { O_RDONLY, O_WRONLY, O_RDWR, O_CREAT, O_EXCL, O_TRUNC, O_APPEND, O_SYNC } = constants;

export const OVERWRITE = O_WRONLY | O_CREAT | O_TRUNC;

/** The letter of a flag string, the modifiers that it takes (before or after it), and its bits. */
const LETTERS = [
  ['r', 's', O_RDONLY],
  ['w', 'x', OVERWRITE],
  ['a', 'sx', O_WRONLY | O_CREAT | O_APPEND],
] as const;

const FLAG_STRINGS = new Map<unknown, number>();
for (const [letter, modifiers, plain] of LETTERS) {
  for (const modifier of ['', ...modifiers]) {
    const bits = plain | (modifier === 'x' ? O_EXCL : modifier === 's' ? O_SYNC : 0);
    for (const word of [letter + modifier, modifier + letter]) FLAG_STRINGS.set(word, bits).set(`${word}+`, (bits & ~O_WRONLY) | O_RDWR);
  }
}

/** The `O_*` bits of `r`, `w+`, `ax` and so on, or of a number. */
export function flagsArgument(value: unknown): number {
  if (typeof value === 'number') return integerArgument(value, 'flags', -INT32_MAX - 1, INT32_MAX);
  const bits = FLAG_STRINGS.get(value ?? 'r');
  if (bits === undefined) throw invalidValue('flags', 'a flag string such as "r", "w+" or "ax", or a number', value);
  return bits;
}
