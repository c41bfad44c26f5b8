import { Retry, isDaosError, pause } from '@daos/common';
import { describeError, type Fault } from '@daos/control';
import { MgmtMethod } from '@daos/drpc';
import { unaryMethod } from '@daos/proto';
import { PoolRollbackReq, PoolRollbackResp } from '@daos/proto/mgmt/rollback';

import type { ServerContext } from '../../context.js';
import { faultDataPlaneNotStarted, faultPoolReconciling, faultPoolRolledBack } from '../../faults.js';
import type { UnaryHandler } from '../../grpc/chain.js';
import { isUnattended } from '../../replica/rollback.js';
import { isAvailable } from '../../system/member.js';
import { isEngineAnswer } from '../engine_answer.js';

const ENGINE_TIMEOUT_MS = 60_000;
/** A pool is examined at this interval while its service does not reply. */
const PROBE_MS = 3_000;

const ENGINE_ROLLBACK = unaryMethod('/ctl.CtlSvc/EngineRollback', PoolRollbackReq, PoolRollbackResp);

/** Reports or accepts the rollback of a pool, through the first engine that has the pool. It needs no pool service. */
export async function poolRollback(context: ServerContext, request: PoolRollbackReq, signal: AbortSignal): Promise<PoolRollbackResp> {
  const { ms, transport } = context;
  const db = request.dryRun ? ms.requireReplica() : ms.requireLeader();
  const pool = db.findReadyPool(request.id);
  const absentRanks = db.state.members.filter(({ state }) => state === 'AdminExcluded').map(({ rank }) => rank);
  const members = [...new Set([...pool.replicas, ...pool.ranks])].flatMap((rank) => db.state.memberByRank(rank) ?? []);
  let problem = 'none of its ranks has joined; run `dmg system start`';
  for (const { rank, address } of members.filter(isAvailable)) {
    const filled = { ...request, id: pool.uuid, rank, absentRanks };
    try {
      if (address === ms.ownAddress) return await engineRollback(context, filled, signal);
      return await transport.call(address, ENGINE_ROLLBACK, filled, { timeoutMs: ENGINE_TIMEOUT_MS, signal });
    } catch (error) {
      if (signal.aborted || (isEngineAnswer(error) && !isDaosError(error, 'NONEXIST'))) throw error;
      problem = `rank ${rank}: ${describeError(error)}`;
    }
  }
  return PoolRollbackResp.fromPartial({ state: 'unverified', problem });
}

/** Passes the request to an engine of this host. */
export async function engineRollback({ harness }: ServerContext, request: PoolRollbackReq, signal: AbortSignal): Promise<PoolRollbackResp> {
  const engine = harness.instances.find(({ rank }) => rank === request.rank)?.requireClient();
  if (!engine) throw faultDataPlaneNotStarted();
  const limits = { timeoutMs: ENGINE_TIMEOUT_MS, signal };
  const response = await engine.call(MgmtMethod.POOL_ROLLBACK, PoolRollbackReq, request, PoolRollbackResp, limits);
  return { ...response, isUnattended: isUnattended() };
}

/** Makes a read-only call to a pool's service fail with the remedy, instead of timing out, if a rollback has taken its quorum. */
export function explainingRollback<Req extends { sys: string; id: string }, Resp>(
  context: ServerContext,
  handler: UnaryHandler<Req, Resp>,
): UnaryHandler<Req, Resp> {
  return async (request, call) => {
    const settled = new AbortController();
    const signal = AbortSignal.any([call.signal, settled.signal]);
    const probe = async (limit: AbortSignal): Promise<void> => {
      const fault = await rollbackFault(context, request, limit).catch(() => undefined);
      if (fault) throw fault;
    };
    const watch = async (): Promise<never> => {
      for (;;) {
        await pause(PROBE_MS, signal);
        signal.throwIfAborted();
        await probe(signal);
      }
    };
    try {
      return await Promise.race([handler(request, { ...call, signal }), watch()]);
    } catch (error) {
      if (Retry.isSystemSettling(error)) await probe(AbortSignal.timeout(PROBE_MS));
      throw error;
    } finally {
      settled.abort();
    }
  };
}

async function rollbackFault(
  context: ServerContext,
  { sys, id }: { sys: string; id: string },
  signal: AbortSignal,
): Promise<Fault | undefined> {
  const report = await poolRollback(context, PoolRollbackReq.fromPartial({ sys, id, dryRun: true }), signal);
  const { label, uuid, replicas } = context.ms.requireReplica().findPool(id);
  const voting = report.ranks.filter(({ rank, state }) => state === 'current' && replicas.includes(rank));
  const isBlocked = report.state === 'rolledBack' && 2 * voting.length <= replicas.length;
  if (report.state === 'reconciling' || (isBlocked && report.isUnattended)) return faultPoolReconciling(label || uuid);
  return isBlocked ? faultPoolRolledBack(label || uuid) : undefined;
}
