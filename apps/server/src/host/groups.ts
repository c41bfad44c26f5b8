import { DaosError } from '@daos/common';
import { unsigned } from '@daos/control/arguments';
import { CONFIG_GENERATE_OPTIONS, DUMP_TOPOLOGY_VERB, type CliGroup, type CliOption, type CliVerb } from '@daos/control/cli';

import { CONFIG, withIgnoreConfig } from '../config_options.js';

const HELPER_LOG = ignored('-l, --helper-log-file <file>', 'there is no privileged helper process');
const SKIP_PREP = ignored('--skip-prep', 'devices are never prepared');
const USE_FILE_SYSTEM = 'create a file system on the device, mount it, and name a directory on it in daos_server.yml';

function ignored(flags: string, reason: string): CliOption {
  return { flags, description: 'accepted for compatibility with DAOS', noEffect: { reason } };
}

/** `prepare` and `reset`, with which DAOS takes devices from the kernel and gives them back. */
function deviceSetupVerbs(group: string, reason: string): CliVerb[] {
  return ['prepare', 'reset'].map((name) => ({
    name,
    description: `not supported: ${reason}`,
    acceptsAnything: true,
    run: () => Promise.reject(new DaosError('NOSYS', `${group} ${name}: ${reason}; ${USE_FILE_SYSTEM}`)),
  }));
}

const CONFIG_GENERATE: CliVerb = {
  name: 'generate',
  aliases: ['gen'],
  description: 'generate a daos_server.yml for this host',
  options: [
    ...CONFIG_GENERATE_OPTIONS,
    { flags: '-i, --insecure', description: 'generate a configuration without certificates' },
    HELPER_LOG,
    SKIP_PREP,
  ],
  run: async (context) => (await import('./scans.js')).runConfigGenerate(context),
};

const NETWORK_SCAN = withIgnoreConfig({
  name: 'scan',
  description: 'list the network interfaces available to engines',
  options: [CONFIG, { flags: '-p, --provider <provider>', description: 'show only interfaces of this provider, or "all"' }],
  run: async (context) => (await import('./scans.js')).runNetworkScan(context),
});

const NVME_SCAN = withIgnoreConfig({
  name: 'scan',
  description: 'list the NVMe controllers that the kernel drives',
  options: [CONFIG, HELPER_LOG, SKIP_PREP, ignored('--disable-vmd', "the scan lists the kernel's devices, also those behind VMD")],
  run: async (context) => (await import('./scans.js')).runNvmeScan(context),
});

const SCM_SCAN = withIgnoreConfig({
  name: 'scan',
  description: 'list the persistent memory namespaces',
  options: [CONFIG, HELPER_LOG, { flags: '--socket <socket>', description: 'only this NUMA node', parse: unsigned, typeName: 'uint' }],
  run: async (context) => (await import('./scans.js')).runScmScan(context),
});

/** The commands that inspect this host. They need neither a configuration nor a running server. */
export const HOST_COMMANDS: readonly (CliVerb | CliGroup)[] = [
  { name: 'config', aliases: ['cfg'], description: 'server configuration', commands: [CONFIG_GENERATE] },
  DUMP_TOPOLOGY_VERB,
  { name: 'network', aliases: ['net'], description: "this host's network interfaces", commands: [NETWORK_SCAN] },
  {
    name: 'nvme',
    description: "this host's NVMe SSDs",
    commands: [...deviceSetupVerbs('nvme', 'engines store data in files and do not bind SSDs to SPDK'), NVME_SCAN],
  },
  {
    name: 'scm',
    description: "this host's persistent memory",
    commands: [...deviceSetupVerbs('scm', 'engines store their indexes in files and do not configure persistent memory'), SCM_SCAN],
  },
];
