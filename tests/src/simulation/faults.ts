import { seededRandom } from '@daos/gurt';
import { generateFaults, type Fault } from '@daos/simulation';

import { serverNames, settingsOf, type Settings } from './settings.js';

export const CLIENTS = ['client0', 'client1'];
/** A client that can crash, so it relies on no state of its own. */
export const VISITOR = 'visitor';
/** The faults wait for this moment: once if they overlap, else one for each time that the pool is healthy. */
export const HEALTHY = 'healthy';
/** Peers witness a rank's progress once a second. */
export const IMAGE_AGE_MS_MIN = 3000;
/** An I/O that takes this long makes its device faulty. */
const FAULTY_MS = 120_000;
const OVERLAP_MS = 25_000;
/** The failure model allows clocks to differ by a second. */
const SKEW_MS_MAX = 900;

const WEIGHTS = {
  crash: 3,
  outage: 0.5,
  stall: 2,
  partition: 3,
  cut: 2,
  mute: 1,
  loss: 0.5,
  slow: 0.5,
  diskStall: 1,
  clockJump: 1,
  custom: 9,
};
/** Faults that heartbeats survive. A pool has to work around one that lasts. */
const GRAY = ['brokenLink', 'blockedPort', 'diskStall', 'deadDisk'];
export const GRAY_MS = 50_000;
const CUSTOMS = ['kill', 'stop', 'brokenLink', 'blockedPort', 'isolation', 'exclude', 'drain', 'extend'];
/** The themes that stretch a fault, to between this and twice as long. */
const LONG_MS = { minutes: 450_000, hours: 3_600_000 };
/** Longer than a call's default timeout. */
const HANG_MS = 65_000;
const RESTART_MS_MAX = 3000;
/** A server that is away for half a minute is rebuilt elsewhere. */
const INSTALL_MS_MAX = 60_000;
/** The faults with which a server has to keep serving reads. */
const HARMLESS = ['slow', 'clockJump', 'extend', 'idle', 'fullPool', 'fullDisk', 'poolUpgrade'];

/** The faults of a seed. `secondsMax` bounds how long each lasts; by default a few seeds get faults of minutes. */
export function faultsOf(seed: number, secondsMax?: number): Fault[] {
  const settings = settingsOf(seed);
  const random = seededRandom(seed ^ 0xfa17);
  const count = settings.overlaps ? 2 + random.below(5) : 2;
  const plan = {
    processes: serverNames(settings),
    weights: WEIGHTS,
    // An old image destroys a copy, which a container survives only while its other copies are complete.
    customs: settings.overlaps || settings.isMixed ? CUSTOMS : [...CUSTOMS, 'oldImage', 'oldImage'],
    fromMs: 500,
    untilMs: settings.overlaps ? OVERLAP_MS : 2000,
    count,
    jumpMsMax: Math.floor(SKEW_MS_MAX / count),
    forMsMax: 1000 * (secondsMax ?? (random.below(12) === 0 ? 200 : 35)),
  };
  const ofClients = { ...plan, processes: [...CLIENTS, VISITOR], weights: { stall: 1, mute: 1 }, count: random.below(2), forMsMax: 15_000 };
  const ofVisitor = { ...ofClients, processes: [VISITOR], weights: { crash: 1 } };
  const ofClocks = { ...ofClients, weights: { clockJump: 1 }, count: seed % 2, jumpMsMax: SKEW_MS_MAX / 2, untilMs: plan.fromMs };
  const lasting = (fault: Fault): Fault =>
    secondsMax === undefined && isGray(fault, settings) ? ({ ...fault, args: { ...fault.args, forMs: GRAY_MS } } as Fault) : fault;
  const themed = (fault: Fault): Fault => {
    const { theme } = settings;
    const [process = '', share] = [plan.processes[random.below(settings.ranks)], random.next()];
    if (theme === undefined) return lasting(fault);
    if (theme !== 'minutes' && theme !== 'hours')
      return lasting({ at: fault.at, kind: 'custom', args: { name: theme, process, forMs: Math.ceil(share * plan.forMsMax) } });
    const forMs = secondsMax === undefined ? Math.ceil(LONG_MS[theme] * (1 + share)) : plan.forMsMax;
    return { ...fault, args: { ...fault.args, forMs } } as Fault;
  };
  const after = (times: number): Pick<Fault, 'after'> => ({ after: { moment: HEALTHY, count: times } });
  const ofServers = generateFaults(seed, plan).map((fault, i) => (i === 0 ? themed(fault) : lasting(fault)));
  const rounds = settings.overlaps ? 1 : count;
  const faults = [
    ...ofServers.map((fault, i) => ({ ...fault, ...after(settings.overlaps ? 1 : i + 1) })),
    ...[...generateFaults(seed + 1, ofClients), ...generateFaults(seed + 2, ofVisitor), ...generateFaults(seed + 3, ofClocks)].map(
      (fault) => ({ ...fault, ...after(1) }),
    ),
    ...fullDisksOf(seed, settings, ofServers.slice(rounds - 1)).map((fault) => ({ ...fault, ...after(rounds) })),
    ...hangsOf(seed, settings, secondsMax === undefined ? HANG_MS : plan.forMsMax).map((fault) => ({ ...fault, ...after(rounds + 1) })),
    ...deviceFaultsOf(seed, settings, secondsMax === undefined ? GRAY_MS : plan.forMsMax).map((fault) => ({
      ...fault,
      ...after(settings.devices?.beside === 'all' ? 1 : rounds + 1 + Number(settings.hangs)),
    })),
  ];
  return withUpgrades(seed, settings, faults);
}

