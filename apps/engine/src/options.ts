import { networkInterfaces } from 'node:os';

import { DaosError, ENGINE_TARGETS_MAX, versionLine } from '@daos/common';
import { PROVIDERS, SOCKET_PROVIDER, providerNamed } from '@daos/common/internal';
import type { EngineOptions } from '@daos/engine';
import { unsignedOption } from '@daos/gurt';
import { Command, InvalidArgumentError } from 'commander';

import { bdevConfig } from './bdev_config.js';
import { checkModeSpecifiers, moduleSpecifiers, MODULES_DEFAULT } from './module_names.js';

const GROUP_LENGTH_MAX = 15;
const TIERS_MAX = 4;

interface Flags {
  readonly targets?: number;
  readonly cores?: number;
  readonly xshelpernr?: number;
  readonly cpus?: number[];
  readonly targetCpus?: number[][];
  readonly group: string;
  readonly storage: string;
  readonly socket_dir: string;
  readonly nvme?: string;
  readonly instance_idx: number;
  readonly storage_tiers: number;
  readonly modules: string;
  readonly check?: boolean;
}

function groupName(text: string): string {
  if (text === '' || text.length > GROUP_LENGTH_MAX) {
    throw new InvalidArgumentError(`a system name must be 1 to ${GROUP_LENGTH_MAX} characters.`);
  }
  return text;
}

function cpuList(text: string): number[] {
  if (!/^\d{1,4}(,\d{1,4})*$/.test(text)) throw new InvalidArgumentError('expected numbers of CPUs, separated by commas.');
  return text.split(',').map(Number);
}

/** The options of DAOS's engine. Those marked "no effect" are accepted because daos_server passes them. */
function program(): Command {
  const any = unsignedOption(InvalidArgumentError, 0, 0xffff_ffff);
  return new Command('daos_engine')
    .description('data plane of one rank of a DAOS system; started by daos_server')
    .version(versionLine('daos_engine'), '--version', 'show the version')
    .option(
      '-t, --targets <n>',
      'number of targets, one thread each (default: 1)',
      unsignedOption(InvalidArgumentError, 1, ENGINE_TARGETS_MAX),
    )
    .option('-c, --cores <n>', 'deprecated, same as --targets', unsignedOption(InvalidArgumentError, 1, ENGINE_TARGETS_MAX))
    .option('-x, --xshelpernr <n>', 'number of helper threads, at most two per target (default: 0)', any)
    .option('-f, --firstcore <n>', 'first core to use (no effect: daos_server turns it into --cpus)', any)
    .option('--cpus <list>', 'pin all threads to these CPUs, such as 0,1,2', cpuList)
    .option('--target-cpus <lists>', 'pin each target to its CPUs, such as 1,9:2,10', (text) => text.split(':').map(cpuList))
    .option('-g, --group <name>', 'system name', groupName, 'daos_server')
    .option('-s, --storage <path>', 'directory of the SCM tier', '/mnt/daos')
    .option('-d, --socket_dir <dir>', 'directory of the sockets shared with daos_server', '/var/run/daos_server')
    .option('-n, --nvme <config>', 'block-device configuration file')
    .option('-I, --instance_idx <n>', 'index of this engine on its host', any, 0)
    .option('-p, --pinned_numa_node <n>', 'NUMA node to bind to (no effect: daos_server turns it into --cpus)', any)
    .option('-b, --bypass_health_chk', 'do not check device health (no effect)')
    .option('-r, --mem_size <MiB>', 'huge page memory (no effect)', any)
    .option('-H, --hugepage_size <MiB>', 'huge page size (no effect)', any)
    .option('-T, --storage_tiers <n>', 'number of storage tiers', unsignedOption(InvalidArgumentError, 1, TIERS_MAX), 2)
    .option('-m, --modules <list>', 'modules to load', MODULES_DEFAULT)
    .option('-C, --check', 'start in check mode: load the checker instead of --modules, and serve no pools')
    .helpOption('-h, --help', 'show this help')
    .addHelpText('after', ENVIRONMENT_HELP);
}

