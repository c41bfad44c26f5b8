import { noEffectNotices, type NoEffect } from '@daos/common';

type Section = Readonly<Record<string, unknown>>;

/**
 * Keys of a configuration file that have no effect, by path: `engines[].first_core`. The path of a section stands for all its keys. `when`
 * gets the value and the section that holds it. The schema must give these keys no default other than an empty list, so that only what
 * the user wrote is reported.
 */
export type NoEffectKeys = Readonly<Record<string, NoEffect<[value: unknown, section: Section]>>>;

/** A notice for each key of a loaded configuration that has no effect. `file` names the configuration in the notices. */
export function configNotices(file: string, config: object, declared: NoEffectKeys): string[] {
  const within = (path: string, parent: unknown): string[] => {
    if (typeof parent !== 'object' || parent === null) return [];
    return Object.entries(parent).flatMap(([key, value]: [string, unknown]) => {
      if (value === undefined || (Array.isArray(value) && value.length === 0)) return [];
      const valuePath = Array.isArray(parent) ? `${path}[${key}]` : [path, key].filter(Boolean).join('.');
      const declaration = declared[valuePath.replaceAll(/\[\d+\]/g, '[]')];
      return [...noEffectNotices(`${file}: ${valuePath}`, declaration, value, parent as Section), ...within(valuePath, value)];
    });
  };
  return within('', config);
}

/** Of `transport_config` in the files of the agent and of dmg, which share the section's form with the server. */
export const CLIENT_TRANSPORT_NO_EFFECT: NoEffectKeys = {
  'transport_config.client_cert_dir': { reason: 'only daos_server reads the certificates of clients' },
};
