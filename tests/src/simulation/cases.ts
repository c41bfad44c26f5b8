import type { Fault } from '@daos/simulation';

import { CLIENTS, GRAY_MS, HEALTHY, withUpgrades } from './faults.js';
import { FIXED_ENV, type Settings } from './settings.js';

/** Fixed settings and faults that lead the simulation to one situation. The seed varies only the load, the placement and the timing. */
export interface DirectedCase {
  readonly settings: Settings;
  readonly faults: readonly Fault[];
}

/** The smallest redundant system, with the default timeouts and no load. */
export const PLAIN_SETTINGS: Settings = {
  ...{ ranks: 3, hasSpare: false, targets: 1, serviceReplicas: 3, bytesPerTarget: [16 << 20, 16 << 20] },
  ...{ isMixed: false, overlaps: false, theme: undefined, fullDisks: undefined, hangs: false, stopsRebuilds: false },
  ...{ workloads: [], durability: 'write', locks: false, hasNewcomers: false, hasRewrites: false, hasWideFile: false },
  env: { ...FIXED_ENV, DAOS_REINT_BACKOFF: '0', TIMESTAMPS: '1024' },
};

const on = (rank: number, forMs: number): { process: string; forMs: number } => ({ process: `server${rank}`, forMs });
const custom = (name: string, rank: number, forMs: number, at = 1000): Fault => ({
  at,
  kind: 'custom',
  args: { name, ...on(rank, forMs) },
});
const FULL_DISKS = [0, 1, 2].map((rank) => custom('fullDisk', rank, 1, 500));
/** Without a spare engine these faults do nothing, but the load is dense around each. */
const BURSTS = Array.from({ length: 20 }, (_, i) => custom('extend', 0, 250, 500 * (i + 1)));

/** The pool recovers between two rounds. */
function directed(settings: Partial<Settings>, ...rounds: readonly Fault[][]): DirectedCase {
  const faults = rounds.flatMap((round, i) => round.map((fault) => ({ ...fault, after: { moment: HEALTHY, count: i + 1 } })));
  const all = { ...PLAIN_SETTINGS, ...settings };
  return { settings: all, faults: withUpgrades(0, all, faults) };
}

export const CASES: Readonly<Record<string, DirectedCase>> = {
  isolatedReader: directed({ workloads: ['counter'], targets: 2 }, [custom('isolation', 1, 70_000)]),
  absentParticipant: directed({ workloads: ['pairs'], isMixed: true }, [
    { at: 1000, kind: 'crash', args: on(1, 45_000) },
    ...BURSTS.slice(2, 3),
  ]),
  replacement: directed({ hasSpare: true, workloads: ['pairs', 'privateObjects', 'lists', 'files'] }, [
    custom('replace', 1, 60_000, 500),
    ...BURSTS.slice(0, 12).map(({ at }) => custom('idle', 0, 500, at)),
  ]),
  /** Clients are stalled and cut off while they hold leases, and the others go on writing. */
  gateways: directed(
    { workloads: ['files'], hasGateways: true, targets: 2 },
    ...CLIENTS.flatMap((process): Fault[][] => [
      [...BURSTS.slice(0, 14), { at: 2000, kind: 'stall', args: { process, forMs: 4000 } }],
      [...BURSTS.slice(0, 14), { at: 2000, kind: 'mute', args: { process, forMs: 4000, way: 'in' } }],
    ]),
  ),
  abortedWrites: directed({ workloads: ['overtaking'] }, BURSTS),
  wideFile: directed({ workloads: ['growth'], hasWideFile: true }, BURSTS.slice(0, 6)),
  quota: directed({ workloads: ['batches'], targets: 2 }, [...BURSTS, custom('kill', 1, 3000, 5000)]),
  /** One of the links is between two followers, so the leader learns of it only from their reports. */
  brokenLink: directed({}, ...[0, 1, 2].map((rank) => [custom('brokenLink', rank, GRAY_MS)])),
  brokenLinkOnFullDisks: directed({ targets: 2, hasNewcomers: true }, [...FULL_DISKS, custom('brokenLink', 1, GRAY_MS)]),
  oldImage: directed({ workloads: ['privateObjects', 'lists'] }, [custom('oldImage', 1, 5000), ...BURSTS.slice(2, 4)]),
  rawAggregation: directed({ rawFailures: 1 }, BURSTS.slice(0, 6)),
  rawRebuild: directed({ ranks: 4, rawFailures: 1 }, ...[1, 2].map((rank) => [custom('exclude', rank, 10_000)])),
  twoParities: directed({ ranks: 5, serviceReplicas: 5, rawFailures: 2 }, [custom('kill', 1, 60_000), custom('kill', 2, 5000, 2000)]),
  rollingUpgrade: directed({ ranks: 4, rawFailures: 1, upgrade: { serversFirst: 0, previousClients: [] } }),
  previousClient: directed({ rawFailures: 1, upgrade: { serversFirst: 0, previousClients: ['client1'] } }),
  hungEngines: directed(
    { ranks: 5, serviceReplicas: 5, hasNewcomers: true },
    [1, 2].map((rank) => ({ at: 0, kind: 'stall', args: on(rank, 30_000) })),
  ),
  /** One of the rounds strikes the leader of the pool service. */
  deafRank: directed(
    { hasNewcomers: true },
    ...[0, 1, 2].map((rank): Fault[] => [{ at: 0, kind: 'mute', args: { ...on(rank, 25_000), way: 'in' } }]),
  ),
};
