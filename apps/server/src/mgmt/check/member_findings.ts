import { ComponentStatus, poolMapExclude } from '@daos/common';
import { isServing } from '@daos/common/internal';
import { CheckInconsistAction as Action, CheckInconsistClass as Class, CheckScanPhase } from '@daos/proto/chk/chk';

import { shardSize, type PoolEvidence, type ServiceView } from './evidence.js';
import { IGNORE, encodeMap, storeMap, type Choice, type Finding, type RepairStep } from './finding.js';

const phase = CheckScanPhase.CSP_POOL_MBS;
const { UPIN, DOWN, DOWNOUT } = ComponentStatus;

/** Pass 2: compares the pool map with the storage of the ranks. */
export function memberFindings(evidence: PoolEvidence, service: ServiceView): Finding[] {
  return evidence.inspectedRanks.flatMap((rank) =>
    service.map.rankDomain(rank)
      ? [damagedMap, missingShards, excludedRank].flatMap((find) => find(evidence, service, rank))
      : strayStorage(evidence, service, rank),
  );
}

function strayStorage({ clues }: PoolEvidence, { voters }: ServiceView, rank: number): Finding[] {
  const clue = clues.get(rank);
  if (!clue) return [];
  const isEmpty = clue.containers.length === 0 && clue.shards.every(({ damage }) => damage === undefined) && !voters.includes(rank);
  const destroy = destroyStorage(rank);
  return [
    {
      class: Class.CIC_ENGINE_NONEXIST_IN_MAP,
      phase,
      rank,
      message: `Rank ${rank} has storage for the pool, ${isEmpty ? 'which is empty' : 'which may hold data'}, but is not in the pool map`,
      choices: isEmpty ? [destroy, IGNORE] : [IGNORE, destroy],
    },
  ];
}

/** DAOS has no class for this: its engines do not store the map. */
function damagedMap({ clues }: PoolEvidence, service: ServiceView, rank: number): Finding[] {
  const damage = clues.get(rank)?.mapDamage;
  if (damage === undefined) return [];
  const text = `Replace the copy on rank ${rank} with the map of the pool service`;
  return [
    {
      class: Class.CIC_UNKNOWN,
      phase,
      rank,
      message: `The copy of the pool map on rank ${rank} is unreadable: ${damage}`,
      choices: [{ action: Action.CIA_TRUST_PS, text, steps: [storeMap(rank, service)] }, IGNORE],
    },
  ];
}

/** An excluded rank can have the only copy of objects without redundancy, and reintegration uses its data. */
function excludedRank({ clues }: PoolEvidence, { map, members }: ServiceView, rank: number): Finding[] {
  const statuses = map.targetsOfRank(rank).map(({ status }) => status);
  if (!clues.get(rank)?.containers.length || statuses.some((status) => status !== DOWN && status !== DOWNOUT)) return [];
  const isUnused = !statuses.includes(DOWN) && !members.includes(rank);
  return [
    {
      class: Class.CIC_ENGINE_DOWN_IN_MAP,
      phase,
      rank,
      message: `Rank ${rank} stores data of the pool, but is excluded from it; \`dmg pool reintegrate\` returns it to service`,
      choices: isUnused ? [IGNORE, destroyStorage(rank)] : [IGNORE],
    },
  ];
}

/** An engine starts a pool only if all its shards open, so a rank that has storage needs a shard for an excluded target too. */
function missingShards(evidence: PoolEvidence, service: ServiceView, rank: number): Finding[] {
  const { map, voters } = service;
  const clue = evidence.clues.get(rank);
  const lost = map.targets.filter((target) => target.rank === rank && !clue?.shards[target.index]?.size);
  const active = lost.filter(isServing);
  if ((clue ? lost : active).length === 0) return [];
  const targets = lost.map(({ index }) => index);
  const damage = targets.flatMap((index) => clue?.shards[index]?.damage ?? [])[0];
  const subject = `targets ${targets.join(',')} of rank ${rank}`;
  const message = `The shards on ${subject} are ${damage === undefined ? 'missing' : `unreadable: ${damage}`}`;
  const finding = { class: Class.CIC_ENGINE_HAS_NO_STORAGE, phase, rank, message };

  const ids = active.map(({ id }) => id);
  const next = poolMapExclude(map, ids).map;
  const size = shardSize(evidence);
  if (!size || next.targetsByStatus(UPIN).length === 0) {
    return [{ ...finding, message: `${message}; the pool has no other storage`, choices: [IGNORE] }];
  }
  const steps: RepairStep[] = [
    { op: 'editService', voters, edit: { map: encodeMap(next) } },
    // The map comes first: a client with an older one must not read from an empty shard.
    ...(clue ? [storeMap(rank, service, next), { op: 'resetShards', rank, targets, ...size } as const] : []),
  ];
  const exclude: Choice = { action: Action.CIA_DISCARD, text: `Exclude ${subject} from the pool`, steps };
  // An unreadable shard may only be on a disk that is not mounted.
  return [{ ...finding, choices: damage === undefined ? [exclude, IGNORE] : [IGNORE, exclude] }];
}

function destroyStorage(rank: number): Choice {
  return { action: Action.CIA_DISCARD, text: `Destroy the pool's storage on rank ${rank}`, steps: [{ op: 'destroyStorage', rank }] };
}
