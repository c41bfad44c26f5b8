import { parseUnsigned } from '@daos/gurt';

/** A property of the whole system, as `dmg system set-prop` and `get-prop` know it. */
export interface SystemProperty {
  readonly description: string;
  readonly initial: string;
  /** Values that may be set; a whole number where it says so; absent: the servers compute it. */
  readonly values?: readonly string[] | 'whole number';
}

/** Parts of the self-healing policy, in the order in which they are written. */
export const SELF_HEAL_FLAGS = ['exclude', 'pool_exclude', 'pool_rebuild'] as const;

export const SYSTEM_PROPERTIES: Readonly<Record<string, SystemProperty | undefined>> = {
  daos_system: { description: 'DAOS system name', initial: '' },
  daos_version: { description: 'DAOS version', initial: '' },
  pool_scrub_mode: { description: 'Checksum scrubbing mode', initial: 'lazy', values: ['off', 'lazy', 'timed'] },
  pool_scrub_thresh: { description: 'Checksum scrubbing threshold', initial: '0', values: 'whole number' },
  self_heal: { description: 'Self-heal policy for the system', initial: SELF_HEAL_FLAGS.join(';'), values: selfHealPolicies() },
};

/** Every choice of flags, the largest first, and `none`. */
function selfHealPolicies(): string[] {
  const choices: string[] = [];
  for (let mask = 2 ** SELF_HEAL_FLAGS.length - 1; mask > 0; mask--) {
    choices.push(SELF_HEAL_FLAGS.filter((_, index) => (mask & (2 ** (SELF_HEAL_FLAGS.length - 1 - index))) !== 0).join(';'));
  }
  return [...choices, 'none'];
}

/** The property with this name. Throws for an unknown one. */
export function systemProperty(key: string): SystemProperty {
  const property = Object.hasOwn(SYSTEM_PROPERTIES, key) ? SYSTEM_PROPERTIES[key] : undefined;
  if (!property) throw new Error(`invalid system property key: ${key}`);
  return property;
}

/** Throws when the property is unknown, computed, or cannot have the value. */
export function checkSystemProperty(key: string, value: string): void {
  const { values } = systemProperty(key);
  const fail = (why: string): never => {
    throw new Error(`invalid system property value for ${key}: ${why}`);
  };
  if (values === undefined) fail('computed property values may not be set');
  else if (values === 'whole number') {
    if (parseUnsigned(value, 0, 9_999_999_999) === undefined) fail(`invalid value ${JSON.stringify(value)} (valid: a whole number)`);
  } else if (!values.includes(value)) fail(`invalid value ${JSON.stringify(value)} (valid: ${values.join(',')})`);
}