/** Adds the rounds of a rolling upgrade before and after those of the `others`. */
export function withUpgrades(seed: number, settings: Settings, others: readonly Fault[]): Fault[] {
  if (!settings.upgrade) return [...others];
  const { serversFirst } = settings.upgrade;
  const random = seededRandom(seed ^ 0x09ad);
  const [servers, left] = [serverNames(settings), serverNames(settings)];
  const rounds = Math.max(0, ...others.map(({ after }) => after?.count ?? 0));
  const inRound = (fault: Fault, count: number): Fault => ({ ...fault, after: { moment: HEALTHY, count } });
  const step = (name: string, process = '', forMs = 1): Fault => ({ at: 500, kind: 'custom', args: { name, process, forMs } });
  const upgrades = servers.map((_, i) => {
    const [process] = left.splice(random.below(left.length), 1);
    return inRound(step('upgrade', process, Math.ceil(INSTALL_MS_MAX * random.next() ** 3)), i + 1 + (i < serversFirst ? 0 : rounds));
  });
  return [
    ...others.map((fault) => inRound(fault, (fault.after?.count ?? 0) + serversFirst)),
    ...upgrades,
    inRound(step('poolUpgrade', servers[0]), rounds + servers.length + 1),
  ];
}

/** The fault of a data device, and the one that it coincides with in a round of its own. */
function deviceFaultsOf(seed: number, settings: Settings, forMsMax: number): Fault[] {
  if (!settings.devices) return [];
  const {
    ranks,
    devices: { fault, beside },
  } = settings;
  const random = seededRandom(seed ^ 0xdef7);
  const rank = random.below(ranks);
  const other = beside === 'otherRestart' ? (rank + 1 + random.below(ranks - 1)) % ranks : rank;
  const [process = '', companion = ''] = [rank, other].map((one) => serverNames(settings)[one]);
  // Only a long stall makes a device faulty.
  const forMs = Math.ceil(forMsMax * random.next() ** (fault === 'deviceStall' ? 0.3 : 3));
  const at = random.below(beside === 'all' ? OVERLAP_MS : 2 * RESTART_MS_MAX);
  const broken: Fault = { at, kind: 'custom', args: { name: fault, process, forMs } };
  if (beside === 'all' || beside === 'nothing') return [broken];
  const name = beside === 'oldImage' ? beside : ['stop', 'stop', 'kill'][random.below(4)];
  const args = { process: companion, forMs: Math.ceil(forMsMax * random.next() ** 2) };
  const start = { at: random.below(RESTART_MS_MAX) };
  return [broken, name ? { ...start, kind: 'custom', args: { name, ...args } } : { ...start, kind: 'crash', args }];
}

