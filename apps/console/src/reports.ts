// What the page receives. It imports these types, so this file imports nothing.

/** The report at each path below `api/`. */
export interface Reports {
  readonly health: HealthReport;
  readonly space: SpaceReport;
  readonly activity: ActivityReport;
  readonly host: HostReport;
}

/** What the program that runs a whole system on one host knows of it. Empty for other systems. */
export interface HostReport {
  readonly disks: readonly DiskReport[];
  /** Absent when S3 was not asked for. */
  readonly gateway?: GatewayReport | undefined;
  readonly problems: readonly Problem[];
}

export interface DiskReport {
  readonly path: string;
  /** As `daos_local status` names it. */
  readonly state: string;
  /** Of its file system. Undefined when it is missing. */
  readonly usage: Usage | undefined;
}

export interface GatewayReport {
  /** Undefined when it has never started. */
  readonly url: string | undefined;
  /** Of its page for files, if it serves that. */
  readonly webUrl?: string | undefined;
  readonly isServing: boolean;
}

/** `unresponsive`: the pool service did not reply, which says nothing about the data. */
export type PoolStatus = 'healthy' | 'rebuilding' | 'degraded' | 'unresponsive' | 'unavailable';

export interface Problem {
  readonly text: string;
  readonly command?: string | undefined;
  /** Absent when the problem is not one pool's. */
  readonly pool?: string | undefined;
}

export interface HealthReport {
  readonly system: string;
  /** That of the worst pool. `unreachable`: the management service does not respond, and nothing else is known. */
  readonly status: PoolStatus | 'unreachable';
  /** In the order in which to solve them. */
  readonly problems: readonly Problem[];
  /** The minimum over all pools. */
  readonly tolerance: Tolerance;
  readonly ranks: readonly RankReport[];
  readonly pools: readonly PoolReport[];
}

/** Further failures that leave the subject available. Negative: it is unavailable. Absent: unknown, or there is no such subject. */
export interface Tolerance {
  readonly data?: number | undefined;
  readonly poolService?: number | undefined;
  readonly managementService?: number | undefined;
}

export interface RankReport {
  readonly rank: number;
  readonly faultDomain: string;
  readonly address: string;
  /** As `dmg system query` names it; `Unresponsive` as soon as a pool finds a joined rank silent. */
  readonly state: string;
  readonly reason: string;
}

export interface PoolReport {
  readonly uuid: string;
  readonly name: string;
  readonly status: PoolStatus;
  readonly tolerance: Tolerance;
  /** Absent when the pool service does not respond. */
  readonly details?: PoolDetails;
}

export interface PoolDetails {
  readonly totalTargets: number;
  readonly disabledTargets: number;
  /** The ranks that hold its data. */
  readonly ranks: readonly number[];
  readonly serviceLeader: number;
  readonly serviceRanks: readonly number[];
  readonly rebuild: RebuildReport | undefined;
  readonly containerCount: number;
  /** Those that tolerate the least come first; a long list is truncated. */
  readonly containers: readonly { readonly name: string; readonly redundancyFactor: number; readonly failures: number }[];
}

export interface RebuildReport {
  /** It has made no progress for a minute. */
  readonly isStalled: boolean;
  readonly state: string;
  readonly objects: number;
  readonly totalObjects: number;
  readonly bytes: number;
  readonly seconds: number;
  readonly failure: string | undefined;
}

export interface SpaceReport {
  readonly pools: readonly PoolSpace[];
}

export interface PoolSpace {
  readonly uuid: string;
  readonly ranks: readonly RankSpace[];
  /** Those closest to their quota come first, then the largest; a long list is truncated. Empty when the pool cannot tell. */
  readonly containers: readonly ContainerSpace[];
}

export interface ContainerSpace {
  readonly name: string;
  readonly usedBytes: number;
  /** 0: none. */
  readonly quotaBytes: number;
  /** Of snapshots and old versions. */
  readonly retainedBytes: number;
  /** The limit of used and retained bytes together; 0: none. */
  readonly totalQuotaBytes: number;
}

export interface RankSpace {
  readonly rank: number;
  /** By index. Absent when the rank does not respond. */
  readonly targets?: readonly TargetSpace[];
}

export interface TargetSpace {
  /** As `dmg pool query-targets` names it. */
  readonly state: string;
  readonly metadata: Usage;
  readonly data: Usage;
}

export interface Usage {
  readonly usedBytes: number;
  readonly totalBytes: number;
}

export interface ActivityReport {
  /** Oldest first. */
  readonly samples: readonly IoSample[];
  /** Newest first. */
  readonly events: readonly EventReport[];
  /** Of the servers that responded; those that are failing come first. */
  readonly ssds: readonly SsdReport[];
  /** Servers that are missing from the newest sample, with the reason. */
  readonly failures: readonly string[];
  /** DAOS's version, and the distinct builds that the responding servers run. */
  readonly versions: string;
}

export interface SsdReport {
  readonly rank: number;
  readonly address: string;
  readonly model: string;
  readonly serial: string;
  readonly isFailing: boolean;
  /** Why it is failing, or why `smart` is absent. */
  readonly problem: string | undefined;
  readonly smart: SmartReport | undefined;
}

export interface SmartReport {
  /** Of the rated endurance. */
  readonly usedPercent: number;
  readonly sparePercent: number;
  readonly temperatureCelsius: number;
  readonly mediaErrors: number;
}

export interface IoSample {
  /** Unix time. */
  readonly timeMs: number;
  /** Absent where nothing was measured. */
  readonly rates?: { readonly read: IoRate; readonly write: IoRate };
}

export interface IoRate {
  readonly opsPerSecond: number;
  readonly bytesPerSecond: number;
  /** Mean time in the engine. Absent without requests. */
  readonly latencyUs?: number | undefined;
}

export interface EventReport {
  /** Unix time. */
  readonly timeMs: number;
  readonly name: string;
  readonly severity: 'error' | 'warning' | 'notice';
  readonly message: string;
  readonly host: string;
  readonly rank: number | undefined;
  readonly poolUuid: string;
}
