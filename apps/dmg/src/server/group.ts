import type { CliGroup } from '@daos/control/cli';

export const SERVER_GROUP: CliGroup = {
  name: 'server',
  aliases: ['srv'],
  description: 'servers',
  commands: [
    {
      name: 'set-logmasks',
      aliases: ['slm'],
      description: 'set engine log masks at runtime; omitted options revert to the configured values',
      options: [
        { flags: '-l, --host-list <hosts>', description: 'hosts, such as node[1-3,7]:10001' },
        { flags: '-m, --masks <masks>', description: 'log levels, such as ERR,rpc=DEBUG' },
        { flags: '-d, --streams <streams>', description: 'debug streams, such as io,md' },
        { flags: '-s, --subsystems <names>', description: 'subsystems for which logging is enabled' },
      ],
      run: async (context) => (await import('./set_logmasks.js')).run(context),
    },
  ],
};
