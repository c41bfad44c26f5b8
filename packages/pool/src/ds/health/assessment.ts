import { ComponentStatus, DaosError } from '@daos/common';
import { isExcluded, isInService, isReturning } from '@daos/common/internal';
import { shellWord } from '@daos/gurt/internal';

import { DamageState } from '../../scrub_rpc.js';
import { rebuildIsStopped, type PoolHealth, type PoolProblem, type PoolRebuildStatus } from '../../types.js';
import { deviceUnder, type FaultyDevice } from '../faults/faulty_devices.js';
import { isOutAfterFailure, type RankReturn } from '../membership/return_plan.js';
import type { ContainerState } from '../service/container_state.js';
import { damageProblems, deviceErrors, suspectDevices } from './damage.js';
import {
  isDegraded,
  lacksReplicas,
  quorumTolerance,
  serviceTolerance,
  serviceToleranceExpected,
  verifiedTolerance,
  weakenedContainers,
  type ToleranceFacts,
} from './tolerance.js';

export interface HealthFacts extends ToleranceFacts {
  /** The pool's label or UUID, for commands. */
  readonly name: string;
  readonly isAlive: (rank: number) => boolean;
  readonly returns: readonly RankReturn[];
  /** Whether the last report of a rank announced a planned stop. */
  readonly wasStopped?: (rank: number) => boolean;
  /** What ranks and clients have reported. */
  readonly faults?: readonly (PoolProblem & { readonly kind?: string })[];
  /** How long the rebuild still waits for excluded ranks. */
  readonly holdMs?: number;
  readonly rebuild: PoolRebuildStatus;
  /** Replicas of the management service, and the addresses of those that do not respond; undefined: unknown. */
  readonly management:
    | {
        readonly replicas: number;
        readonly down: readonly string[];
        readonly certificateWarnings?: readonly string[];
        readonly ssdWarnings?: readonly (PoolProblem & { readonly rank: number })[];
      }
    | undefined;
}

/** Bounds the reply; the containers that tolerate the least come first. */
const CONTAINERS_MAX = 256;
/** Containers that one sentence names. */
const NAMES_MAX = 5;
const FAULTS_MAX = 32;
const LOSS = 'loses the data that has no copy on the remaining targets';
const DATA_LOSS = new DaosError('DATA_LOSS').status;
const PROBLEM_FINDERS = [
  managementProblems,
  silentRanks,
  neededDevices,
  reportedFaults,
  rebuildProblems,
  absentRanks,
  heldRebuild,
  excludedRanks,
  queuedRanks,
  uncleanContainers,
  suspectDevices,
  damageProblems,
  idleServiceReplicas,
  shortfalls,
  interruptedRollbacks,
  failingSsds,
  excludedDevices,
  deviceErrors,
  missedSnapshots,
  runningRollbacks,
  expiringCertificates,
];

/** What a pool tolerates, and its problems in the order in which to solve them. */
export function assessHealth(facts: HealthFacts): PoolHealth {
  const { management } = facts;
  const containers = facts.containers
    .map((state) => ({ name: nameOf(state), redundancyFactor: state.redundancyFactor, failures: verifiedTolerance(facts, state) }))
    .sort((a, b) => a.failures - b.failures || (a.name < b.name ? -1 : 1));
  return {
    isDegraded: isDegraded(facts),
    containerCount: containers.length,
    containers: containers.slice(0, CONTAINERS_MAX),
    serviceFailures: serviceTolerance(facts),
    managementFailures: management && quorumTolerance(management.replicas, management.down.length),
    problems: PROBLEM_FINDERS.flatMap((find) => find(facts)),
  };
}

function managementProblems({ management }: HealthFacts): PoolProblem[] {
  return (management?.down ?? []).map((address) => ({
    text: `the management service replica at ${address} does not respond; start its server on that host`,
    command: 'systemctl start daos_server',
  }));
}

function expiringCertificates({ management }: HealthFacts): PoolProblem[] {
  return (management?.certificateWarnings ?? []).map((text) => ({ text: `warning: ${text}`, command: 'daos_server cert renew' }));
}

function failingSsds({ management, map }: HealthFacts): PoolProblem[] {
  const used = (management?.ssdWarnings ?? []).filter(({ rank }) => map.hasTargetInService(rank));
  return used.slice(0, FAULTS_MAX).map(({ text, command }) => ({ text, command }));
}

