import { GurtError } from './error.js';
import { parseUnsigned } from './text/integer.js';

const UINT32_MAX = 0xffff_ffff;
const TRUE_WORDS = new Set(['1', 'true', 'yes', 'on']);
const FALSE_WORDS = new Set(['0', 'false', 'no', 'off']);

/** Where variables are read from; a test hands in its own. */
export type Environment = Readonly<Record<string, string | undefined>>;

/**
 * A whole number that an environment variable holds; undefined when it is not set, or empty. Throws INVAL when it is
 * negative, larger than `max`, or anything but digits.
 */
export function envUnsigned(name: string, max = UINT32_MAX, env: Environment = process.env): number | undefined {
  const text = env[name]?.trim();
  if (!text) return undefined;
  const value = parseUnsigned(text);
  if (value !== undefined && value <= max) return value;
  throw new GurtError('INVAL', `${name}="${text}" is not an integer from 0 to ${max}`);
}

/** What a switch in the environment says: 0 or 1, false or true, no or yes, off or on. As `envUnsigned` otherwise. */
export function envBoolean(name: string, env: Environment = process.env): boolean | undefined {
  const text = env[name]?.trim().toLowerCase();
  if (!text) return undefined;
  if (TRUE_WORDS.has(text)) return true;
  if (FALSE_WORDS.has(text)) return false;
  throw new GurtError('INVAL', `${name}="${text}" is neither true nor false`);
}
