import { unsigned } from '@daos/control/arguments';
import { CONFIG_GENERATE_OPTIONS, DUMP_TOPOLOGY_VERB, type CliGroup, type CliOption, type CliVerb } from '@daos/control/cli';

import { CONFIG, withIgnoreConfig } from '../config_options.js';

const HELPER_LOG = ignored('-l, --helper-log-file <file>', 'daos_server_helper writes to helper_log_file of the configuration');
const SKIP_PREP = ignored('--skip-prep', 'a scan never changes the driver of a device');
const SOCKET: CliOption = { flags: '--socket <socket>', description: 'only this NUMA node', parse: unsigned, typeName: 'uint' };
const NO_SPDK = 'engines use the driver of the kernel, without huge pages';

function ignored(flags: string, reason: string): CliOption {
  return { flags, description: 'accepted for compatibility with DAOS', noEffect: { reason } };
}

const NVME_SELECTION = {
  args: [{ name: '[pci-allow-list]', repeatable: true }],
  options: [
    CONFIG,
    HELPER_LOG,
    { flags: '--pci-block-list <addresses>', description: 'leave these SSDs alone; separated by commas' },
    ignored('--disable-vfio', NO_SPDK),
  ],
};

const NVME_PREPARE = withIgnoreConfig({
  name: 'prepare',
  description: 'bind SSDs to the driver of the kernel: the named ones, else those of the configuration, else all',
  args: NVME_SELECTION.args,
  options: [
    ...NVME_SELECTION.options,
    { flags: '-u, --target-user <name>', description: 'also give the named or configured data SSDs to this user, until the next boot' },
    ignored('-p, --hugepages <count>', NO_SPDK),
  ],
  run: async (context) => (await import('./nvme_setup.js')).runNvmePrepare(context),
});

const NVME_RESET = withIgnoreConfig({
  name: 'reset',
  description: 'return SSDs to the driver of the kernel, and unused ones to root; it erases nothing',
  args: NVME_SELECTION.args,
  options: [...NVME_SELECTION.options, ignored('-u, --target-user <name>', 'the SSDs go to root')],
  run: async (context) => (await import('./nvme_setup.js')).runNvmeReset(context),
});

const SCM_PREPARE = withIgnoreConfig({
  name: 'prepare',
  description: 'create namespaces in the regions of persistent memory that have none',
  options: [
    CONFIG,
    HELPER_LOG,
    SOCKET,
    {
      flags: '-S, --scm-ns-per-socket <count>',
      description: 'namespaces per region, 1 to 8 (default: 1)',
      parse: unsigned,
      typeName: 'uint',
    },
    { flags: '-f, --force', description: 'do not prompt for confirmation' },
  ],
  run: async (context) => (await import('./scm_setup.js')).runScmPrepare(context),
});

const SCM_RESET = withIgnoreConfig({
  name: 'reset',
  description: 'destroy the namespaces of persistent memory, with the metadata on them',
  options: [CONFIG, HELPER_LOG, SOCKET, { flags: '-f, --force', description: 'do not prompt for confirmation' }],
  run: async (context) => (await import('./scm_setup.js')).runScmReset(context),
});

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
  description: 'list the NVMe SSDs',
  options: [CONFIG, HELPER_LOG, SKIP_PREP, ignored('--disable-vmd', "the scan lists the kernel's devices, also those behind VMD")],
  run: async (context) => (await import('./scans.js')).runNvmeScan(context),
});

const SCM_SCAN = withIgnoreConfig({
  name: 'scan',
  description: 'list the persistent memory namespaces',
  options: [CONFIG, HELPER_LOG, SOCKET],
  run: async (context) => (await import('./scans.js')).runScmScan(context),
});

/** The commands that inspect and prepare this host. They need neither a configuration nor a running server. */
export const HOST_COMMANDS: readonly (CliVerb | CliGroup)[] = [
  { name: 'config', aliases: ['cfg'], description: 'server configuration', commands: [CONFIG_GENERATE] },
  DUMP_TOPOLOGY_VERB,
  { name: 'network', aliases: ['net'], description: "this host's network interfaces", commands: [NETWORK_SCAN] },
  {
    name: 'nvme',
    description: "this host's NVMe SSDs",
    commands: [NVME_PREPARE, NVME_RESET, NVME_SCAN],
  },
  {
    name: 'scm',
    description: "this host's persistent memory",
    commands: [SCM_PREPARE, SCM_RESET, SCM_SCAN],
  },
];
