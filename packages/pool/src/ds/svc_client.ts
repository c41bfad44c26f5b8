import { DaosError, PoolProp, isDaosError, poolMapBuild, type Uuid } from '@daos/common';
import type { Xstream } from '@daos/engine';

import { infoFromWire, rebuildFromWire, targetInfoFromWire } from '../info_wire.js';
import { propsFromWire, propsToWire } from '../props_wire.js';
import {
  POOL_ACL_DELETE,
  POOL_ACL_UPDATE,
  POOL_CREATE,
  POOL_EVICT,
  POOL_LIST_CONT,
  POOL_PROP_GET,
  POOL_PROP_SET,
  POOL_QUERY,
  POOL_QUERY_INFO,
  POOL_REBUILD_QUERY,
} from '../rpc.js';
import { PoolQueryBit, type PoolContainer, type PoolQueryResult, type PoolTargetInfo, type PropEntry } from '../types.js';
import type { PoolAcl, PoolEvictParams, PoolSvcCreateParams, PoolSvcTarget, PoolTgtCreateParams } from './api.js';
import { mirrorsServices, planReplicas, replicaCountOf } from './replicas/replica_plan.js';
import { replicasCreate, replicasDestroy } from './replicas/remote.js';
import { svcCall } from './svc_call.js';
import { POOL_SYSTEM } from './system.js';

const SVC_REDUN_FAC_DEFAULT = 2;

/* All of these run in the system xstream of any engine; the pool's service may be on another one. */

/** Creates the pool's storage on this engine's targets; a complete one is left as it is. DER_NOSPACE, DER_AGAIN. */
export async function dsPoolTgtCreate(xs: Xstream, params: PoolTgtCreateParams): Promise<void> {
  await xs.tls(POOL_SYSTEM).createTargets(params);
}

/** Removes the pool's storage, and its service replica, from this engine. Nothing there is success. */
export async function dsPoolTgtDestroy(xs: Xstream, poolUuid: Uuid): Promise<void> {
  await xs.tls(POOL_SYSTEM).destroyTargets(poolUuid);
}

/**
 * Creates the pool service, replicated as its redundancy factor asks for and its ranks allow; one that exists is left as it
 * is. Storage must be there. Returns where its replicas are.
 */
export async function dsPoolSvcCreate(xs: Xstream, params: PoolSvcCreateParams): Promise<{ svcRanks: number[]; leaderRank: number }> {
  const system = xs.tls(POOL_SYSTEM);
  const { caller } = system;
  const { poolUuid, timeoutMs, label, acl, owner, group, ranks, targetsPerRank, faultDomains = [] } = params;
  // its replicas may have moved since: others beside them would be a service of their own
  const existing = system.serviceRecord(poolUuid);
  if (existing) return { svcRanks: [...existing.svcRanks], leaderRank: existing.leaderRank };
  const { svcRanks, props } = chooseReplicas(xs, params);
  const replicas = svcRanks.map((rank, i) => ({ rank, generation: i + 1 }));
  const made = await replicasCreate(caller, poolUuid, replicas);
  const pool = { poolUuid, svcRanks, timeoutMs };
  try {
    await svcCall(xs, pool, POOL_CREATE, {
      ranks,
      targetsPerRank,
      owner,
      group,
      faultDomains,
      props: propsToWire(props),
      ...(label === undefined ? {} : { label }),
      ...(acl === undefined ? {} : { acl }),
    });
    const { leaderRank } = await dsPoolSvcQuery(xs, pool, 0);
    return { svcRanks, leaderRank };
  } catch (error) {
    // The caller removes the pool's storage, and with it what this may leave.
    await replicasDestroy(caller, poolUuid, made);
    throw error;
  }
}

/** Ranks for the replicas, and the properties with the redundancy factor that keeps them so many. */
function chooseReplicas(
  xs: Xstream,
  { poolUuid, ranks, targetsPerRank, faultDomains = [], svcRanks, svcReplicas, props }: PoolSvcCreateParams,
): { readonly svcRanks: number[]; readonly props: readonly PropEntry[] } {
  const count = svcRanks?.length ?? svcReplicas;
  const given = props.find(({ number }) => number === PoolProp.SVC_REDUN_FAC);
  const factor = count === undefined ? Number(given?.value ?? SVC_REDUN_FAC_DEFAULT) : Math.floor((count - 1) / 2);
  const others = props.filter((prop) => prop !== given);
  const all = [...others, { number: PoolProp.SVC_REDUN_FAC, value: BigInt(factor) }];
  if (svcRanks) return { svcRanks: [...svcRanks].sort((a, b) => a - b), props: all };
  const { add } = planReplicas({
    map: poolMapBuild({ ranks, targetsPerRank, ...(faultDomains.length > 0 ? { faultDomains } : {}) }),
    replicas: [],
    self: undefined,
    count: replicaCountOf(factor),
    mirrors: mirrorsServices(),
    isAlive: (rank) => xs.group.has(rank),
    seed: Number.parseInt(poolUuid.slice(0, 8), 16),
  });
  if (add.length === 0) throw new DaosError('INVAL', `pool ${poolUuid} has no rank for its service`);
  return { svcRanks: [...add], props: all };
}

