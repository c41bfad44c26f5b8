import type { CliGroup } from '@daos/control/cli';
import { parseUnsigned } from '@daos/gurt';

import { unsigned } from '../unsigned.js';

const PORT_MAX = 65_535;

function netClass(text: string): string {
  if (text !== 'ethernet' && text !== 'infiniband') throw new Error(`invalid choice ${JSON.stringify(text)}, use ethernet or infiniband`);
  return text;
}

function ports(text: string): number[] {
  return text.split(',').map((part) => {
    const port = parseUnsigned(part.trim(), 1, PORT_MAX);
    if (port === undefined) throw new Error(`${JSON.stringify(part)} is not a valid port`);
    return port;
  });
}

export const CONFIG_GROUP: CliGroup = {
  name: 'config',
  aliases: ['cfg'],
  description: 'server configuration',
  commands: [
    {
      name: 'generate',
      aliases: ['gen'],
      description: 'generate a daos_server.yml for the hosts',
      options: [
        { flags: '-l, --host-list <hosts>', description: 'hosts, such as node[1-3,7]:10001' },
        { flags: '-r, --ms-replicas <hosts>', description: 'management service replicas, an odd number of hosts (default: localhost)' },
        { flags: '-a, --access-points <hosts>', description: 'former name of --ms-replicas', hidden: true },
        {
          flags: '-e, --num-engines <count>',
          description: 'number of engines per server (default: one per NUMA node)',
          parse: unsigned,
          typeName: 'int',
        },
        { flags: '-s, --scm-only', description: 'configure only the SCM tier, with no data tier' },
        { flags: '-c, --net-class <class>', description: 'network class: ethernet or infiniband (default: detected)', parse: netClass },
        { flags: '-p, --net-provider <provider>', description: 'fabric provider' },
        { flags: '-t, --use-tmpfs-scm', description: 'use a RAM disk (tmpfs) for the first tier instead of a directory' },
        { flags: '-m, --control-metadata-path <dir>', description: 'not supported in this release' },
        { flags: '-f, --fabric-ports <ports>', description: 'first port of each engine', parse: ports },
      ],
      run: async (context) => (await import('./generate.js')).run(context),
    },
  ],
};
