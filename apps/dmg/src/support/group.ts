import { COLLECT_LOG_OPTIONS, type CliGroup } from '@daos/control/cli';

export const SUPPORT_GROUP: CliGroup = {
  name: 'support',
  aliases: ['supp'],
  description: 'support',
  commands: [
    {
      name: 'collect-log',
      description: 'collect logs, configuration and system state in a directory',
      options: [{ flags: '-l, --host-list <hosts>', description: 'hosts, such as node[1-3,7]:10001' }, ...COLLECT_LOG_OPTIONS],
      run: async (context) => (await import('./collect_log.js')).run(context),
    },
  ],
};
