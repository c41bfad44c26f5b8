import { TAG_SYSTEM, type RpcCaller } from '@daos/cart';
import { isDaosError, type Uuid } from '@daos/common';
import type { RdbReplicaId } from '@daos/rdb';

import { RSVC_QUERY, RSVC_START, RSVC_STOP } from '../../replica_rpc.js';

const TIMEOUT_MS = 30_000;
const QUERY_TIMEOUT_MS = 3000;

/** `unknown`: the rank does not respond. */
export type ReplicaStatus = 'running' | 'stopped' | 'missing' | 'unknown';

export interface ReplicaStart {
  /** All of a new service; empty where the leader is going to add this one. */
  readonly replicas: readonly RdbReplicaId[];
  readonly callerTerm?: number | undefined;
  readonly capacityBytes?: number | undefined;
  readonly campaigns?: boolean;
  readonly signal?: AbortSignal;
}

/** Makes a replica on its rank and starts it. One that is there already is fine. Resolves to whether it is new. */
export async function replicaCreate(
  caller: RpcCaller,
  id: Uuid,
  { rank, generation }: RdbReplicaId,
  { replicas, callerTerm, capacityBytes, campaigns = false, signal }: ReplicaStart,
): Promise<boolean> {
  const input = {
    id,
    create: true,
    generation,
    replicas,
    campaigns,
    ...(callerTerm === undefined ? {} : { callerTerm }),
    ...(capacityBytes === undefined ? {} : { capacityBytes }),
  };
  try {
    const { output } = await caller.call({ rank, tag: TAG_SYSTEM }, RSVC_START, input, {
      timeoutMs: TIMEOUT_MS,
      ...(signal ? { signal } : {}),
    });
    return output.isNew;
  } catch (error) {
    if (isDaosError(error, 'ALREADY')) return false;
    throw error;
  }
}

export async function replicaStatus(caller: RpcCaller, id: Uuid, rank: number): Promise<ReplicaStatus> {
  try {
    const { output } = await caller.call({ rank, tag: TAG_SYSTEM }, RSVC_QUERY, { id }, { timeoutMs: QUERY_TIMEOUT_MS });
    if (output.isRunning) return 'running';
    return output.isStored ? 'stopped' : 'missing';
  } catch (error) {
    if (isDaosError(error)) return 'unknown';
    throw error;
  }
}

/** Removes a replica, or an older one, from its rank; none there is success. */
export async function replicaDestroy(caller: RpcCaller, id: Uuid, { rank, generation }: RdbReplicaId, callerTerm?: number): Promise<void> {
  const input = { id, destroy: true, generation, ...(callerTerm === undefined ? {} : { callerTerm }) };
  await caller.call({ rank, tag: TAG_SYSTEM }, RSVC_STOP, input, { timeoutMs: TIMEOUT_MS });
}

/**
 * Makes all replicas of a new service; returns those that are new. The last one to start campaigns, so that nobody waits for
 * an election. When one fails, the new ones go.
 */
export async function replicasCreate(caller: RpcCaller, id: Uuid, replicas: readonly RdbReplicaId[]): Promise<RdbReplicaId[]> {
  const made: RdbReplicaId[] = [];
  const make = async (replica: RdbReplicaId, campaigns: boolean) => {
    if (await replicaCreate(caller, id, replica, { replicas, campaigns })) made.push(replica);
  };
  const others = await Promise.allSettled(replicas.slice(0, -1).map((replica) => make(replica, false)));
  try {
    for (const result of others) if (result.status === 'rejected') throw result.reason;
    for (const last of replicas.slice(-1)) await make(last, others.length > 0);
    return made;
  } catch (error) {
    await replicasDestroy(caller, id, made);
    throw error;
  }
}

/** Removes those that can be reached. */
export async function replicasDestroy(caller: RpcCaller, id: Uuid, replicas: readonly RdbReplicaId[]): Promise<void> {
  await Promise.allSettled(replicas.map((replica) => replicaDestroy(caller, id, replica)));
}
