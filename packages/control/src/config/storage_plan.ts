/** Sizes to begin with, in GiB; the file says that they are to be adapted. */
const SCM_GIB = 4;
const DATA_GIB = 16;
const STORAGE_DIR = '/var/lib/daos';

/** The devices of a host that nothing uses. */
export interface StorageOffer {
  readonly ssds: readonly { readonly pciAddr: string; readonly socketId: number }[];
  /** Of persistent memory. */
  readonly namespaces: readonly { readonly blockdev: string; readonly numaNode: number }[];
}

export interface StorageWishes {
  /** No data tier. */
  readonly scmOnly: boolean;
  /** The first tier is a RAM disk that is mounted at format. Default: persistent memory, or else a directory. */
  readonly tmpfs: boolean;
  /** Keeps the metadata on SSDs. It needs `tmpfs`. */
  readonly controlMetadataPath?: string | undefined;
}

export interface EngineStoragePlan {
  readonly tiers: readonly object[];
  /** How many SSDs hold its data. */
  readonly dataSsds: number;
}

/** The tiers of engines on these NUMA nodes. A tier is in directories unless each engine gets a device for it. Throws when the wishes cannot be met. */
export function planStorage(
  nodes: readonly number[],
  offer: StorageOffer | undefined,
  memoryBytes: bigint,
  wishes: StorageWishes,
): EngineStoragePlan[] {
  const ssds = deal(nodes, offer?.ssds ?? [], ({ socketId }) => socketId);
  const namespaces = deal(nodes, offer?.namespaces ?? [], ({ numaNode }) => numaNode);
  const hasRoles = wishes.controlMetadataPath !== undefined;
  if (hasRoles) checkMetadataOnSsd(wishes, offer?.ssds.length ?? 0, nodes.length);
  return nodes.map((_, index) => {
    const addresses = wishes.scmOnly ? [] : (ssds[index] ?? []).map(({ pciAddr }) => pciAddr);
    const mount = `/mnt/daos${index}`;
    if (hasRoles) return metadataOnSsd(mount, addresses);
    const [namespace] = namespaces[index] ?? [];
    const durable = namespace
      ? { class: 'dcpm', scm_mount: mount, scm_list: [`/dev/${namespace.blockdev}`] }
      : { class: 'file', scm_mount: `${STORAGE_DIR}/engine${index}/scm`, scm_size: SCM_GIB };
    const first = wishes.tmpfs ? { class: 'ram', scm_mount: mount, scm_size: ramDiskGib(memoryBytes, nodes.length) } : durable;
    const data =
      addresses.length > 0
        ? { class: 'nvme', bdev_list: addresses }
        : { class: 'file', bdev_list: [`${STORAGE_DIR}/engine${index}/data`], bdev_size: DATA_GIB };
    return { tiers: wishes.scmOnly ? [first] : [first, data], dataSsds: addresses.length };
  });
}

/** Equally many devices for each engine: those of its own NUMA node, or any if an engine would then get none. */
function deal<Device>(nodes: readonly number[], devices: readonly Device[], nodeOf: (device: Device) => number): Device[][] {
  const part = (all: readonly Device[], index: number, parts: number): Device[] => {
    const size = Math.floor(all.length / parts);
    return all.slice(index * size, (index + 1) * size);
  };
  const local = nodes.map((node, index) => {
    const neighbors = nodes.flatMap((other, i) => (other === node ? i : []));
    return part(
      devices.filter((device) => nodeOf(device) === node),
      neighbors.indexOf(index),
      neighbors.length,
    );
  });
  const least = Math.min(...local.map(({ length }) => length));
  return least > 0 ? local.map((own) => own.slice(0, least)) : nodes.map((_, index) => part(devices, index, nodes.length));
}

function checkMetadataOnSsd({ tmpfs, scmOnly, controlMetadataPath: path }: StorageWishes, ssds: number, engines: number): void {
  const refuse = (why: string): never => {
    throw new Error(`metadata on SSDs (--control-metadata-path) ${why}`);
  };
  if (!path?.startsWith('/')) refuse(`needs an absolute path, not "${path}"`);
  if (!tmpfs) refuse('needs --use-tmpfs-scm');
  if (scmOnly) refuse('cannot be used with --scm-only');
  if (ssds < engines) refuse(`needs a free NVMe SSD for each engine: the hosts have ${ssds} for ${engines}`);
}

/** The roles are those that DAOS assigns, but for its second `wal` SSD on large hosts: the metadata tier would not use it. */
function metadataOnSsd(mount: string, addresses: readonly string[]): EngineStoragePlan {
  const ram = { class: 'ram', scm_mount: mount };
  const tier = (list: readonly string[], ...roles: string[]): object => ({ class: 'nvme', bdev_list: list, bdev_roles: roles });
  if (addresses.length === 1) return { tiers: [ram, tier(addresses, 'wal', 'meta', 'data')], dataSsds: 1 };
  const others = addresses.slice(1);
  return { tiers: [ram, tier(addresses.slice(0, 1), 'wal'), tier(others, 'meta', 'data')], dataSsds: others.length };
}

/** Half of the memory for all engines together. */
function ramDiskGib(memoryBytes: bigint, count: number): number {
  const gib = Number(memoryBytes / BigInt(2 * count) / 1024n ** 3n);
  if (gib < SCM_GIB) throw new Error(`not enough memory for ${count} RAM disks of at least ${SCM_GIB} GiB: omit --use-tmpfs-scm`);
  return gib;
}
