import { seededRandom } from '@daos/gurt';

const MIB = 1024 * 1024;
/** The share of the seeds that has each. An hour of virtual time costs as much as 20 seeds. */
const THEMES = { ioErrors: 0.12, deadDisk: 0.08, fullPool: 0.12, minutes: 0.01, hours: 0.002 };
/** Quick to fill. */
const SMALL_DATA_BYTES = 4 * MIB;
/** Lower seeds have neither, which makes them several times cheaper. */
const REWRITES_FROM_SEED = 884_000;
const DEVICES_FROM_SEED = 880_000;
/** Lower seeds have no caching keyspaces. */
const GATEWAYS_FROM_SEED = 700_000;
/** Other seeds have no raw objects and no upgrades, and need no git history. Those of the first range have no devices or rewrites. */
const RAW_OBJECT_SEEDS = [
  { from: 800_000, until: DEVICES_FROM_SEED },
  { from: 900_000, until: Infinity },
];
const DEVICE_FAULTS = ['deadDevice', 'deviceErrors', 'deviceStall', 'missingDevice', 'staleDevice', 'evictedDevice'] as const;

const WORKLOADS = [
  'lists',
  'privateObjects',
  'files',
  'counter',
  'attributes',
  'overtaking',
  'plainLists',
  'pairs',
  'growth',
  'batches',
] as const;
/** Of the workloads, in a seed that does not run all. */
const WORKLOAD_SHARE = 0.42;
/** A wide file costs as much as several workloads, so it is for the seeds that have few. */
const WIDE_WORKLOADS_MAX = 3;

/** The environment that no seed varies. */
export const FIXED_ENV = {
  D_LOG_MASK: 'INFO',
  D_BUSY_POLL: '0',
  DAOS_SCHED_UNIT_RUNTIME_MAX: '0',
  DAOS_THREAD_MEMORY: '64',
  DAOS_COSTLY_ASSERTS: '1',
};

export type Theme = keyof typeof THEMES;
export type WorkloadName = (typeof WORKLOADS)[number];
export type DeviceFault = (typeof DEVICE_FAULTS)[number];

/** The data devices of each engine, and what happens to one of them. */
export interface DeviceSettings {
  readonly storageClass: 'file' | 'kdev';
  readonly count: number;
  /** The position in `bdev_list` of the one that breaks. */
  readonly slot: number;
  readonly fault: DeviceFault;
  /** What it coincides with: the seed's overlapping faults, or in a last round nothing, a restart, or an old image of its own rank. */
  readonly beside: 'all' | 'nothing' | 'otherRestart' | 'ownRestart' | 'oldImage';
  /** Whether the load ends before it. */
  readonly isQuiet: boolean;
  readonly remedy: 'return' | 'newDisk' | 'smallDiskFirst';
  /** Whether the repair begins while other faults last. */
  readonly isRepairedEarly: boolean;
  /** Whether the engine crashes during the first `dmg storage replace nvme`. */
  readonly isRepairInterrupted: boolean;
}

/** The servers begin on the previous release, and are upgraded one by one, each in a round of its own. */
export interface UpgradeSettings {
  /** How many are upgraded before the seed's other faults. The rest follow these. */
  readonly serversFirst: number;
  /** The clients that stay on the previous release. */
  readonly previousClients: readonly string[];
}

/** What a seed chooses before its run begins. */
export interface Settings {
  /** Of the pool at its creation. One more engine may join it later. */
  readonly ranks: number;
  readonly hasSpare: boolean;
  readonly targets: number;
  readonly serviceReplicas: number;
  readonly bytesPerTarget: readonly [metadata: number, data: number];
  /** Whether the pool also has a container without redundancy. */
  readonly isMixed: boolean;
  /** Whether a fault can strike before the pool has recovered from the one before. */
  readonly overlaps: boolean;
  readonly durability: 'write' | 'close';
  /** What the first fault of the servers is replaced with, or how long it lasts. */
  readonly theme: Theme | undefined;
  /** All in one seed of four, and otherwise about half: steady traffic can hide a fault, as it spreads pool maps and resolves transactions. */
  readonly workloads: readonly WorkloadName[];
  /** Whether the mounts, if there are any, compete for a file lock. */
  readonly locks: boolean;
  /** Whether caching keyspaces work beside the mounts, if there are any. */
  readonly hasGateways?: boolean;
  /** Whether the administrator stops the first rebuild that is seen during a recovery, and starts it again. */
  readonly stopsRebuilds: boolean;
  /** The servers whose disks are full during the last faults. */
  readonly fullDisks: 'one' | 'all' | undefined;
  /** Whether, after the other faults, as many engines hang as the pool service tolerates. */
  readonly hangs: boolean;
  /** Whether programs start during the faults. */
  readonly hasNewcomers: boolean;
  /** Whether a further container is rewritten, as by rollbacks. */
  readonly hasRewrites: boolean;
  /** Whether the file that grows has 32 groups, which share the targets. */
  readonly hasWideFile: boolean;
  /** Without it, each server has one disk for both tiers. */
  readonly devices?: DeviceSettings;
  /** The redundancy factor of a container of raw objects, if there is one. */
  readonly rawFailures?: 1 | 2;
  readonly upgrade?: UpgradeSettings;
  readonly env: Readonly<Record<string, string>>;
}

