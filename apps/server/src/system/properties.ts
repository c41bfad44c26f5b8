import { DaosError } from '@daos/common';
import { DAOS_VERSION, SYSTEM_PROPERTIES, checkSystemProperty, systemProperty } from '@daos/control';

/** System properties are attributes with this prefix; users cannot touch them as attributes. */
const PREFIX = 'prop.';
const INTERNAL_PREFIX = 'mgmt.';
const KEY_LENGTH_MAX = 511;

/** Value of a property; its default when it was never set. */
export function readProperty(attributes: ReadonlyMap<string, string>, key: string): string {
  return attributes.get(PREFIX + key) ?? SYSTEM_PROPERTIES[key]?.initial ?? '';
}

/** Whether `self_heal` lets the system exclude a rank that failure detection reports dead. */
export function excludesDeadRanks(attributes: ReadonlyMap<string, string>): boolean {
  return readProperty(attributes, 'self_heal').split(';').includes('exclude');
}

/** Values of the properties, all when none are named. Throws for an unknown one. */
export function readProperties(
  attributes: ReadonlyMap<string, string>,
  keys: readonly string[],
  systemName: string,
): Record<string, string> {
  const computed: Record<string, string | undefined> = { daos_system: systemName, daos_version: DAOS_VERSION };
  const wanted = keys.length > 0 ? keys : Object.keys(SYSTEM_PROPERTIES);
  return Object.fromEntries(
    wanted.map((key) => {
      systemProperty(key);
      return [key, computed[key] ?? readProperty(attributes, key)];
    }),
  );
}

/** Attributes that hold the given property values. Throws for an unknown or computed property or a bad value. */
export function propertyAttributes(properties: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(
    Object.entries(properties).map(([key, value]) => {
      checkSystemProperty(key, value);
      return [PREFIX + key, value];
    }),
  );
}

/** DER_INVAL for attribute keys that users may not set. */
export function checkAttributeKeys(keys: readonly string[]): void {
  for (const key of keys) {
    if (key === '' || key.length > KEY_LENGTH_MAX) {
      throw new DaosError('INVAL', `a system attribute key must be 1 to ${KEY_LENGTH_MAX} characters`);
    }
    if (key.startsWith(PREFIX) || key.startsWith(INTERNAL_PREFIX)) {
      throw new DaosError('INVAL', `system attribute "${key}" is reserved`);
    }
  }
}

/** User attributes, all when none are named. An unknown key is an error. */
export function readAttributes(attributes: ReadonlyMap<string, string>, keys: readonly string[]): Record<string, string> {
  const users = [...attributes].filter(([key]) => !key.startsWith(PREFIX) && !key.startsWith(INTERNAL_PREFIX));
  if (keys.length === 0) return Object.fromEntries(users);
  const known = new Map(users);
  return Object.fromEntries(
    keys.map((key) => {
      const value = known.get(key);
      if (value === undefined) throw new Error(`unable to find system attribute with key "${key}"`);
      return [key, value];
    }),
  );
}
