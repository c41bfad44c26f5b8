import { METRICS_PORT_DEFAULT } from '@daos/control/arguments';
import type { CliGroup, CliOption } from '@daos/control/cli';
import { parseUnsigned } from '@daos/gurt';

const PORT_MAX = 65_535;

const HOST: CliOption = { flags: '-l, --host <host>', description: 'a single host', required: true };
const PORT: CliOption = {
  flags: '-p, --port <port>',
  description: `telemetry_port of the host's server (default: ${METRICS_PORT_DEFAULT})`,
  typeName: 'uint32',
  parse: (text) => {
    const port = parseUnsigned(text, 1, PORT_MAX);
    if (port === undefined) throw new Error(`"${text}" is not a valid port`);
    return port;
  },
};
const METRICS: CliOption = { flags: '-m, --metrics <names>', description: 'comma-separated metric names (default: all)' };

export const TELEMETRY_GROUP: CliGroup = {
  name: 'telemetry',
  aliases: ['telem'],
  description: 'metrics',
  commands: [
    {
      name: 'config',
      description: 'write a Prometheus configuration',
      options: [
        { flags: '-i, --install-dir <dir>', description: 'directory to write the configuration to', required: true },
        { flags: '-s, --system <name>', description: 'telemetry system: prometheus' },
      ],
      run: async (context) => (await import('./config.js')).run(context),
    },
    {
      name: 'metrics',
      description: 'query the metrics of a host',
      commands: [
        {
          name: 'list',
          description: 'list metric names and types',
          options: [HOST, PORT],
          run: async (context) => (await import('./metrics.js')).list(context),
        },
        {
          name: 'query',
          description: 'values',
          options: [HOST, PORT, METRICS],
          run: async (context) => (await import('./metrics.js')).query(context),
        },
      ],
    },
  ],
};
