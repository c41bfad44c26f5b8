import { dsContCheckDrain } from '@daos/container/internal';
import { MgmtMethod } from '@daos/drpc';
import type { Xstream } from '@daos/engine';
import {
  dsPoolSvcDrain,
  dsPoolSvcEvalSelfHeal,
  dsPoolSvcExclude,
  dsPoolSvcRebuildStart,
  dsPoolSvcRebuildStop,
  dsPoolSvcRetire,
  dsPoolSvcUpgrade,
} from '@daos/pool/ds';
import type { RankTargets } from '@daos/pool/rpc';
import {
  PoolDrainReq,
  PoolDrainResp,
  PoolExcludeReq,
  PoolExcludeResp,
  PoolExtendReq,
  PoolExtendResp,
  PoolRebuildStartReq,
  PoolRebuildStopReq,
  PoolReintReq,
  PoolReintResp,
  PoolResizeReq,
  PoolResizeResp,
  PoolScrubReq,
  PoolScrubResp,
  PoolSelfHealEvalReq,
  PoolUpgradeReq,
} from '@daos/proto/mgmt/pool';
import { PoolReplaceReq, PoolReplaceResp } from '@daos/proto/mgmt/replace';
import { PoolRetireReq, PoolRetireResp } from '@daos/proto/mgmt/retire';
import { DaosResp } from '@daos/proto/mgmt/svc';

import { drpcMethod, type DrpcMethod } from './dispatch.js';
import { svcTarget } from './pool_call.js';
import { mgmtPoolExtend, mgmtPoolReint, mgmtPoolReplace } from './pool_members.js';
import { mgmtPoolResize } from './pool_resize.js';
import { poolRollbackMethod } from './pool_rollback.js';
import { poolScrub } from './scrub_call.js';

/** dRPC methods that change which ranks and targets a pool uses, and what follows from that; by method id. */
export function memberMethods(xs: Xstream): ReadonlyMap<number, DrpcMethod> {
  return new Map<number, DrpcMethod>([
    [
      MgmtMethod.POOL_EXCLUDE,
      drpcMethod('POOL_EXCLUDE', PoolExcludeReq, PoolExcludeResp, async (request) => {
        await dsPoolSvcExclude(xs, svcTarget(request), [rankTargets(request)], { force: request.force });
        return {};
      }),
    ],
    [
      MgmtMethod.POOL_DRAIN,
      drpcMethod('POOL_DRAIN', PoolDrainReq, PoolDrainResp, async (request) => {
        const { rank, allRanks, targetIdx, force, dryRun } = request;
        if (!force) await dsContCheckDrain(xs, svcTarget(request), { rank, allRanks, targets: targetIdx });
        if (!dryRun) await dsPoolSvcDrain(xs, svcTarget(request), [rankTargets(request)]);
        return {};
      }),
    ],
    [
      MgmtMethod.POOL_RETIRE,
      drpcMethod('POOL_RETIRE', PoolRetireReq, PoolRetireResp, (request) =>
        dsPoolSvcRetire(xs, svcTarget(request), request.ranks, request.dryRun),
      ),
    ],
    [
      MgmtMethod.POOL_REINT,
      drpcMethod('POOL_REINT', PoolReintReq, PoolReintResp, async (request) => {
        await mgmtPoolReint(xs, svcTarget(request), [rankTargets(request)], request.tierBytes);
        return {};
      }),
    ],
    [
      MgmtMethod.POOL_EXTEND,
      drpcMethod('POOL_EXTEND', PoolExtendReq, PoolExtendResp, async (request) => {
        await mgmtPoolExtend(xs, svcTarget(request), request);
        return { tierBytes: request.tierBytes };
      }),
    ],
    [
      MgmtMethod.POOL_REPLACE,
      drpcMethod('POOL_REPLACE', PoolReplaceReq, PoolReplaceResp, (request) => mgmtPoolReplace(xs, svcTarget(request), request)),
    ],
    [MgmtMethod.POOL_RESIZE, drpcMethod('POOL_RESIZE', PoolResizeReq, PoolResizeResp, (request) => mgmtPoolResize(xs, request))],
    [MgmtMethod.POOL_ROLLBACK, poolRollbackMethod(xs)],
    [
      MgmtMethod.POOL_UPGRADE,
      drpcMethod('POOL_UPGRADE', PoolUpgradeReq, DaosResp, async (request) => {
        await dsPoolSvcUpgrade(xs, svcTarget(request));
        return {};
      }),
    ],
    [
      MgmtMethod.POOL_REBUILD_START,
      drpcMethod('POOL_REBUILD_START', PoolRebuildStartReq, DaosResp, async (request) => {
        await dsPoolSvcRebuildStart(xs, svcTarget(request));
        return {};
      }),
    ],
    [
      MgmtMethod.POOL_REBUILD_STOP,
      drpcMethod('POOL_REBUILD_STOP', PoolRebuildStopReq, DaosResp, async (request) => {
        await dsPoolSvcRebuildStop(xs, svcTarget(request), { force: request.force });
        return {};
      }),
    ],
    [MgmtMethod.POOL_SCRUB, drpcMethod('POOL_SCRUB', PoolScrubReq, PoolScrubResp, (request) => poolScrub(xs, request))],
    [
      MgmtMethod.POOL_SELF_HEAL_EVAL,
      drpcMethod('POOL_SELF_HEAL_EVAL', PoolSelfHealEvalReq, DaosResp, async (request) => {
        await dsPoolSvcEvalSelfHeal(xs, svcTarget(request), request.sysPropVal);
        return {};
      }),
    ],
  ]);
}

/** No indices mean all targets of the rank. */
function rankTargets({ rank, targetIdx }: { rank: number; targetIdx: readonly number[] }): RankTargets {
  return { rank, targets: targetIdx };
}