function silentRanks({ deadRanks, map, name }: HealthFacts): PoolProblem[] {
  const ranks = deadRanks.filter((rank) => map.hasTargetInService(rank));
  if (ranks.length === 0) return [];
  const list = ranks.join(',');
  const text = `rank ${list} does not respond; if it is lost for good: dmg pool exclude --force --ranks=${list} ${name}, which ${LOSS}`;
  return [{ text, command: `dmg system start --ranks=${list}` }];
}

/** Faulty devices whose targets the pool could not exclude. */
export function neededDevices(
  facts: Pick<HealthFacts, 'map' | 'returns' | 'name' | 'rebuild' | 'faults' | 'faultyDevices'>,
): PoolProblem[] {
  const { map, returns, name, rebuild } = facts;
  const away = returns.filter(({ state }) => state === 'away').map(({ rank }) => rank);
  // The returning ranks may need the very data of the faulty device.
  const isStuck = rebuild.errorStatus === DATA_LOSS || facts.faults?.some(({ kind }) => kind === 'rebuild_stalled') === true;
  const isRecovering = (returns.length > 0 || map.targets.some(isReturning)) && !isStuck;
  return faultyDevices(facts, true).map((device) => {
    const text = `${faultOf(device)}, and the pool still needs its data`;
    if (isRecovering) {
      const command = away.length > 0 ? `dmg system start --ranks=${away}` : `dmg pool query --watch ${name}`;
      return { text: `${text}; it is excluded when the absent ranks have been reintegrated`, command };
    }
    const force = `dmg pool exclude --force --ranks=${device.rank} --target-idx=${device.targets} ${name}`;
    return {
      text: `${text}; reintegrate excluded targets, or return the device to service; if it is lost for good: ${force}, which ${LOSS}`,
      command: listDevices(device.rank),
    };
  });
}

function excludedDevices(facts: HealthFacts): PoolProblem[] {
  const mayBeNeeded =
    faultyDevices(facts, true).length > 0 ||
    facts.containers.some(({ unclean }) => unclean) ||
    facts.damage?.objects.some(({ state }) => state === DamageState.LOST);
  const outlook = mayBeNeeded
    ? 'it may have the only intact copy of some data, so return it to service if it is readable'
    : 'the pool does without it until dmg storage replace nvme';
  return faultyDevices(facts, false).map((device) => ({
    text: `warning: ${faultOf(device)}; ${outlook}`,
    command: listDevices(device.rank),
  }));
}

function faultyDevices(
  { faultyDevices: devices = [], map }: Pick<HealthFacts, 'faultyDevices' | 'map'>,
  areInService: boolean,
): FaultyDevice[] {
  return devices
    .filter(({ rank, targets }) => targets.some((index) => isInService(map.targetOf(rank, index))) === areInService)
    .slice(0, FAULTS_MAX);
}

function faultOf({ uuid, rank, targets, reason }: FaultyDevice): string {
  return `device ${uuid} of rank ${rank}, with target ${targets}, is faulty (${reason})`;
}

function listDevices(rank: number): string {
  return `dmg storage query list-devices --rank=${rank}`;
}

function reportedFaults({ faults = [] }: HealthFacts): PoolProblem[] {
  return faults.slice(0, FAULTS_MAX).map(({ text, command }) => ({ text, command }));
}

function rebuildProblems({ rebuild, map, name, holdMs = 0 }: HealthFacts): PoolProblem[] {
  const { UP, DOWN, DRAIN } = ComponentStatus;
  const start = `dmg pool rebuild start ${name}`;
  if (map.targetsByStatus(UP | DOWN | DRAIN).length === 0) return [];
  if (rebuildIsStopped(rebuild)) return [{ text: 'the rebuild was stopped', command: start }];
  if (rebuild.state !== 'busy') return [{ text: 'a self_heal policy holds the rebuild back', command: start }];
  if (holdMs > 0) return [];
  const failure = rebuild.errorStatus === 0 ? '' : ` again, after it failed with ${DaosError.fromStatus(rebuild.errorStatus).message}`;
  return [{ text: `data is being rebuilt${failure}`, command: `dmg pool query --watch ${name}` }];
}

