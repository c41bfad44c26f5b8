// The state of each disk, from its directory and from what the servers report.
import { smdQuery, systemRecover, systemReplace, type ControlClient, type PoolInfo } from '@daos/control';

import type { PoolReport } from '../storage/pools.js';
import { deviceWarnings } from './device_warnings.js';
import type { Member } from './label.js';
import { exceedsRebuild } from './layout.js';
import { hasDiverged, isUnfinished, slotsOf, successorOf } from './membership.js';
import { nextCommand } from './next.js';
import { absentMount, spaceOf } from './paths.js';
import { probe, problemOf, writeProblem, type Probe } from './probe.js';
import { rankStateIn } from './ranks.js';
import { nameOf, readRecord, type DiskRecord } from './record.js';
import { inDiskTerms } from './wording.js';

export const PROBE_TIMEOUT_MS = 5_000;
const CALL = { timeoutMs: PROBE_TIMEOUT_MS };

export interface DiskStatus {
  readonly path: string;
  /** `stopped`: intact, but the pool does not respond. `down`: readable, but its rank is out of service. */
  readonly state: 'ok' | 'stopped' | 'rebuilding' | 'down' | 'missing' | 'failed';
  /** Why it is missing or has failed. */
  readonly problem?: string;
  /** The disk that is being filled to take its place. */
  readonly successor?: string;
  readonly free_bytes: number | null;
  readonly total_bytes: number | null;
  /** Only if the pools have counted any. */
  readonly errors?: { readonly checksum: number; readonly repaired: number; readonly io: number };
}

export interface DiskReport {
  readonly disks: readonly DiskStatus[];
  /** Further disks that can fail without a loss of data. */
  readonly failures_tolerated: number;
  readonly next: string | null;
  /** Beside those of the pools. */
  readonly notes?: readonly string[];
}

/** A running system whose default pool has replied. */
export interface Running {
  readonly client: ControlClient;
  readonly pools: readonly PoolReport[];
}

export interface DiskFacts extends DiskStatus {
  readonly slot: number;
  /** It can become its own successor as it is. */
  readonly isReusable: boolean;
}

