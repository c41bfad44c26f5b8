import { unsigned } from '@daos/control/arguments';
import {
  ALLOW_PROXY_OPTION,
  COLLECT_LOG_COMMON_OPTIONS,
  DUMP_TOPOLOGY_VERB,
  OUTPUT_OPTION,
  type CliGroup,
  type CliOption,
  type CliProgram,
  type CliVerb,
} from '@daos/control/cli';

const GLOBALS: readonly CliOption[] = [
  ALLOW_PROXY_OPTION,
  { flags: '-d, --debug', description: 'enable debug logging' },
  { flags: '-j, --json', description: 'print JSON' },
  { flags: '-J, --json-logging', description: 'log in JSON' },
  { flags: '-o, --config-path <file>', description: 'configuration file' },
  { flags: '-i, --insecure', description: 'run without TLS certificates' },
  { flags: '-s, --runtime_dir <dir>', description: 'directory of the agent socket' },
  { flags: '-l, --logfile <file>', description: 'log file' },
];

const VERBS: readonly (CliVerb | CliGroup)[] = [
  {
    name: 'start',
    description: 'serve the clients of this host (the default)',
    run: async (context) => (await import('./verbs/start.js')).start(context),
  },
  {
    name: 'version',
    description: 'show the version of the agent',
    run: async (context) => (await import('./verbs/version.js')).showVersion(context),
  },
  {
    name: 'server-version',
    description: 'show the version of the servers',
    run: async (context) => (await import('./verbs/attach_info.js')).showServerVersion(context),
  },
  {
    name: 'dump-attachinfo',
    description: 'show ranks and their addresses',
    options: [
      OUTPUT_OPTION,
      {
        flags: '-n, --provider_idx <index>',
        description: 'index of the fabric provider (default: 0, the primary one)',
        parse: unsigned,
        typeName: 'uint',
      },
    ],
    run: async (context) => (await import('./verbs/attach_info.js')).dumpAttachInfo(context),
  },
  DUMP_TOPOLOGY_VERB,
  {
    name: 'net-scan',
    description: 'show network interfaces that clients can use',
    options: [{ flags: '-p, --provider <name>', description: 'only this provider' }],
    run: async (context) => (await import('./verbs/net_scan.js')).netScan(context),
  },
  {
    name: 'support',
    description: 'support',
    commands: [
      {
        name: 'collect-log',
        description: "collect this host's agent and client logs and the agent's configuration in a directory",
        options: [...COLLECT_LOG_COMMON_OPTIONS, { flags: '-T, --transfer-args <arguments>', description: 'not supported by the agent' }],
        run: async (context) => (await import('./verbs/collect_log.js')).collectLog(context),
      },
    ],
  },
];

export const PROGRAM: CliProgram = {
  name: 'daos_agent',
  description: 'Provides the DAOS clients on this host with credentials and engine addresses.',
  globals: GLOBALS,
  commands: VERBS,
};

/** A command line without a verb means `start`. */
export function withDefaultVerb(argv: readonly string[]): string[] {
  const takesValue = new Set(
    GLOBALS.filter(({ flags }) => flags.includes('<')).flatMap(({ flags }) => flags.replace(/<.*$/, '').split(/[,\s]+/)),
  );
  for (let i = 0; i < argv.length; i++) {
    const word = argv[i] ?? '';
    if (!word.startsWith('-') || word === '-h' || word === '--help') return [...argv];
    if (takesValue.has(word)) i++;
  }
  return [...argv, 'start'];
}
