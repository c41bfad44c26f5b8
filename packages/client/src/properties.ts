import { CONTAINER_PROPERTIES, ContProp, DaosError, type Property } from '@daos/common';
import { getLogger } from '@daos/gurt';
import type { PropEntry } from '@daos/pool/rpc';

import type { PropValue, PropValues } from './container/container_types.js';

/** The library's own name of the root objects of a container; tools call them `root_oids`. */
export const ROOTS_NAME = 'roots';
const LISTS: readonly number[] = [ContProp.ROOTS, ContProp.ACL];

const log = getLogger('cont');

/** DER_INVAL for a name that no container property has. */
export function containerProperty(name: string): Property {
  const property = name === ROOTS_NAME ? CONTAINER_PROPERTIES.findNumber(ContProp.ROOTS) : CONTAINER_PROPERTIES.find(name);
  if (!property) throw new DaosError('INVAL', `"${name}" is not a container property`);
  return property;
}

/**
 * Entries of properties given as text, or as `getProps` returns them. In text, lists (`roots`, `acl`) are separated by commas. Whether a
 * property may be set is for the service to say.
 */
export function propEntries(props: PropValues): PropEntry[] {
  return Object.entries(props).map(([name, text]) => {
    const property = containerProperty(name);
    if (typeof text === 'bigint' || typeof text === 'object') return { number: property.number, value: text };
    if (LISTS.includes(property.number)) return { number: property.number, value: text.split(',').filter(Boolean) };
    return { number: property.number, value: property.parse(text) };
  });
}

/** Logs a warning for each property that a container was given and that has no effect. */
export function warnOfNoEffect(container: string, entries: readonly PropEntry[]): void {
  for (const notice of CONTAINER_PROPERTIES.notices(entries)) log.warn(`container ${container}: ${notice}`);
}

/** Values under the names they were asked by, or their own names. */
export function propValues(entries: readonly PropEntry[], names: readonly string[] | undefined): PropValue[] {
  if (!names) {
    return entries.map(({ number, value }) => ({ name: CONTAINER_PROPERTIES.findNumber(number)?.name ?? String(number), value }));
  }
  return names.flatMap((name) => {
    const { number } = containerProperty(name);
    const entry = entries.find((candidate) => candidate.number === number);
    return entry ? [{ name, value: entry.value }] : [];
  });
}
