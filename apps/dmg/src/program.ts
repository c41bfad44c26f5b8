import { ALLOW_PROXY_OPTION, manpageVerb, type CliGroup, type CliOption, type CliProgram, type CliVerb } from '@daos/control/cli';

import { CHECK_GROUP } from './check/group.js';
import { CONFIG_GROUP } from './config/group.js';
import { POOL_GROUP } from './pool/group.js';
import { SERVER_GROUP } from './server/group.js';
import { STORAGE_GROUP } from './storage/group.js';
import { SUPPORT_GROUP } from './support/group.js';
import { SYSTEM_GROUP } from './system/group.js';
import { TELEMETRY_GROUP } from './telemetry/group.js';

const GLOBAL_OPTIONS: readonly CliOption[] = [
  ALLOW_PROXY_OPTION,
  { flags: '-i, --insecure', description: 'connect without TLS certificates' },
  { flags: '-d, --debug', description: 'log every request to stderr' },
  { flags: '--log-file <file>', description: 'log every request to a file' },
  { flags: '-j, --json', description: 'print JSON' },
  {
    flags: '-J, --json-logging',
    description: 'log requests in JSON',
    noEffect: {
      reason: 'nothing is logged without --debug or --log-file',
      when: ({ debug, logFile }) => debug === undefined && logFile === undefined,
    },
  },
  { flags: '-o, --config-path <file>', description: 'configuration file' },
  { flags: '-l, --host-list <hosts>', description: 'hosts, for commands that accept a host list', hidden: true, ofVerbs: true },
];

const SERVER_VERSION: CliVerb = {
  name: 'server-version',
  description: "show the servers' version",
  run: async (context) => (await import('./server_version.js')).showServerVersion(context),
};

const VERSION: CliVerb = {
  name: 'version',
  description: 'show the version of dmg',
  run: async (context) => (await import('./version.js')).showVersion(context),
};

const CONSOLE: CliVerb = {
  name: 'console',
  description: 'serve a read-only web console until interrupted',
  options: [
    { flags: '--listen <host:port>', description: 'address; any but loopback requires TLS (default: 127.0.0.1:9190)' },
    { flags: '--tls-cert <file>', description: 'certificate chain in PEM format, for HTTPS' },
    { flags: '--tls-key <file>', description: 'private key of the certificate' },
    { flags: '--token-file <file>', description: 'file with the access token (default: a random token, printed with the URL)' },
    { flags: '--allow-host <name>', description: 'additional host name by which browsers reach the console; repeatable', repeatable: true },
  ],
  run: async (context) => (await import('./console.js')).run(context),
};

const SET_OWNER: CliVerb = {
  name: 'set-owner',
  description: 'change the owner user or group of a container',
  options: [
    { flags: '-u, --user <user>', description: 'owner' },
    { flags: '-g, --group <group>', description: 'owner group' },
  ],
  args: [
    { name: '<pool label or UUID>', required: true },
    { name: '<container label or UUID>', required: true },
  ],
  run: async (context) => (await import('./container/set_owner.js')).run(context),
};

const NETWORK_SCAN: CliVerb = {
  name: 'scan',
  description: 'list the network interfaces available to engines',
  options: [
    { flags: '-l, --host-list <hosts>', description: 'hosts, such as node[1-3,7]:10001' },
    { flags: '-p, --provider <provider>', description: 'show only interfaces of this provider, or "all"' },
  ],
  run: async (context) => (await import('./network/scan.js')).run(context),
};

function group(name: string, description: string, commands: readonly (CliVerb | CliGroup)[], aliases: readonly string[] = []): CliGroup {
  return { name, description, commands, aliases };
}

export const PROGRAM: CliProgram = {
  name: 'dmg',
  description: 'Administers a DAOS system: storage, members, pools.',
  globals: GLOBAL_OPTIONS,
  commands: [
    CHECK_GROUP,
    CONFIG_GROUP,
    CONSOLE,
    group('container', 'containers', [SET_OWNER], ['cont']),
    manpageVerb(8, () => PROGRAM),
    group('network', 'fabric', [NETWORK_SCAN], ['net']),
    POOL_GROUP,
    SERVER_GROUP,
    SERVER_VERSION,
    STORAGE_GROUP,
    SUPPORT_GROUP,
    SYSTEM_GROUP,
    TELEMETRY_GROUP,
    VERSION,
  ],
};
