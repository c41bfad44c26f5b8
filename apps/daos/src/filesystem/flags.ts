import { parseUnsigned, parseUnsignedBig } from '@daos/gurt';

import { currentUmask, parseModeChange, type ModeChange } from './file_mode.js';

const CHECK_FLAGS = ['print', 'remove', 'relink', 'verify', 'evict'];

/** `750`, `0750`: the bits of a mode. */
export function mode(text: string): number {
  if (!/^[0-7]{3,4}$/.test(text)) throw new Error(`invalid mode: "${text}"`);
  return Number.parseInt(text, 8);
}

/** A mode as chmod(1) takes it. */
export function modeChange(text: string): ModeChange {
  const change = parseModeChange(text, currentUmask());
  if (!change) throw new Error(`invalid mode: "${text}"`);
  return change;
}

/** Number of a file, as `ls -i` shows it. */
export function inode(text: string): bigint {
  const value = parseUnsignedBig(text);
  if (value === undefined) throw new Error(`strconv.ParseUint: parsing ${JSON.stringify(text)}: invalid syntax`);
  return value;
}

export function levels(text: string): number {
  const value = parseUnsigned(text, 0, 999_999);
  if (value === undefined) throw new Error(`"${text}" is not a number of levels`);
  return value;
}

export function checkFlags(text: string): readonly string[] {
  const flags = text.split(',').filter((flag) => flag !== '');
  if (flags.length === 0 || flags.some((flag) => !CHECK_FLAGS.includes(flag))) throw new Error(`unknown filesystem check flags: "${text}"`);
  return flags;
}