/**
 * Prepares a destroy: refuses with DER_BUSY while handles are open (unless `force`) or containers exist (unless
 * `recursive` or `force`), then evicts all handles and lets nobody connect. The replicas go with dsPoolTgtDestroy.
 * A service that is nowhere has nothing to refuse.
 */
export async function dsPoolSvcDestroy(xs: Xstream, pool: PoolSvcTarget, options: { force: boolean; recursive: boolean }): Promise<void> {
  try {
    await svcCall(xs, pool, POOL_EVICT, { handles: [], destroy: true, ...options });
  } catch (error) {
    if (!isDaosError(error, 'NOTREPLICA')) throw error;
  }
}

/** `bits`: PoolQueryBit, all by default. */
export async function dsPoolSvcQuery(xs: Xstream, pool: PoolSvcTarget, bits: number = PoolQueryBit.ALL): Promise<PoolQueryResult> {
  const { info } = await svcCall(xs, pool, POOL_QUERY, { bits, mapVersion: MAP_NOT_WANTED });
  if ((bits & PoolQueryBit.REBUILD_STATUS) === 0) return infoFromWire(info);
  return infoFromWire(info, rebuildFromWire(await svcCall(xs, pool, POOL_REBUILD_QUERY, {})));
}

/** All properties when no numbers are listed. */
export async function dsPoolSvcGetProp(xs: Xstream, pool: PoolSvcTarget, numbers: readonly number[] = []): Promise<PropEntry[]> {
  return propsFromWire((await svcCall(xs, pool, POOL_PROP_GET, { numbers })).props);
}

/** DER_INVAL for bad properties, DER_NO_PERM for those fixed at creation. */
export async function dsPoolSvcSetProp(xs: Xstream, pool: PoolSvcTarget, props: readonly PropEntry[]): Promise<void> {
  await svcCall(xs, pool, POOL_PROP_SET, { props: propsToWire(props) });
}

/** The ACL with the owners. */
export async function dsPoolSvcGetAcl(xs: Xstream, pool: PoolSvcTarget): Promise<PoolAcl> {
  const props = await dsPoolSvcGetProp(xs, pool, [PoolProp.ACL, PoolProp.OWNER, PoolProp.OWNER_GROUP]);
  const value = (number: number): PropEntry['value'] | undefined => props.find((prop) => prop.number === number)?.value;
  const entries = value(PoolProp.ACL);
  return {
    entries: Array.isArray(entries) ? (entries as readonly string[]) : [],
    owner: String(value(PoolProp.OWNER)),
    group: String(value(PoolProp.OWNER_GROUP)),
  };
}

/** Replaces the ACL; returns it as it is afterwards. DER_INVAL for a bad entry. */
export function dsPoolSvcOverwriteAcl(xs: Xstream, pool: PoolSvcTarget, entries: readonly string[]): Promise<PoolAcl> {
  return svcCall(xs, pool, POOL_ACL_UPDATE, { entries, overwrite: true });
}

/** Merges entries into the ACL; returns it as it is afterwards. */
export function dsPoolSvcUpdateAcl(xs: Xstream, pool: PoolSvcTarget, entries: readonly string[]): Promise<PoolAcl> {
  return svcCall(xs, pool, POOL_ACL_UPDATE, { entries, overwrite: false });
}

/** `principal`: `OWNER@`, `GROUP@`, `EVERYONE@`, `u:name@` or `g:name@`. DER_NONEXIST when it has no entry. */
export function dsPoolSvcDeleteAcl(xs: Xstream, pool: PoolSvcTarget, principal: string): Promise<PoolAcl> {
  return svcCall(xs, pool, POOL_ACL_DELETE, { principal });
}

/** Returns the number of handles evicted. */
export async function dsPoolSvcEvict(xs: Xstream, pool: PoolSvcTarget, params: PoolEvictParams): Promise<number> {
  const { handles = [], machine } = params;
  const body = {
    handles,
    destroy: false,
    force: false,
    recursive: false,
    ...(machine === undefined ? {} : { machine }),
  };
  return (await svcCall(xs, pool, POOL_EVICT, body)).count;
}

export async function dsPoolSvcListContainers(xs: Xstream, pool: PoolSvcTarget): Promise<PoolContainer[]> {
  const { containers } = await svcCall(xs, pool, POOL_LIST_CONT, {});
  return containers.map(({ uuid, label }) => ({ uuid, label }));
}

/** All targets of the rank when none are listed. DER_NONEXIST for an unknown rank or target. */
export async function dsPoolQueryTargets(
  xs: Xstream,
  pool: PoolSvcTarget,
  rank: number,
  targets: readonly number[] = [],
): Promise<PoolTargetInfo[]> {
  return (await svcCall(xs, pool, POOL_QUERY_INFO, { rank, targets })).infos.map(targetInfoFromWire);
}

const MAP_NOT_WANTED = 0xffff_ffff;
