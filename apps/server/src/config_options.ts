import { UsageError, type CliOption, type CliVerb } from '@daos/control/cli';

export const SERVER_CONFIG_PATH = '/etc/daos/daos_server.yml';

export const CONFIG: CliOption = { flags: '-o, --config <path>', description: 'configuration file' };

/**
 * Adds DAOS's `--ignore-config` to a verb that has `--config`. With `needs`, which says what the verb takes from the file, the option is
 * refused for that reason.
 */
export function withIgnoreConfig(verb: CliVerb, needs?: string): CliVerb {
  const option = { flags: '--ignore-config', description: 'do not read a configuration file', hidden: needs !== undefined };
  return {
    ...verb,
    options: [...(verb.options ?? []), option],
    run: async (context) => {
      const { ignoreConfig, config } = context.options;
      if (ignoreConfig === true && needs !== undefined)
        throw new UsageError(`--ignore-config cannot be used: only the configuration names ${needs}`);
      if (ignoreConfig === true && config !== undefined) throw new UsageError('--ignore-config and --config cannot be used together');
      return verb.run(context);
    },
  };
}
