import {
  COLLECT_LOG_OPTIONS,
  type CliGroup,
  type CliOption,
  type CliProgram,
  type CliVerb,
  type VerbContext,
  type VerbResult,
} from '@daos/control/cli';
import { DAOS_VERSION, currentBuild, versionLine } from '@daos/control';
import { unsignedOption } from '@daos/gurt';

import { CONFIG, withIgnoreConfig } from './config_options.js';
import { HOST_COMMANDS } from './host/groups.js';

const SYSLOG: CliOption = { flags: '--syslog', description: "also send the server's log to syslog" };

const start: CliVerb = {
  name: 'start',
  description: 'start daos_server and its engines',
  options: [
    CONFIG,
    { flags: '-p, --port <number>', description: 'control port', parse: unsignedOption(Error), typeName: 'uint16' },
    {
      flags: '-t, --targets <count>',
      description: 'number of targets per engine',
      parse: unsignedOption(Error),
      typeName: 'uint16',
    },
    { flags: '-s, --storage <dir>', description: 'scm_mount of the engine, on a server that has only one' },
    {
      flags: '-x, --xshelpernr <count>',
      description: 'number of helper threads per engine',
      parse: unsignedOption(Error),
      typeName: 'uint16',
    },
    {
      flags: '-f, --firstcore <core>',
      description: 'pin the engines to cores, beginning with this one',
      parse: unsignedOption(Error),
      typeName: 'uint16',
    },
    { flags: '-m, --modules <list>', description: 'modules that engines load' },
    { flags: '-g, --group <name>', description: 'system name' },
    { flags: '-d, --socket_dir <path>', description: 'directory for Unix sockets' },
    { flags: '-i, --insecure', description: 'run without certificates' },
    SYSLOG,
    { flags: '--host-name <name>', description: "this server's name; it is a replica only if mgmt_svc_replicas lists this name" },
    { flags: '--fault-path <path>', description: "this server's fault domain, instead of fault_path" },
    { flags: '--auto-format', description: 'format storage automatically' },
  ],
  run: async (context) => {
    const { runStart } = await import('./start.js');
    return runStart(context);
  },
};

const CERT_DIR: CliOption = { flags: '--dir <path>', description: 'the directory that `cert generate` created (default: /etc/daos/certs)' };

const cert: CliGroup = {
  name: 'cert',
  description: 'manage the certificates of a system',
  commands: [
    {
      name: 'generate',
      description: 'generate a certificate authority and certificates for servers, agents and administrators',
      options: [{ flags: '--dir <path>', description: 'output directory (default: /etc/daos/certs)' }],
      run: async (context) => (await import('./certificates.js')).runCertGenerate(context),
    },
    {
      name: 'renew',
      description: 'issue all certificates again under the same authority, valid for three years; nothing has to restart',
      options: [CERT_DIR],
      run: async (context) => (await import('./certificates.js')).runCertRenew(context),
    },
    {
      name: 'rotate',
      description: 'replace the authority and all keys in three steps; distribute the files after each',
      options: [CERT_DIR, { flags: '--step <step>', description: 'trust, then switch, then retire', required: true }],
      run: async (context) => (await import('./certificates.js')).runCertRotate(context),
    },
  ],
};

const YES: CliOption = { flags: '-f, --force', description: 'do not prompt for confirmation' };

const MS_VERBS: readonly CliVerb[] = [
  {
    name: 'backup',
    description: 'save the system database for `ms restore`; daos_server can be running',
    options: [CONFIG, { flags: '-p, --path <dir>', description: 'new directory for the backup', required: true }],
    run: async (context) => (await import('./ms_tool.js')).runMsBackup(context),
  },
  {
    name: 'status',
    description: 'show the status of the replica',
    options: [CONFIG],
    run: async (context) => (await import('./ms_tool.js')).runMsStatus(context),
  },
  {
    name: 'recover',
    description: 'make this replica the only one, after quorum is permanently lost',
    options: [CONFIG, YES, { flags: '--from-engines', description: 'all replicas are lost: create a database for `dmg check` to fill' }],
    run: async (context) => (await import('./ms_tool.js')).runMsRecover(context),
  },
  {
    name: 'restore',
    description: 'restore this replica from a snapshot and make it the only one',
    options: [CONFIG, YES, { flags: '-p, --path <dir>', description: 'backup, or a copy of control_raft', required: true }],
    run: async (context) => (await import('./ms_tool.js')).runMsRestore(context),
  },
];

const ms: CliGroup = {
  name: 'ms',
  description: "manage this host's management service replica; except for backup, daos_server must be stopped",
  commands: MS_VERBS.map((verb) => withIgnoreConfig(verb, 'the directory of the replica')),
};

const support: CliGroup = {
  name: 'support',
  description: 'support',
  commands: [
    withIgnoreConfig({
      name: 'collect-log',
      description: "collect this host's logs and configuration in a directory, even while daos_server is stopped",
      options: [CONFIG, ...COLLECT_LOG_OPTIONS],
      run: async (context) => (await import('./support_tool.js')).runCollectLog(context),
    }),
  ],
};

function showVersion(context: VerbContext): Promise<VerbResult> {
  const name = 'DAOS Control Server';
  context.io.print(`${versionLine(name)}\n`);
  return Promise.resolve({ json: { name, version: DAOS_VERSION, ...currentBuild() } });
}

/** The command line of `daos_server`. */
export const PROGRAM: CliProgram = {
  name: 'daos_server',
  description: 'control plane of one host of a DAOS system',
  bareErrors: true,
  isLocal: true,
  globals: [
    { flags: '-j, --json', description: 'JSON output' },
    { flags: '-J, --json-logging', description: 'log as JSON' },
    { flags: '-b, --debug', description: 'log debug messages' },
    { ...SYSLOG, noEffect: { reason: 'only daos_server start writes a log' } },
    { flags: '--allow-proxy', description: 'keep proxy environment variables' },
  ],
  commands: [
    withIgnoreConfig(start, 'the engines and their storage'),
    cert,
    ...HOST_COMMANDS,
    ms,
    support,
    { name: 'version', description: 'print the version', run: showVersion },
  ],
};