/** Disks fill up before or during the `others`, and then their servers restart. */
function fullDisksOf(seed: number, settings: Settings, others: readonly Fault[]): Fault[] {
  if (!settings.fullDisks) return [];
  const random = seededRandom(seed ^ 0xd15c);
  const [one, endMs] = [random.below(settings.ranks), Math.max(...others.map(endOf))];
  const fullAt = Math.floor(endMs * random.next() ** 4);
  const at = fullAt + 1 + random.below(endMs - fullAt);
  const processes = serverNames(settings).filter((_, rank) => settings.fullDisks === 'all' || rank === one);
  const chosen = random.below(2) === 0 ? processes : [processes[one % processes.length] ?? ''];
  // A restart may get its rank excluded, and a full disk cannot be refilled: an old image of another rank would destroy the last copy.
  // `last_copy.ts` has that case.
  const imaged = others.filter((fault) => nameOf(fault) === 'oldImage').flatMap((fault) => failedServersOf(fault, settings));
  const staysAlone = others.some((fault) => isGray(fault, settings)) && random.below(2) === 0;
  const restarted = imaged.length > 0 ? imaged : staysAlone ? [] : chosen;
  const [name, forMs] = [['kill', 'stop'][random.below(3)], 1 + random.below(RESTART_MS_MAX)];
  return [
    ...processes.map((process): Fault => ({ at: fullAt, kind: 'custom', args: { name: 'fullDisk', process, forMs: endMs - fullAt } })),
    ...restarted.map((process): Fault =>
      name ? { at, kind: 'custom', args: { name, process, forMs } } : { at, kind: 'crash', args: { process, forMs } },
    ),
  ];
}

function hangsOf(seed: number, settings: Settings, forMs: number): Fault[] {
  const random = seededRandom(seed ^ 0x4a96);
  const left = serverNames(settings).slice(0, settings.ranks);
  return Array.from({ length: settings.hangs ? settings.serviceReplicas >> 1 : 0 }, () => {
    const [process = ''] = left.splice(random.below(left.length), 1);
    return { at: 0, kind: 'stall', args: { process, forMs } };
  });
}

/** The servers that count as failed during a fault. A broken link is one failure. */
export function failedServersOf(fault: Fault, settings: Settings): readonly string[] {
  const [{ args }, servers] = [fault, serverNames(settings)];
  if (HARMLESS.includes(nameOf(fault))) return [];
  if ('process' in args) return servers.filter((name) => name === args.process);
  if ('processes' in args) return args.processes;
  if ('side' in args) return args.side;
  return 'from' in args ? [args.from] : servers;
}

/** In a pool with a container without redundancy, or during another fault, an exclusion may be refused. */
function isGray(fault: Fault, { overlaps, isMixed }: Settings): boolean {
  return !overlaps && !isMixed && GRAY.includes(nameOf(fault));
}

/** Whether writes have to succeed, or be refused by a full disk, before the fault ends. `round` has the faults that wait for the same moment. */
export function mustBeMasked(fault: Fault, round: readonly Fault[], settings: Settings): boolean {
  const isAlone = round.every((other) => other === fault || failedServersOf(other, settings).length === 0);
  return isGray(fault, settings) && endOf(fault) - fault.at >= GRAY_MS && isAlone;
}

/** The host whose device a fault may make faulty: by errors, or by an I/O that takes two minutes. */
export function hostAtRiskOf(fault: Fault): string | undefined {
  const name = nameOf(fault);
  const isRisk = name === 'ioErrors' || name === 'deadDisk' || (name === 'diskStall' && endOf(fault) - fault.at >= FAULTY_MS);
  return isRisk && 'process' in fault.args ? fault.args.process : undefined;
}

export function nameOf(fault: Fault): string {
  return fault.kind === 'custom' ? fault.args.name : fault.kind;
}

/** When a fault is over, counted from its moment. */
export function endOf(fault: Fault): number {
  return fault.at + ('forMs' in fault.args ? fault.args.forMs : 0) + (nameOf(fault) === 'oldImage' ? IMAGE_AGE_MS_MIN : 0);
}
