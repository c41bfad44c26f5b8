import { HostList } from './host_list.js';
import { planStorage, type StorageOffer, type StorageWishes } from './storage_plan.js';

/** ARP hardware types of the network classes that can be asked for. */
const NET_CLASSES = { ethernet: 1, infiniband: 32 } as const;
const NET_CLASS_LOOPBACK = 772;
const CONTROL_PORT_DEFAULT = 10001;
const FABRIC_PORT_FIRST = 31_416;
const FABRIC_PORT_STEP = 1000;
const TARGETS_MAX = 16;
/** The share of an engine's cores that DAOS gives to the targets of SSDs, after it has set two cores aside. */
const TARGET_CORE_SHARE = 0.8;
const RESERVED_CORES = 2;
/** An SSD serves no more. */
const SSD_TARGETS_MAX = 64;
const LOG_DIR = '/var/log/daos';

export type NetClass = keyof typeof NET_CLASSES;

/** What a host offers to engines. */
export interface HostOffer {
  readonly interfaces: readonly {
    readonly provider: string;
    readonly device: string;
    readonly numanode: number;
    /** Lower is better. */
    readonly priority: number;
    readonly netdevclass: number;
  }[];
  readonly numacount: number;
  readonly corespernuma: number;
  readonly memoryBytes: bigint;
  readonly devices?: StorageOffer | undefined;
}

export interface ServerConfigWishes extends StorageWishes {
  /** Servers that hold the management service: `host[:port]`, an odd number. */
  readonly replicas: readonly string[];
  /** Default: one for each NUMA node with an interface. */
  readonly engines?: number | undefined;
  readonly netClass?: NetClass | undefined;
  readonly provider?: string | undefined;
  /** First port of each engine. */
  readonly fabricPorts?: readonly number[] | undefined;
  /** The system is to run without certificates. */
  readonly insecure: boolean;
}

/**
 * The content of a `daos_server.yml` for hosts that offer this: interfaces of the NUMA nodes in turn, targets for the
 * cores, storage on the free devices or in directories. Throws when the wishes cannot be met.
 */
export function planServerConfig(offer: HostOffer, wishes: ServerConfigWishes): Record<string, unknown> {
  const chosen = chooseInterfaces(offer, wishes);
  const count = wishes.engines ?? chosen.length;
  if (count < 1) throw new Error('a server needs at least one engine');
  const ports = wishes.fabricPorts ?? Array.from({ length: count }, (_, index) => FABRIC_PORT_FIRST + index * FABRIC_PORT_STEP);
  if (ports.length < count) throw new Error(`${count} engines need one fabric port each, but ${ports.length} were specified`);
  const cores = Math.floor((offer.numacount * offer.corespernuma) / count);
  const interfaceOf = (index: number) => chosen[index % chosen.length];
  const nodes = Array.from({ length: count }, (_, index) => interfaceOf(index)?.numanode ?? 0);
  const storage = planStorage(nodes, offer.devices, offer.memoryBytes, wishes);
  const targets = targetCount(cores, storage[0]?.dataSsds ?? 0);
  const { replicas, port } = readReplicas(wishes.replicas);
  return {
    mgmt_svc_replicas: replicas,
    port,
    provider: chosen[0]?.provider,
    control_log_file: `${LOG_DIR}/daos_server.log`,
    ...(wishes.controlMetadataPath === undefined ? {} : { control_metadata: { path: wishes.controlMetadataPath } }),
    ...(wishes.insecure ? { transport_config: { allow_insecure: true } } : {}),
    engines: ports.slice(0, count).map((fabricPort, index) => ({
      targets,
      nr_xs_helpers: 0,
      fabric_iface: interfaceOf(index)?.device,
      fabric_iface_port: fabricPort,
      log_file: `${LOG_DIR}/daos_engine.${index}.log`,
      storage: storage[index]?.tiers,
    })),
  };
}

/** The best interface of each NUMA node, all with the provider of the best one. */
function chooseInterfaces({ interfaces }: HostOffer, { netClass, provider }: ServerConfigWishes): HostOffer['interfaces'] {
  const isWanted = (found: HostOffer['interfaces'][number]): boolean =>
    (provider === undefined || found.provider === provider) && (netClass === undefined || found.netdevclass === NET_CLASSES[netClass]);
  const fitting = interfaces.filter(isWanted).sort((a, b) => a.priority - b.priority);
  const [best] = fitting.filter(({ netdevclass }) => netdevclass !== NET_CLASS_LOOPBACK).concat(fitting);
  if (!best) {
    const known = interfaces.map((found) => `${found.device} (${found.provider})`).join(', ');
    throw new Error(`no suitable network interface: the hosts have ${known === '' ? 'none' : known}`);
  }
  const byNode = new Map<number, HostOffer['interfaces'][number]>();
  for (const found of fitting) {
    if (found.provider === best.provider && found.netdevclass === best.netdevclass && !byNode.has(found.numanode))
      byNode.set(found.numanode, found);
  }
  return [...byNode.values()].sort((a, b) => a.numanode - b.numanode);
}

/** With SSDs, each gets equally many targets if there are enough cores. */
function targetCount(cores: number, ssds: number): number {
  // One core is for what an engine does beside its targets, where there is more than one.
  const available = Math.max(1, cores - 1);
  if (ssds === 0) return Math.min(TARGETS_MAX, available);
  const perSsd = Math.floor(Math.min(SSD_TARGETS_MAX, TARGET_CORE_SHARE * (cores - RESERVED_CORES)) / ssds);
  return perSsd > 0 ? perSsd * ssds : Math.min(ssds, available);
}

/** All servers of a system use one control port, so the replicas have to name the same, or none. */
function readReplicas(given: readonly string[]): { replicas: string[]; port: number } {
  const names = HostList.parse(given.join(',')).names();
  if (names.length % 2 === 0) throw new Error(`the management service needs an odd number of replicas, not ${names.length}`);
  const ports = new Set(names.map((name) => Number(/:(\d+)$/.exec(name)?.[1] ?? CONTROL_PORT_DEFAULT)));
  const [port = CONTROL_PORT_DEFAULT] = ports;
  if (ports.size > 1) throw new Error(`the replicas specify different control ports: ${[...ports].join(', ')}`);
  return { replicas: names.map((name) => name.replace(/:\d+$/, '')), port };
}
