import type { PoolInfo } from '@daos/control';
import { shellWord } from '@daos/gurt/internal';
import type { PoolScrubResp } from '@daos/proto/mgmt/pool';

import type { SystemFolder } from '../folder.js';
import { replaceCommand, resumeCommand } from './disk_servers.js';
import type { Member } from './label.js';
import { isMirror, isUnfinished, survivorOf } from './membership.js';
import { spaceOf } from './paths.js';
import { probe, problemOf, writeProblem, type Probe } from './probe.js';
import { Ranks, type DiskPool } from './ranks.js';
import { nameOf, readRecord, type DiskRecord } from './record.js';

export const PROBE_TIMEOUT_MS = 5_000;

export interface DiskStatus {
  readonly path: string;
  /** `stopped`: intact, but the pool does not respond. `down`: readable, but its rank is out of service. */
  readonly state: 'ok' | 'stopped' | 'rebuilding' | 'down' | 'missing' | 'failed';
  /** Why it is missing or has failed. */
  readonly problem?: string;
  readonly free_bytes: number | null;
  readonly total_bytes: number | null;
  /** Only if the pool has counted any. */
  readonly errors?: { readonly checksum: number; readonly repaired: number; readonly io: number };
}

export type DeviceErrors = PoolScrubResp['devices'];

export interface DiskReport {
  readonly disks: readonly DiskStatus[];
  /** Further disks that can fail without a loss of data. */
  readonly failures_tolerated: number;
  readonly next: string | null;
}

/**
 * Undefined for a system without `--disk`. `info` is a query with health, space, rebuild, and the disabled and dead engines; undefined if
 * that has failed.
 */
export async function diskReport(
  folder: SystemFolder,
  info: PoolInfo | undefined,
  errors: DeviceErrors = [],
): Promise<DiskReport | undefined> {
  const record = readRecord(folder.dir);
  if (!record) return undefined;
  const pool = info?.rebuild?.state === 'busy' || info?.rebuild?.degraded ? await withFilling(folder, info).catch(() => info) : info;
  const disks = await Promise.all(
    record.membership.members.map(async (member, slot) => {
      const path = nameOf(record, slot);
      const outage = record.outages?.[slot];
      const status = statusOf(
        path,
        member,
        record.places[slot] ? await probe(path, PROBE_TIMEOUT_MS) : undefined,
        pool,
        // A stopped system does not record a repair.
        pool || outage === undefined ? outage : await writeProblem(path, PROBE_TIMEOUT_MS),
      );
      const own = errors.find(({ rank }) => rank === member.rank);
      if (!own) return status;
      return { ...status, errors: { checksum: Number(own.checksumErrors), repaired: Number(own.repaired), io: Number(own.ioErrors) } };
    }),
  );
  return { disks, failures_tolerated: toleranceOf(record, disks, pool), next: nextCommand(folder, record, disks, pool) };
}

/** Throws unless all disks are in use: one that is out would return with its former size. */
export function checkResizable(dir: string): void {
  const record = readRecord(dir);
  const slot = record?.membership.members.findIndex(({ state }, each) => state !== 'active' || record.outages?.[each]) ?? -1;
  if (record && slot >= 0) throw new Error(`the disk ${nameOf(record, slot)} is not in service: bring it back or replace it first`);
}

export function isServing({ state, rank = -1 }: Member, { disabledRanks, deadRanks, fillingRanks }: DiskPool): boolean {
  return state === 'active' && !disabledRanks?.has(rank) && !deadRanks?.has(rank) && !fillingRanks?.includes(rank);
}

async function withFilling(folder: SystemFolder, pool: PoolInfo): Promise<DiskPool> {
  using ranks = await Ranks.connect(folder.controlConfig, AbortSignal.timeout(PROBE_TIMEOUT_MS));
  return await ranks.withFilling(pool);
}

function statusOf(path: string, member: Member, found: Probe | undefined, pool: DiskPool | undefined, outage?: string): DiskStatus {
  const problem = problemOf(member, found) ?? outage;
  if (problem !== undefined) {
    const isMissing = !found || found.content === 'absent' || found.content === 'empty';
    return { path, state: isMissing ? 'missing' : 'failed', problem, free_bytes: null, total_bytes: null };
  }
  const { freeBytes = null, totalBytes = null } = spaceOf(path) ?? {};
  return { path, state: stateOf(member, pool), free_bytes: freeBytes, total_bytes: totalBytes };
}

function stateOf(member: Member, pool: DiskPool | undefined): DiskStatus['state'] {
  if (!pool) return 'stopped';
  if (isUnfinished(member) || pool.fillingRanks?.includes(member.rank ?? -1)) return 'rebuilding';
  return isServing(member, pool) ? 'ok' : 'down';
}

function toleranceOf({ membership }: DiskRecord, disks: readonly DiskStatus[], pool: PoolInfo | undefined): number {
  const { members } = membership;
  const out = members.filter((member, slot) => !member.isAdded && (member.state !== 'active' || disks[slot]?.problem !== undefined));
  if (!pool?.health) return out.length === 0 ? 1 : 0;
  // The pool notices a failure some seconds later.
  if (out.some(({ rank = -1 }) => !pool.disabledRanks?.has(rank))) return 0;
  const { containers, serviceFailures, managementFailures = 0 } = pool.health;
  // A mirror restores its services from either replica.
  const services = isMirror(membership) ? pool.serviceRanks.length - 1 : Math.min(serviceFailures, managementFailures);
  return Math.max(0, Math.min(services, ...containers.map(({ failures }) => failures)));
}

function nextCommand(
  { controlConfig }: SystemFolder,
  record: DiskRecord,
  disks: readonly DiskStatus[],
  pool: PoolInfo | undefined,
): string | null {
  const { dir, membership } = record;
  if (!pool) {
    const intact = [...disks.keys()].filter((slot) => disks[slot]?.problem === undefined);
    const survivor = survivorOf(membership, intact);
    return survivor === undefined ? `daos_local start --dir ${shellWord(dir)}` : resumeCommand(dir, nameOf(record, survivor));
  }
  const broken = disks.findIndex(({ problem }) => problem !== undefined);
  const slot = broken >= 0 || pool.rebuild?.state === 'busy' ? broken : membership.members.findIndex(isUnfinished);
  if (slot >= 0) return replaceCommand(dir, nameOf(record, slot));
  if (disks.every(({ state }) => state === 'ok')) return null;
  // The pool's other advice is for a cluster: here, servers are started without a command.
  const advice = pool.health?.problems.find(({ command }) => /^dmg pool (reintegrate|query)/.test(command));
  return (
    advice?.command.replace('dmg', () => `dmg -o ${shellWord(controlConfig)}`) ??
    `daos_local status --dir ${shellWord(dir)}  # again, until the disk has caught up`
  );
}