/** Undefined for a system without `--disk`. */
export async function diskReport(
  dir: string,
  running: Running | undefined,
  isStarted = running !== undefined,
): Promise<DiskReport | undefined> {
  const record = readRecord(dir);
  if (!record) return undefined;
  const pools = running?.pools.flatMap(({ info }) => info ?? []) ?? [];
  const [faulty, filling, change] = running
    ? await Promise.all([
        faultyRanks(running.client),
        fillingRanks(running.client, pools),
        systemReplace(running.client, 'query', CALL).catch(() => undefined),
      ])
    : [];
  const isServing = ({ state, rank = -1 }: Member): boolean =>
    state === 'active' && !pools.some(({ disabledRanks, deadRanks }) => disabledRanks?.has(rank) || deadRanks?.has(rank));
  const stateOf = (member: Member): DiskStatus['state'] => {
    if (!running) return 'stopped';
    return isUnfinished(member) || filling?.has(member.rank ?? -1) ? 'rebuilding' : isServing(member) ? 'ok' : 'down';
  };
  const all = await Promise.all(
    slotsOf(record.membership).map(async (slot): Promise<DiskFacts> => {
      const [path, member, outage] = [nameOf(record, slot), record.membership.members[slot] as Member, record.outages?.[slot]];
      const { found, problem: seen } = await lookAt(record, slot, running ? { outage } : undefined);
      const problem = seen ?? faulty?.get(member.rank ?? -1);
      const successor = successorOf(record.membership, slot);
      return {
        ...{ slot, path, isReusable: problem !== undefined && (await isReusable(record, slot, found)) },
        ...(problem === undefined ? workingStatus(path, stateOf(member)) : failedStatus(found, problem)),
        ...(successor !== undefined && { successor: nameOf(record, successor) }),
        ...errorsOf(member, running?.pools ?? []),
      };
    }),
  );
  const disks = all.filter(({ slot, successor }) => successor === undefined || record.places[slot]);
  const shared = deviceWarnings(record, (slot) => all.some((disk) => disk.slot === slot && disk.problem === undefined));
  const out = all.filter(({ problem }) => problem !== undefined).map(({ slot }) => slot);
  const verdict = (running ? record.verdict?.out.every((slot) => out.includes(slot)) : record.verdict?.out.join() === out.join())
    ? record.verdict
    : undefined;
  const lacksData = pools.some(({ health }) => health?.containers.some(({ failures }) => failures < 0));
  const [counted] = all.flatMap(({ slot, path, problem }) => {
    const rank = record.membership.members[slot]?.rank ?? -1;
    return pools.flatMap(({ label, uuid, enabledRanks }) =>
      problem !== undefined && enabledRanks?.has(rank) ? { pool: label || uuid, rank, path } : [],
    );
  });
  const lostPools = running ? await lostPoolsOf(running) : [];
  const notes = [
    ...lostPools.map((pool) => `pool ${pool} is lost with the disks that are out: bring them back, or destroy it`),
    ...(verdict ? [verdict.text] : []),
    ...(change?.state === 'blocked' ? [change.detail] : []),
    ...[...shared, ...pools.flatMap((pool) => spaceWarning(record, pool))].map((text) => `warning: ${text}`),
  ];
  return {
    disks: disks.map(({ slot: _slot, isReusable: _isReusable, ...status }) => status),
    failures_tolerated: shared.length > 0 ? 0 : toleranceOf(record, all, running?.pools),
    next: nextCommand({
      record,
      disks,
      isStarted,
      isServing: running !== undefined,
      lacksData,
      counted,
      lostPools,
      verdict: verdict?.next,
    }),
    ...(notes.length > 0 && { notes: notes.map((text) => inDiskTerms(text, record)) }),
  };
}

/** The problem of a disk that shows without its server. A running system knows its `outage`; a stopped one records no failure or repair. */
export async function lookAt(
  record: Pick<DiskRecord, 'membership' | 'places'>,
  slot: number,
  running?: { readonly outage: string | undefined },
): Promise<{ found: Probe | undefined; problem: string | undefined }> {
  const path = record.places[slot]?.path;
  const found = path === undefined ? undefined : await probe(path, PROBE_TIMEOUT_MS);
  const problem = problemOf(record.membership, record.membership.members[slot] as Member, found);
  if (problem !== undefined || !found) return { found, problem };
  return { found, problem: running ? running.outage : await writeProblem(found.path, PROBE_TIMEOUT_MS) };
}

/** Throws unless all disks are in use: one that is out would return with its former size. */
export function checkResizable(dir: string): void {
  const record = readRecord(dir);
  const slot =
    record && slotsOf(record.membership).find((each) => record.membership.members[each]?.state !== 'active' || record.outages?.[each]);
  if (record && slot !== undefined)
    throw new Error(`the disk ${nameOf(record, slot)} is not in service: bring it back or replace it first`);
}

/** The ranks whose data the servers cannot use, with the reason. */
export async function faultyRanks(client: ControlClient): Promise<Map<number, string>> {
  const { answers } = await smdQuery(client, { about: 'devices', ...CALL });
  const devices = answers.flatMap(({ response }) => response.ranks.flatMap((rank) => rank.devices));
  return new Map(
    devices.flatMap(({ rank, problem, tgtIds }) => (problem !== undefined && tgtIds.length > 0 ? [[rank, problem] as const] : [])),
  );
}

async function lostPoolsOf({ client, pools }: Running): Promise<string[]> {
  if (pools.every(({ info }) => info)) return [];
  const report = await systemRecover(client, { dryRun: true }, { ...CALL, failOnUnavailable: true }).catch(() => undefined);
  return report?.lostPools ?? [];
}