const ENVIRONMENT_HELP = `
Environment:
  D_PORT         port of tag 0; tag t listens on D_PORT + t (default 31416, 0 picks free ones)
  D_ADDRESS      address to listen on; default: the first address of D_INTERFACE, or 127.0.0.1
  D_INTERFACE    network interface
  D_PROVIDER     ofi+tcp (sockets, the default), or through libfabric ofi+verbs or libfabric+tcp
  DAOS_VOS_AGG_GAP            age in seconds below which history is not aggregated (20 to 180, default 20)
  DAOS_CSUM_SCRUB_DISABLED    1: stored data is not scrubbed, regardless of pool properties
  DAOS_SCHED_PRIO_DISABLED    1: requests and background work run in arrival order, without prioritization
  DAOS_SCHED_RELAX_INTVL      pause in ms of a target whose clients are waiting for space (1 to 100, default 1)
  DAOS_SCHED_UNIT_RUNTIME_MAX ms that a task may block a thread before a warning (default 32, 0: never)
  DAOS_SCHED_WATCHDOG_ALL     1: also warn about target threads
  DAOS_SCHED_INACTIVE_MAX     ms without progress after which a thread is considered stuck (default 300000, 0: never)
  DAOS_SCHED_MONITOR_KILL     0: a stuck thread is only reported, the engine is not killed
  D_TLS_CA_CERT, D_TLS_CERT, D_TLS_KEY   TLS files for mutual authentication of engines and clients;
                 without them, connections are neither encrypted nor authenticated
  CRT_TIMEOUT    RPC timeout in seconds (default 60)
  D_FI_CONFIG    fault injection configuration file, see @daos/gurt
  D_LOG_MASK, D_LOG_FILE, DD_MASK, DD_SUBSYS, DD_STDERR, D_LOG_*   logging, as in DAOS, see @daos/gurt`;

/**
 * Reads the command line and the environment. Prints usage and exits for `-h` or a bad option; throws DER_INVAL or
 * DER_NOSYS for values that make no engine.
 */
export function engineOptions(argv: readonly string[], env: NodeJS.ProcessEnv): EngineOptions {
  const flags = program()
    .parse([...argv], { from: 'user' })
    .opts<Flags>();
  const provider = providerNamed(env['D_PROVIDER'] || SOCKET_PROVIDER);
  if (provider === undefined) throw new DaosError('NOTSUPPORTED', `D_PROVIDER=${env['D_PROVIDER']}: use one of ${PROVIDERS.join(', ')}`);
  const bdev = flags.nvme === undefined ? undefined : bdevConfig(flags.nvme);
  return {
    modules: flags.check ? checkModeSpecifiers() : moduleSpecifiers(flags.modules),
    systemName: flags.group,
    targetCount: flags.targets ?? flags.cores ?? 1,
    ...(flags.xshelpernr !== undefined && { helperCount: flags.xshelpernr }),
    ...(flags.cpus && { cpus: flags.cpus }),
    ...(flags.targetCpus && { targetCpus: flags.targetCpus }),
    provider,
    host: listenHost(env),
    port: portOf(env['D_PORT']),
    storageDir: flags.storage,
    socketDir: flags.socket_dir,
    instanceIndex: flags.instance_idx,
    ...bdev,
  };
}

function portOf(text: string | undefined): number {
  const port = Number(text || 31_416);
  if (!Number.isInteger(port) || port < 0 || port > 65_535 - ENGINE_TARGETS_MAX) {
    throw new DaosError('INVAL', `D_PORT=${text} is not a port`);
  }
  return port;
}

function listenHost(env: NodeJS.ProcessEnv): string {
  if (env['D_ADDRESS']) return env['D_ADDRESS'];
  const name = env['D_INTERFACE'];
  if (!name) return '127.0.0.1';
  const addresses = networkInterfaces()[name];
  const address = addresses?.find((a) => a.family === 'IPv4') ?? addresses?.[0];
  if (!address) throw new DaosError('INVAL', `D_INTERFACE=${name}: no such network interface, or it has no address`);
  return address.address;
}
