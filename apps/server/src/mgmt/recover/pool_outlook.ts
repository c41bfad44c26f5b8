// What becomes of one pool with the surviving ranks. No I/O.
import { ComponentStatus, MapOp, PoolMap, poolMapExclude, poolMapUpdate } from '@daos/common';
import { isInService, isServing } from '@daos/common/internal';
import type { StoredPool } from '@daos/mgmt/rpc';

import type { PoolRecord } from '../../system/pool_record.js';
import { hasQuorum, serviceView, type ServiceView } from '../check/evidence.js';

/** So many containers are named in a sentence. */
const NAMED_MAX = 5;

export interface PoolOutlook {
  readonly hasQuorum: boolean;
  /** Why it cannot serve from these ranks at all. */
  readonly whyLost?: string;
  /** Ranks that the pool counts on, and that are not among them. */
  readonly deadRanks: readonly number[];
  readonly losses: readonly string[];
  /** Data with redundancy is lost. */
  readonly exceedsRedundancy: boolean;
  /** Replicas that are damaged or missing, by rank. */
  readonly problems: readonly { readonly rank: number; readonly text: string }[];
}

export interface PoolFacts {
  readonly record: PoolRecord;
  /** The ranks that can take part. */
  readonly ranks: readonly number[];
  /** Those of them whose replica and map are obsolete. */
  readonly fencedRanks: readonly number[];
  /** By rank. */
  readonly stored: ReadonlyMap<number, StoredPool>;
}

export function poolOutlook({ record, ranks, fencedRanks, stored }: PoolFacts): PoolOutlook {
  const name = record.label || record.uuid;
  const counted = [...stored].filter(([rank]) => ranks.includes(rank) && !fencedRanks.includes(rank));
  const clues = new Map(counted.map(([rank, pool]) => [rank, { ...pool, shards: [], containers: [] }]));
  const service = serviceView({ clues, fencedRanks: [] });
  const problems = counted.flatMap(([rank, { replicaDamage }]) => {
    const isMissing = service?.members.includes(rank) && !service.voters.includes(rank);
    const advice = rank === service?.rank ? "; none is intact, so check the pool's containers and snapshots afterwards" : '';
    const fault = replicaDamage === undefined ? isMissing && 'missing' : `damaged: ${replicaDamage}${advice}`;
    return fault ? { rank, text: `its replica of the service of pool ${name} is ${fault}` } : [];
  });
  const lost = (whyLost: string): PoolOutlook => {
    const losses = [`pool ${name} is lost entirely: ${whyLost}`];
    return { hasQuorum: false, whyLost, deadRanks: [], losses, exceedsRedundancy: true, problems };
  };
  const holders = ranks.filter((rank) => stored.has(rank));
  if (holders.length === 0) return lost('no surviving rank stores it');
  const map = service?.map ?? newestMap(counted.map(([, pool]) => pool));
  const isCurrent = (rank: number): boolean => !fencedRanks.includes(rank) && (map?.targetsOfRank(rank).some(isInService) ?? true);
  if (!holders.some(isCurrent)) return lost(`${ranksText(holders)} was excluded from it, and has no current data`);
  if (!service) return lost(`${ranksText(holders)} has no readable replica of its service`);
  const deadRanks = service.map.ranks().filter((rank) => !ranks.includes(rank) && service.map.targetsOfRank(rank).some(isServing));
  return { hasQuorum: hasQuorum(service), deadRanks, problems, ...lossesOf(name, service, stored.get(service.rank), deadRanks) };
}

function newestMap(pools: readonly StoredPool[]): PoolMap | undefined {
  const [newest] = pools.flatMap(({ known }) => known?.map ?? []).sort((a, b) => b.version - a.version);
  return newest && PoolMap.decode(newest.bytes, newest.version);
}

function lossesOf(
  name: string,
  { map, isOutdated }: ServiceView,
  replica: StoredPool | undefined,
  deadRanks: readonly number[],
): Pick<PoolOutlook, 'losses' | 'exceedsRedundancy'> {
  const idsOf = (targets: PoolMap['targets']): number[] => targets.map(({ id }) => id);
  // As the pool judges an exclusion: a target that is being filled does not have its data yet.
  const filled = poolMapUpdate(map, MapOp.REVERT_REBUILD, idsOf(map.targetsByStatus(ComponentStatus.UP))).map;
  const dead = filled.targetsInService().filter(({ rank }) => deadRanks.includes(rank));
  const next = poolMapExclude(filled, idsOf(dead)).map;
  const affected = (dead.length === 0 ? [] : (replica?.redundancy ?? [])).filter(
    ({ redundancyLevel, tolerance }) => next.failedDomainCount(map.faultLevel(redundancyLevel)) > tolerance,
  );
  const redundant = affected.filter(({ redundancyFactor }) => redundancyFactor > 0);
  const plain = affected.filter(({ redundancyFactor }) => redundancyFactor === 0);
  const ranks = ranksText(deadRanks);
  const losses = [
    redundant.length > 0 && `pool ${name} loses data of ${containersText(redundant)}, whose redundancy does not cover the loss of ${ranks}`,
    plain.length > 0 && `pool ${name} loses the data without redundancy that ${containersText(plain)} had on ${ranks}`,
    isOutdated && `pool ${name} may lose the latest changes to its containers and snapshots, which no intact replica of its service has`,
  ];
  return { losses: losses.filter((loss) => loss !== false), exceedsRedundancy: redundant.length > 0 };
}

/** Callers replace these words with the names of disks, so there are no ranges. */
export function ranksText(ranks: readonly number[]): string {
  return `rank ${ranks.toSorted((a, b) => a - b).join(',')}`;
}

function containersText(containers: StoredPool['redundancy']): string {
  const names = containers.slice(0, NAMED_MAX).map(({ label, uuid }) => label ?? uuid);
  const more = containers.length > NAMED_MAX ? ` and ${containers.length - NAMED_MAX} more` : '';
  return `container${containers.length > 1 ? 's' : ''} ${names.join(', ')}${more}`;
}