/** It comes after the absent ranks, whose return is the cheaper remedy. */
function heldRebuild({ rebuild, map, name, holdMs = 0 }: HealthFacts): PoolProblem[] {
  if (holdMs === 0 || rebuild.state !== 'busy' || map.targetsByStatus(ComponentStatus.DOWN).length === 0) return [];
  const text = `writes go on without the excluded ranks; a rebuild starts in ${Math.ceil(holdMs / 1000)} s unless they return`;
  return [{ text, command: `dmg pool rebuild start ${name}` }];
}

function absentRanks({ returns, wasStopped, name }: HealthFacts): PoolProblem[] {
  return returns.flatMap((entry) => {
    const { rank } = entry;
    if (entry.state === 'queued') return [];
    if (entry.state === 'held') {
      return { text: `rank ${rank} is back, but is not reintegrated automatically: ${entry.reason}`, command: reintegrate(rank, name) };
    }
    if (entry.state === 'due') return { text: `rank ${rank} is back and about to be reintegrated`, command: `dmg pool query ${name}` };
    const cause = wasStopped?.(rank) ? 'was stopped, and is excluded until it returns' : 'failed and was excluded';
    const text = `rank ${rank} ${cause}; if it is lost for good: dmg pool exclude --ranks=${rank} ${name}`;
    return { text, command: `dmg system start --ranks=${rank}` };
  });
}

function queuedRanks({ returns, name }: HealthFacts): PoolProblem[] {
  return returns.flatMap((entry) =>
    entry.state === 'queued' ? { text: `rank ${entry.rank} is back and waits: ${entry.reason}`, command: `dmg pool query ${name}` } : [],
  );
}

/** Ranks that the administrator took out are a problem only while the pool misses them. */
function excludedRanks(facts: HealthFacts): PoolProblem[] {
  const { map, returns, containers, isAlive, name, retiredRanks = [] } = facts;
  if (!isDegraded(facts) && !containers.some(({ unclean }) => unclean)) return [];
  const out = map.targets
    .filter(isExcluded)
    .filter((target) => !retiredRanks.includes(target.rank) && !deviceUnder(facts.faultyDevices ?? [], target));
  const ranks = [...new Set(out.map(({ rank }) => rank))].filter((rank) => !returns.some((entry) => entry.rank === rank));
  const inPart = (rank: number): PoolProblem => {
    const targets = out.flatMap((target) => (target.rank === rank ? target.index : [])).join();
    return {
      text: `rank ${rank} has excluded targets (${targets}): replace their device if it is faulty, or else reintegrate them`,
      command: listDevices(rank),
    };
  };
  return ranks.map((rank) =>
    map.hasServingTarget(rank) && isAlive(rank)
      ? inPart(rank)
      : {
          text: `rank ${rank} is excluded until an administrator reintegrates it${isAlive(rank) ? '' : ', and is not running'}`,
          command: isAlive(rank) ? reintegrate(rank, name) : `dmg system start --ranks=${rank}`,
        },
  );
}

function uncleanContainers({ containers, map, returns, name }: HealthFacts): PoolProblem[] {
  const unclean = containers.filter((container) => container.unclean);
  const failedTargets = ({ healthyVersion }: ContainerState) => map.targets.filter((target) => isOutAfterFailure(target, healthyVersion));
  const isReturning = ({ rank, status }: { readonly rank: number; readonly status: number }): boolean =>
    status === ComponentStatus.UP || returns.some((entry) => entry.rank === rank);
  const recovering = unclean.filter((one) => one.unclean === 'recovering' && failedTargets(one).every(isReturning));
  const manual = unclean.filter((one) => !recovering.includes(one));
  const problem = (group: readonly ContainerState[], state: string, command: (container: string) => string): PoolProblem[] =>
    group[0] ? [{ text: `container ${namesOf(group)} is unclean: ${state}`, command: command(nameOf(group[0])) }] : [];
  const setHealthy = (container: string): string => `daos container set-prop ${name} ${container} status:healthy`;
  return [
    ...problem(recovering, 'it becomes healthy when the failed ranks are back with its data', () => `dmg pool query ${name}`),
    ...problem(
      manual.filter((one) => failedTargets(one).length > 0),
      'set it healthy after the failed ranks are reintegrated, or with --force to give up their data',
      setHealthy,
    ),
    ...problem(
      manual.filter((one) => failedTargets(one).length === 0),
      'all failed ranks are back, but objects may be missing, and setting it healthy accepts their loss; then check and repair it',
      setHealthy,
    ),
  ];
}

