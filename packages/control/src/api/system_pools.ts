import { unaryMethod } from '@daos/proto';
import { DaosResp } from '@daos/proto/mgmt/svc';
import {
  SystemCleanupReq,
  SystemCleanupResp,
  SystemDrainReq,
  SystemDrainResp,
  SystemRebuildManageReq,
  SystemRebuildManageResp,
  SystemSelfHealEvalReq,
  type PoolRanksResp,
  type PoolRebuildManageResult,
  type SystemCleanupResp_CleanupResult,
} from '@daos/proto/mgmt/system';

import type { ControlClient, ControlOptions } from './control_client.js';
import { canRetryPool } from './pool.js';
import type { MemberSelection } from './system.js';

const DRAIN = unaryMethod('/mgmt.MgmtSvc/SystemDrain', SystemDrainReq, SystemDrainResp);
const CLEANUP = unaryMethod('/mgmt.MgmtSvc/SystemCleanup', SystemCleanupReq, SystemCleanupResp);
const REBUILD = unaryMethod('/mgmt.MgmtSvc/SystemRebuildManage', SystemRebuildManageReq, SystemRebuildManageResp);
const SELF_HEAL = unaryMethod('/mgmt.MgmtSvc/SystemSelfHealEval', SystemSelfHealEvalReq, DaosResp);

/** What can be told to the rebuild of pools, with its number on the wire. */
export const REBUILD_OPERATIONS = { start: 1, stop: 2 } as const;
export type RebuildOperation = keyof typeof REBUILD_OPERATIONS;

/**
 * Drains ranks in all pools that use them, or with `reintegrate` takes them back where they are disabled. Without `force`, nothing is
 * drained if that would lower the redundancy of stored data: the result then has only the pools that refuse.
 */
export async function systemDrain(
  client: ControlClient,
  drain: MemberSelection & { reintegrate?: boolean; force?: boolean },
  options: ControlOptions = {},
): Promise<PoolRanksResp[]> {
  const { ranks = '', hosts = '', reintegrate = false, force = false } = drain;
  const message = SystemDrainReq.fromPartial({ sys: client.sys, ranks, hosts, reint: reintegrate, force });
  return (await client.callMs('SystemDrainReq', DRAIN, message, options)).responses;
}

/** Closes the pool handles that a client machine left open. */
export async function systemCleanup(
  client: ControlClient,
  machine: string,
  options: ControlOptions = {},
): Promise<SystemCleanupResp_CleanupResult[]> {
  const message = SystemCleanupReq.fromPartial({ sys: client.sys, machine });
  return (await client.callMs('SystemCleanupReq', CLEANUP, message, options)).results;
}

/** Starts or stops the rebuild of every pool; one result for each. */
export async function systemRebuild(
  client: ControlClient,
  operation: RebuildOperation,
  params: { force?: boolean } = {},
  options: ControlOptions = {},
): Promise<PoolRebuildManageResult[]> {
  const message = SystemRebuildManageReq.fromPartial({
    sys: client.sys,
    opCode: REBUILD_OPERATIONS[operation],
    force: params.force ?? false,
  });
  return (await client.callMs('SystemRebuildManageReq', REBUILD, message, options)).results;
}

/** Lets the system do now what its self-healing policy says about ranks that are gone. */
export async function systemSelfHealEval(client: ControlClient, options: ControlOptions = {}): Promise<void> {
  const message = SystemSelfHealEvalReq.fromPartial({ sys: client.sys });
  await client.callMs('SystemSelfHealEvalReq', SELF_HEAL, message, { ...options, canRetry: canRetryPool });
}