/** A query counts a rank as enabled while it is still being filled. */
async function fillingRanks(client: ControlClient, pools: readonly PoolInfo[]): Promise<Set<number>> {
  const moving = pools.filter(({ rebuild }) => rebuild?.state === 'busy' || rebuild?.degraded);
  const asked = moving.flatMap(({ uuid, enabledRanks, deadRanks }) =>
    (enabledRanks?.ranks ?? []).flatMap((rank) => (deadRanks?.has(rank) ? [] : { uuid, rank })),
  );
  const states = await Promise.all(asked.map(({ uuid, rank }) => rankStateIn(client, uuid, rank, CALL).catch(() => undefined)));
  return new Set(asked.filter((_, index) => states[index] === 'up').map(({ rank }) => rank));
}

function workingStatus(path: string, state: DiskStatus['state']): Omit<DiskStatus, 'path'> {
  const { freeBytes = null, totalBytes = null } = spaceOf(path) ?? {};
  return { state, free_bytes: freeBytes, total_bytes: totalBytes };
}

function failedStatus(found: Probe | undefined, problem: string): Omit<DiskStatus, 'path'> {
  const isMissing = !found || found.content === 'absent' || found.content === 'empty';
  return { state: isMissing ? 'missing' : 'failed', problem, free_bytes: null, total_bytes: null };
}

async function isReusable({ places, membership }: DiskRecord, slot: number, found: Probe | undefined): Promise<boolean> {
  const place = places[slot];
  if (!place || !found || !['empty', 'disk', 'remains'].includes(found.content) || absentMount(place.path, place.mountPoint) !== undefined)
    return false;
  if (!found.label) return true;
  const own = found.label.membership;
  return (
    own.system === membership.system && !hasDiverged(own, membership) && (await writeProblem(place.path, PROBE_TIMEOUT_MS)) === undefined
  );
}

function errorsOf({ rank }: Member, pools: readonly PoolReport[]): Pick<DiskStatus, 'errors'> {
  const own = pools.flatMap(({ scrub }) => scrub?.devices.filter((device) => device.rank === rank) ?? []);
  const sum = (name: 'checksumErrors' | 'repaired' | 'ioErrors'): number => own.reduce((total, device) => total + Number(device[name]), 0);
  return own.length === 0 ? {} : { errors: { checksum: sum('checksumErrors'), repaired: sum('repaired'), io: sum('ioErrors') } };
}

function spaceWarning({ membership }: DiskRecord, { label, tiers, activeTargets, disabledTargets }: PoolInfo): string[] {
  const data = tiers?.at(-1);
  if (!data || disabledTargets > 0 || !exceedsRebuild(data, activeTargets / membership.targets, membership)) return [];
  return [
    `pool ${label} stores more than the other disks can take when one fails, so it would have no redundancy until that is replaced: resize it, add a disk, or delete data`,
  ];
}

function toleranceOf({ membership }: DiskRecord, disks: readonly DiskFacts[], pools: readonly PoolReport[] | undefined): number {
  const members = disks.map(({ slot, problem }) => ({ ...(membership.members[slot] as Member), problem }));
  const out = members.filter(
    ({ isAdded, replaces, state, problem }) => !isAdded && !replaces && (state !== 'active' || problem !== undefined),
  );
  if (!pools) return out.length === 0 ? 1 : 0;
  const ofPool = ({ info }: PoolReport): number => {
    // The pool notices a failure some seconds later.
    if (!info?.health || out.some(({ rank = -1 }) => info.enabledRanks?.has(rank))) return 0;
    const { containers, serviceFailures, managementFailures = 0 } = info.health;
    // A service of two replicas is restored from either, because each has all that was committed.
    const isMirrored = info.serviceRanks.length === 2 && !out.some(({ rank = -1 }) => info.serviceRanks.includes(rank));
    const database = members.length - out.length === 2 ? 1 : managementFailures;
    return Math.min(isMirrored ? 1 : serviceFailures, database, ...containers.map(({ failures }) => failures));
  };
  return Math.max(0, Math.min(...pools.map(ofPool)));
}
