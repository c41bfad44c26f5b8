import { CONFIG_GENERATE_OPTIONS, type CliGroup } from '@daos/control/cli';

export const CONFIG_GROUP: CliGroup = {
  name: 'config',
  aliases: ['cfg'],
  description: 'server configuration',
  commands: [
    {
      name: 'generate',
      aliases: ['gen'],
      description: 'generate a daos_server.yml for the hosts',
      options: [{ flags: '-l, --host-list <hosts>', description: 'hosts, such as node[1-3,7]:10001' }, ...CONFIG_GENERATE_OPTIONS],
      run: async (context) => (await import('./generate.js')).run(context),
    },
  ],
};
