import { RankSet } from '@daos/control';
import { CheckInconsistAction as Action, CheckInconsistClass as Class, CheckScanPhase } from '@daos/proto/chk/chk';

import { hasQuorum, replicaRanks, shardSize, type PoolEvidence, type ServiceView } from './evidence.js';
import { IGNORE, encodeMap, storeMap, type Choice, type Finding, type RepairStep } from './finding.js';

const phase = CheckScanPhase.CSP_POOL_LIST;
const LABEL_LENGTH_MAX = 127;

/** Pass 1: compares the system database, the ranks that store the pool, and the replicas of its service. */
export function serviceFindings(evidence: PoolEvidence, service: ServiceView | undefined): Finding[] {
  if (evidence.clues.size === 0) return danglingPool(evidence);
  if (!service) return [noReplica(evidence)];
  if (!hasQuorum(service)) return [...orphanPool(evidence, service), noQuorum(evidence, service)];
  return [
    ...orphanPool(evidence, service),
    ...returnedRanks(evidence, service),
    ...surplusReplicas(evidence, service),
    ...lostReplicas(evidence, service),
    ...wrongReplicaList(evidence, service),
  ];
}

function danglingPool({ record, inspectedRanks }: PoolEvidence): Finding[] {
  if (!record) return [];
  const absent = record.ranks.filter((rank) => !inspectedRanks.includes(rank));
  const remove: Choice = { action: Action.CIA_DISCARD, text: 'Remove the pool from the system database', steps: [{ op: 'removeRecord' }] };
  const hint = absent.length > 0 ? `; it may still exist on ranks ${text(absent)}, which were not checked` : '';
  return [
    {
      class: Class.CIC_POOL_NONEXIST_ON_ENGINE,
      phase,
      message: `The system database lists the pool, but no engine stores it${hint}`,
      choices: absent.length > 0 ? [IGNORE, remove] : [remove, IGNORE],
    },
  ];
}

function noReplica(evidence: PoolEvidence): Finding {
  return {
    class: Class.CIC_POOL_LESS_SVC_WITHOUT_QUORUM,
    phase,
    message: `Ranks ${text([...evidence.clues.keys()])} store the pool, but none has a readable replica of its service`,
    choices: [IGNORE, destroyPool(evidence)],
    isBlocking: true,
  };
}

function noQuorum(evidence: PoolEvidence, service: ServiceView): Finding {
  const { rank, members, voters, map, knownTerm, isOutdated } = service;
  const others = replicaRanks(evidence).filter((other) => other !== rank);
  // A later membership than this replica knows can include any rank of the pool.
  const absent = map.ranks().filter((other) => !evidence.inspectedRanks.includes(other));
  const dictate: Choice = {
    action: Action.CIA_TRUST_PS,
    text: `Restore the pool service from its replica on rank ${rank}`,
    steps: [
      // First, so that the others can never elect a second leader.
      { op: 'fence', ranks: absent },
      ...others.map((other): RepairStep => ({ op: 'retireReplica', rank: other })),
      { op: 'dictate', rank, termMin: knownTerm },
      { op: 'editService', voters: [rank], edit: { map: encodeMap(map), skipsObjectIds: true } },
      listReplicas([rank]),
    ],
  };
  const awaited = members.filter((member) => !evidence.inspectedRanks.includes(member) && !evidence.excludedRanks.includes(member));
  const message = [
    `The pool service has replicas on ranks ${text(members)}, of which ${voters.length} remain`,
    ...(isOutdated ? ['the most recent intact one may lack committed changes'] : []),
    ...(evidence.clues.get(rank)?.replicaDamage === undefined
      ? []
      : [`only a corrupt one can be restored, on rank ${rank}: check the pool's containers and snapshots afterwards`]),
    ...(awaited.length > 0
      ? [`ranks ${text(awaited)} have not joined the system yet: start them, or choose TRUST_PS if they are lost`]
      : []),
  ].join('; ');
  return {
    class: Class.CIC_POOL_LESS_SVC_WITHOUT_QUORUM,
    phase,
    message,
    choices: awaited.length > 0 ? [IGNORE, dictate, destroyPool(evidence)] : [dictate, IGNORE, destroyPool(evidence)],
    isBlocking: true,
  };
}

function returnedRanks({ fencedRanks, inspectedRanks, clues }: PoolEvidence, service: ServiceView): Finding[] {
  return fencedRanks
    .filter((rank) => inspectedRanks.includes(rank))
    .map((rank) => {
      const isObsolete = clues.has(rank) && service.obsoleteRanks.includes(rank);
      const retire: RepairStep[] = isObsolete ? [{ op: 'retireReplica', rank }, storeMap(rank, service)] : [];
      const text = `${isObsolete ? `Retire any replica on rank ${rank}, and admit it` : `Admit rank ${rank}`} to the system`;
      return {
        class: Class.CIC_POOL_MORE_SVC,
        phase,
        rank,
        message: `Rank ${rank} was absent when the pool service was restored`,
        choices: [{ action: Action.CIA_DISCARD, text, steps: [...retire, { op: 'unfence', rank }] }, IGNORE],
      };
    });
}

