import { DaosError } from '@daos/common';

/** What the system (property `self_heal` of the management service) lets pools do by themselves. */
export interface SystemSelfHeal {
  /** Pools exclude dead ranks. */
  readonly excludes: boolean;
  /** Pools move data after that. */
  readonly rebuilds: boolean;
}

export const SYSTEM_SELF_HEAL_DEFAULT: SystemSelfHeal = { excludes: true, rebuilds: true };

/** Flags of the property; `exclude` concerns the system and not its pools. */
const FLAGS = ['exclude', 'pool_exclude', 'pool_rebuild'];

/** Reads the property: `none`, or flags with `;` between them. DER_INVAL for anything else. */
export function systemSelfHealParse(text: string): SystemSelfHeal {
  const flags = text === 'none' ? [] : text.split(';');
  const unknown = flags.find((flag) => !FLAGS.includes(flag));
  if (unknown !== undefined) throw new DaosError('INVAL', `unknown system self_heal flag "${unknown}"`);
  return { excludes: flags.includes('pool_exclude'), rebuilds: flags.includes('pool_rebuild') };
}
