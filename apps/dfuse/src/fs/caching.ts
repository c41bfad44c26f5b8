import type { CacheTimes } from '@daos/dfs/vfs';

/** How long the kernel may rely on what it was told. */
export type Caching = CacheTimes;

export const CACHING_DEFAULT: Caching = {
  attributesMs: 1000,
  nameMs: 1000,
  directoryNameMs: 5000,
  absentMs: 1000,
  keepsData: true,
  trustsNames: false,
};
export const CACHING_OFF: Caching = { attributesMs: 0, nameMs: 0, directoryNameMs: 0, absentMs: 0, keepsData: false, trustsNames: false };

/** Attributes of a container that set them, as in DAOS. */
const TIMES = {
  'dfuse-attr-time': 'attributesMs',
  'dfuse-dentry-time': 'nameMs',
  'dfuse-dentry-dir-time': 'directoryNameMs',
  'dfuse-ndentry-time': 'absentMs',
} as const;
const DATA_CACHE = 'dfuse-data-cache';
const UNIT_MS = { s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 } as const;

export const CACHING_ATTRIBUTES: readonly string[] = [...Object.keys(TIMES), DATA_CACHE];

/**
 * What a container's attributes say. When one is set, all others are off; without any the defaults count. `warn` hears of values that are
 * not understood and count as off.
 */
export function cachingOf(attributes: ReadonlyMap<string, string>, warn: (text: string) => void): Caching {
  const known = CACHING_ATTRIBUTES.filter((name) => attributes.has(name));
  if (known.length === 0) return CACHING_DEFAULT;
  const timeOf = (name: string): number | undefined => {
    const text = attributes.get(name);
    if (text === undefined) return undefined;
    const ms = parseTime(text);
    if (ms === undefined) warn(`container attribute ${name} is "${text}"; expected a number with the suffix s, m, h or d`);
    return ms ?? 0;
  };
  const times = Object.fromEntries(Object.entries(TIMES).map(([name, field]) => [field, timeOf(name)])) as Partial<
    Record<(typeof TIMES)[keyof typeof TIMES], number>
  >;
  const data = attributes.get(DATA_CACHE)?.trim().toLowerCase();
  const isData =
    data !== undefined && (['on', 'true', 'otoc'].includes(data) || (!['off', 'false'].includes(data) && (timeOf(DATA_CACHE) ?? 0) > 0));
  const { attributesMs = 0, nameMs = 0, directoryNameMs = nameMs, absentMs = 0 } = times;
  return { attributesMs, nameMs, directoryNameMs, absentMs, keepsData: isData, trustsNames: true };
}

function parseTime(text: string): number | undefined {
  const found = /^\s*(\d{1,9})\s*([smhd]?)\s*$/i.exec(text);
  if (!found) return undefined;
  const unit = (found[2]?.toLowerCase() || 's') as keyof typeof UNIT_MS;
  return Number(found[1]) * UNIT_MS[unit];
}