function surplusReplicas(evidence: PoolEvidence, { members, voters }: ServiceView): Finding[] {
  const isLost = (rank: number): boolean => members.includes(rank) && evidence.clues.get(rank)?.replicaDamage !== undefined;
  return replicaRanks(evidence)
    .filter((rank) => !voters.includes(rank) && !isLost(rank) && !evidence.fencedRanks.includes(rank))
    .map((rank) => ({
      class: Class.CIC_POOL_MORE_SVC,
      phase,
      rank,
      message: `Rank ${rank} has a replica that does not belong to the pool service`,
      choices: [{ action: Action.CIA_DISCARD, text: `Retire the replica on rank ${rank}`, steps: [{ op: 'retireReplica', rank }] }, IGNORE],
    }));
}

function lostReplicas({ clues, inspectedRanks }: PoolEvidence, { members, voters }: ServiceView): Finding[] {
  return members
    .filter((rank) => !voters.includes(rank) && inspectedRanks.includes(rank))
    .map((rank) => {
      const damage = clues.get(rank)?.replicaDamage;
      const steps: RepairStep[] = [
        ...(clues.has(rank) ? [{ op: 'retireReplica', rank } as const] : []),
        { op: 'editService', voters, edit: { dropReplica: rank } },
        listReplicas(members.filter((member) => member !== rank)),
      ];
      return {
        class: Class.CIC_POOL_LESS_SVC_WITH_QUORUM,
        phase,
        rank,
        message: `The replica of the pool service on rank ${rank} is ${damage === undefined ? 'missing' : `damaged: ${damage}`}`,
        choices: [{ action: Action.CIA_DISCARD, text: `Drop the replica on rank ${rank}, so that the service replaces it`, steps }, IGNORE],
      };
    });
}

function orphanPool(evidence: PoolEvidence, { metadata, members, map }: ServiceView): Finding[] {
  const { uuid, record, clues, takenLabels } = evidence;
  if (record) return [];
  const { label: own = uuid.slice(0, 8) } = metadata;
  const label = takenLabels.includes(own) ? `${own.slice(0, LABEL_LENGTH_MAX - 9)}-${uuid.slice(0, 8)}` : own;
  const targetCount = Math.max(...[...clues.values()].map(({ shards }) => shards.length));
  const { scmBytes = 0, nvmeBytes = 0 } = shardSize(evidence) ?? {};
  const tierBytes = [scmBytes * targetCount, nvmeBytes * targetCount];
  const readd: Choice = {
    action: Action.CIA_READD,
    text: `Add the pool to the system database as ${label}`,
    steps: [
      { op: 'addRecord', record: { uuid, label, state: 'Ready', replicas: members, replicasVersion: 0, ranks: map.ranks(), tierBytes } },
    ],
  };
  return [
    {
      class: Class.CIC_POOL_NONEXIST_ON_MS,
      phase,
      message: `Ranks ${text([...clues.keys()])} store the pool, but the system database does not list it`,
      choices: [readd, IGNORE, destroyPool(evidence)],
      isBlocking: true,
    },
  ];
}

function wrongReplicaList({ record }: PoolEvidence, { members }: ServiceView): Finding[] {
  if (!record || text(record.replicas) === text(members)) return [];
  const update = `List ranks ${text(members)} as the replicas in the system database`;
  return [
    {
      class: Class.CIC_POOL_BAD_SVCL,
      phase,
      message: `The pool service has replicas on ranks ${text(members)}, but the system database lists ${text(record.replicas)}`,
      choices: [{ action: Action.CIA_TRUST_PS, text: update, steps: [listReplicas(members)] }, IGNORE],
    },
  ];
}

/** Version 0 lets the service's next report replace the list, whatever its term. */
function listReplicas(replicas: readonly number[]): RepairStep {
  return { op: 'updateRecord', fields: { replicas, replicasVersion: 0 } };
}

function destroyPool({ clues }: PoolEvidence): Choice {
  const storage = [...clues.keys()].map((rank): RepairStep => ({ op: 'destroyStorage', rank }));
  return { action: Action.CIA_DISCARD, text: 'Destroy the pool and all its data', steps: [...storage, { op: 'removeRecord' }] };
}

function text(ranks: readonly number[]): string {
  return `[${new RankSet(ranks).toString()}]`;
}