function interruptedRollbacks({ containers, name }: HealthFacts): PoolProblem[] {
  const interrupted = containers.filter(({ rewrite }) => rewrite && rewrite.host === undefined);
  return interrupted.slice(0, NAMES_MAX).map((container) => {
    const command = `daos container rollback ${name} ${nameOf(container)} --epc 0x${container.rewrite?.stable.toString(16)}`;
    // Only the first problem's command is printed, and this one need not wait for a rebuild.
    return {
      text: `container ${nameOf(container)} is read-only, because its rollback or restore was interrupted; repeat that, or undo it with: ${command}`,
      command,
    };
  });
}

/** A handle outlives a host that crashes, and a process that a restarted agent does not know. So the command has to be harmless. */
function runningRollbacks({ containers, name }: HealthFacts): PoolProblem[] {
  const running = containers.flatMap((container) =>
    container.rewrite?.host === undefined ? [] : [{ label: nameOf(container), host: shellWord(container.rewrite.host) }],
  );
  return running.slice(0, NAMES_MAX).map(({ label, host }) => {
    const remedy = `repeat it with --force, or first close all handles of that host with: dmg system cleanup ${host}`;
    return {
      text: `warning: container ${label} is read-only while a rollback or restore runs on host ${host}; if its process has died, ${remedy}`,
      command: `daos container query ${name} ${label}`,
    };
  });
}

function missedSnapshots({ containers, name }: HealthFacts): PoolProblem[] {
  return [true, false].flatMap((isOverdue) => {
    const group = containers.filter(({ missedSnapshot }) => missedSnapshot?.isOverdue === isOverdue);
    const [first] = group;
    if (!first?.missedSnapshot) return [];
    const text = `container ${namesOf(group)} has missed the scheduled snapshot ${first.missedSnapshot.name}`;
    return {
      text: isOverdue ? `${text}, which is being retried` : `warning: ${text}`,
      command: `daos container ${isOverdue ? 'create-snap' : 'list-snap'} ${name} ${nameOf(first)}`,
    };
  });
}

function idleServiceReplicas({ idleReplicas, name }: HealthFacts): PoolProblem[] {
  const { missing = [], stopped = [] } = idleReplicas ?? {};
  return [
    ...missing.map((rank) => ({
      text: `rank ${rank} has lost its replica of the pool service, which is being replaced`,
      command: `dmg pool query ${name}`,
    })),
    ...stopped.map((rank) => ({
      text: `the pool service replica on rank ${rank} does not run; fix the cause in the engine's log, then stop and start the rank`,
      command: `dmg system stop --ranks=${rank}`,
    })),
  ];
}

/** What no rebuild will fix. */
function shortfalls(facts: HealthFacts): PoolProblem[] {
  if (lacksReplicas(facts)) return [];
  const command = `dmg pool extend --ranks=RANK ${facts.name}`;
  const [failures, expected] = [serviceTolerance(facts), serviceToleranceExpected(facts)];
  const weakened = weakenedContainers(facts);
  const problems: PoolProblem[] = [];
  if (failures < expected) {
    const text = `the pool service, on rank ${facts.serviceRanks}, tolerates ${failures} failures instead of ${expected}`;
    const hasRanks = quorumTolerance(facts.map.servingRanks().length, 0) >= expected;
    problems.push(hasRanks ? { text: `${text} until it has added replicas`, command: `dmg pool query ${facts.name}` } : { text, command });
  }
  if (weakened.length > 0) {
    problems.push({ text: `too few fault domains are left for the redundancy of container ${namesOf(weakened)}`, command });
  }
  return problems;
}

function reintegrate(rank: number, pool: string): string {
  return `dmg pool reintegrate --ranks=${rank} ${pool}`;
}

function nameOf({ label, uuid }: ContainerState): string {
  return label ?? uuid;
}

function namesOf(containers: readonly ContainerState[]): string {
  const more = containers.length - NAMES_MAX;
  return containers.slice(0, NAMES_MAX).map(nameOf).join(', ') + (more > 0 ? ` and ${more} more` : '');
}
