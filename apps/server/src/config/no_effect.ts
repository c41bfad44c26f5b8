import type { NoEffectKeys } from '@daos/control';

import { parsePciAddress } from '../host/pci_address.js';

const HUGE_PAGES = { reason: 'engines do not use huge pages' };
const SPDK = { reason: 'engines use the drivers of the kernel instead of SPDK' };

/** Variables that the client library takes from the system; it reads all others from its own environment only. */
const CLIENT_VARIABLE = /^(CRT_TIMEOUT|CRT_CREDIT_EP_CTX|D_QUOTA_(RPCS|BULKS)|D_TLS_\w+|D_CLIENT_METRICS_\w+|DAOS_JOBID(_ENV)?)=/;

/** Keys that stand in an engine's section, or at the top for all engines. */
const FABRIC: NoEffectKeys = {
  provider: { reason: 'ofi+tcp is used instead of ofi+sockets', when: (name) => String(name).startsWith('ofi+sockets') },
  disable_srx: { reason: 'no provider uses shared receive contexts' },
  fabric_auth_key: { reason: 'no provider uses it; transport_config.secure_fabric authenticates the connections of ofi+tcp' },
  secondary_provider_endpoints: { reason: 'there are no secondary providers' },
};

/** Keys of `daos_server.yml` that are accepted so that files written for DAOS load, and change nothing. */
export const SERVER_NO_EFFECT: NoEffectKeys = {
  ...FABRIC,
  ...Object.fromEntries(Object.entries(FABRIC).map(([key, declared]) => [`engines[].${key}`, declared])),
  'client_env_vars[]': {
    reason:
      'clients take only CRT_TIMEOUT, CRT_CREDIT_EP_CTX, D_QUOTA_*, D_TLS_*, D_CLIENT_METRICS_* and DAOS_JOBID* from the servers; ' +
      "set this variable in the clients' environment",
    when: (pair) => !CLIENT_VARIABLE.test(String(pair)),
  },
  helper_log_file: { reason: 'a server that runs as root uses no helper', when: () => process.getuid?.() === 0 },
  firmware_helper_log_file: { reason: 'there is no helper for firmware' },
  'control_metadata.allow_spdk_conf_override': SPDK,
  system_ram_reserved: { reason: 'a RAM disk is sized by scm_size, or is half of the memory if that is not set' },
  nr_hugepages: HUGE_PAGES,
  disable_hugepages: HUGE_PAGES,
  allow_thp: { reason: 'daos_server does not check for transparent huge pages' },
  kernel_config_path: { reason: 'daos_server does not read the kernel configuration' },
  allow_numa_imbalance: { reason: 'engines may always be spread unevenly over NUMA nodes' },
  hyperthreads: { reason: 'a pinned target always gets a whole core' },
  disable_vfio: SPDK,
  disable_vmd: SPDK,
  disable_hotplug: SPDK,
  enable_hotplug: SPDK,
  'bdev_exclude[]': { reason: 'it is not a PCI address, such as 0000:81:00.0', when: (text) => !parsePciAddress(String(text)) },
  'engines[].acceleration': SPDK,
  'engines[].spdk_rpc_server': SPDK,
  'engines[].spdk_iobuf': SPDK,
  'engines[].bdev_auto_faulty': {
    reason: 'it applies to the data tier, and this engine has none',
    when: (_, engine) => (engine['storage'] as readonly unknown[]).length < 2,
  },
  'engines[].storage[].scm_hugepages_disabled': HUGE_PAGES,
  'engines[].storage[].bdev_number': { reason: 'a tier uses exactly the devices in its bdev_list' },
  'engines[].storage[].bdev_busid_range': SPDK,
};
