import { parseUnsigned } from '@daos/gurt';

/** Parses a 32-bit number of an option. */
export function unsigned(text: string): number {
  const value = parseUnsigned(text, 0, 0xffff_ffff);
  if (value === undefined) throw new Error(`strconv.ParseUint: parsing ${JSON.stringify(text)}: invalid syntax`);
  return value;
}