export function settingsOf(seed: number): Settings {
  const random = seededRandom(seed ^ 0x5e77);
  const pick = <T>(...choices: [T, ...T[]]): T => choices[random.below(choices.length)] as T;
  const { theme, timestamps, ...extras } = extrasOf(seed);
  const ranks = pick(3, 3, 4, 4, 5);
  const [election, heartbeat] = pick([7000, 3000], [2000, 500]);
  const env = {
    ...FIXED_ENV,
    ...{ RDB_ELECTION_TIMEOUT: election, RDB_REQUEST_TIMEOUT: heartbeat, RDB_LEASE_MAINTENANCE_GRACE: election },
    RDB_COMPACT_THRESHOLD: pick(2, 256),
    RDB_AE_MAX_ENTRIES: pick(1, 32),
    RDB_USE_LEASES: pick(1, 1, 0),
    SWIM_SUSPECT_TIMEOUT: pick(20_000, 5000),
    CRT_EVENT_DELAY: pick(10, 2),
    CRT_CREDIT_EP_CTX: pick(256, 256, 8),
    DAOS_REINT_BACKOFF: pick(0, 1),
    TIMESTAMPS: timestamps,
  };
  const dataBytes = (bytes: number): number => (theme === 'fullPool' ? SMALL_DATA_BYTES : bytes);
  const settings = withDevices(seed, {
    ...{ ranks, theme, ...extras, ...additionsOf(seed, ranks) },
    hasWideFile: extras.workloads.length <= WIDE_WORKLOADS_MAX,
    hasSpare: pick(false, false, true),
    targets: pick(1, 1, 2),
    serviceReplicas: ranks === 5 ? pick(3, 5) : 3,
    bytesPerTarget: [pick(16, 32) * MIB, dataBytes(pick(16, 32) * MIB)],
    isMixed: pick(false, false, true),
    overlaps: pick(false, true),
    durability: pick('write', 'close'),
    env: Object.fromEntries(Object.entries(env).map(([name, value]) => [name, String(value)])),
  });
  const all = withRawObjects(seed, settings);
  return { ...all, hasGateways: seed >= GATEWAYS_FROM_SEED && !all.upgrade?.previousClients.length };
}

function withRawObjects(seed: number, settings: Settings): Settings {
  const random = seededRandom(seed ^ 0x4a30);
  if (!RAW_OBJECT_SEEDS.some(({ from, until }) => from <= seed && seed < until) || random.below(4) === 0) return settings;
  const rawFailures = settings.ranks >= 4 && random.below(2) === 0 ? 2 : 1;
  if (random.below(3) > 0) return { ...settings, rawFailures };
  const serversFirst = random.below(serverNames(settings).length + 1);
  return { ...settings, rawFailures, upgrade: { serversFirst, previousClients: random.below(2) === 0 ? ['client1'] : [] } };
}

function withDevices(seed: number, settings: Settings): Settings {
  const random = seededRandom(seed ^ 0xde26);
  const pick = <T>(...choices: [T, ...T[]]): T => choices[random.below(choices.length)] as T;
  if (seed < DEVICES_FROM_SEED || random.below(2) === 0) return settings;
  const [count, targets] = pick<[number, number]>([2, 2], [2, 2], [2, 2], [2, 2], [2, 3], [3, 3]);
  const storageClass = pick('file', 'kdev');
  const fault = pick<DeviceFault>(...DEVICE_FAULTS);
  // As for any old image, all data needs redundancy.
  const ownRound = pick('nothing', 'otherRestart', 'otherRestart', 'otherRestart', 'ownRestart', settings.isMixed ? 'nothing' : 'oldImage');
  const beside = settings.overlaps && !settings.fullDisks && pick(true, true, false) ? 'all' : ownRound;
  const devices: DeviceSettings = {
    storageClass,
    count,
    slot: random.below(count),
    fault,
    beside,
    isQuiet: beside === 'otherRestart' && pick(true, false),
    remedy: pick('return', 'newDisk', storageClass === 'kdev' ? 'smallDiskFirst' : 'newDisk'),
    isRepairedEarly: beside !== 'oldImage' && pick(true, false, false),
    isRepairInterrupted: pick(true, false, false),
  };
  return { ...settings, targets, devices };
}

function extrasOf(seed: number): Pick<Settings, 'theme' | 'locks' | 'stopsRebuilds' | 'workloads'> & { readonly timestamps: number } {
  const random = seededRandom(seed ^ 0x7ec1);
  let point = random.next();
  return {
    theme: (Object.keys(THEMES) as Theme[]).find((theme) => (point -= THEMES[theme]) < 0),
    locks: random.below(4) === 0,
    stopsRebuilds: random.below(8) === 0,
    timestamps: random.below(3) === 0 ? 16 : 1024,
    workloads: random.below(4) === 0 ? WORKLOADS : WORKLOADS.filter(() => random.next() < WORKLOAD_SHARE),
  };
}

function additionsOf(seed: number, ranks: number): Pick<Settings, 'fullDisks' | 'hangs' | 'hasNewcomers' | 'hasRewrites'> {
  const random = seededRandom(seed ^ 0x70d0);
  const fullDisks = (['one', 'all'] as const)[random.below(12)];
  // only five ranks can tolerate two failures
  const hangs = random.below(ranks === 5 ? 5 : 40) === 0;
  const hasNewcomers = fullDisks !== undefined || hangs || random.below(2) === 0;
  return { fullDisks, hangs, hasNewcomers, hasRewrites: seed >= REWRITES_FROM_SEED && seed % 4 === 0 };
}

export function serverNames({ ranks, hasSpare }: Settings): string[] {
  return Array.from({ length: ranks + Number(hasSpare) }, (_, rank) => `server${rank}`);
}
