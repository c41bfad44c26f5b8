import { DaosError } from '@daos/common';
import { MgmtMethod } from '@daos/drpc';
import type { HostActivityReq } from '@daos/proto/ctl/activity';
import type { CartCtlReq } from '@daos/proto/ctl/cart_ctl';
import type { NetworkScanReq } from '@daos/proto/ctl/network';
import type { RanksReq } from '@daos/proto/ctl/ranks';
import type { SetLogMasksReq } from '@daos/proto/ctl/server';
import type { SmdManageReq, SmdQueryReq } from '@daos/proto/ctl/smd';
import type { NvmeAddDeviceReq, NvmeRebindReq, StorageFormatReq, StorageScanReq } from '@daos/proto/ctl/storage';
import type { CollectLogReq } from '@daos/proto/ctl/support';
import { ACLResp, DeleteACLReq, GetACLReq, ModifyACLReq } from '@daos/proto/mgmt/acl';
import {
  ListContReq,
  ListContResp,
  PoolEvictReq,
  PoolEvictResp,
  PoolGetPropReq,
  PoolGetPropResp,
  PoolQueryTargetReq,
  PoolQueryTargetResp,
  PoolUpgradeReq,
  type ListPoolsReq,
  type ListPoolsResp,
  type PoolCreateReq,
  type PoolDestroyReq,
  PoolScrubReq,
  PoolScrubResp,
} from '@daos/proto/mgmt/pool';
import type { StorageSurveyReq } from '@daos/proto/mgmt/recover';
import type { DatabaseRollbackReq, PoolRollbackReq } from '@daos/proto/mgmt/rollback';
import {
  DaosResp,
  type GetAttachInfoReq,
  type JoinReq,
  type JoinResp,
  type FabricSecretReq,
  type FabricSecretResp,
  type LeaderQueryReq,
  type LeaderQueryResp,
} from '@daos/proto/mgmt/svc';
import type {
  SystemCleanupReq,
  SystemExcludeReq,
  SystemGetAttrReq,
  SystemGetPropReq,
  SystemQueryReq,
  SystemSetAttrReq,
  SystemStartReq,
  SystemStopReq,
} from '@daos/proto/mgmt/system';
import type { RaftAck, RaftHello, RaftPacket } from '@daos/proto/raft/transport';
import type { ClusterEventReq, ClusterEventResp } from '@daos/proto/shared/event';

import type { ServerContext } from '../context.js';
import { setEngineLogMasks } from '../ctl/log_masks.js';
import { cartCtl } from '../ctl/cart_ctl.js';
import { collectLog } from '../ctl/collect_log.js';
import { hostActivity } from '../ctl/host_activity.js';
import { networkScan } from '../ctl/network_scan.js';
import { findDevices, nvmeAddDevice, nvmeRebind } from '../ctl/hotplug.js';
import { smdManage, smdQuery } from '../ctl/smd.js';
import { storageFormat } from '../ctl/storage_format.js';
import { storageScan } from '../ctl/storage_scan.js';
import { attachInfo } from '../mgmt/attach_info.js';
import { withChecker } from '../mgmt/check/handlers.js';
import type { PoolCreator } from '../mgmt/pools/create.js';
import { destroyPool } from '../mgmt/pools/destroy.js';
import { forwardToPool, setPoolProp } from '../mgmt/pools/forward.js';
import { setContainerOwner } from '../mgmt/container_owner.js';
import { byHostName } from '../mgmt/host_names.js';
import { isReportOfCopy } from '../mgmt/copied_storage.js';
import { joinSystem } from '../mgmt/join_system.js';
import { queryPool } from '../mgmt/pools/query.js';
import { poolRankHandlers } from '../mgmt/pools/ranks.js';
import { resizePool } from '../mgmt/pools/resize.js';
import { engineRollback, poolRollback } from '../mgmt/pools/rollback.js';
import { replaceRank } from '../mgmt/replace/command.js';
import { Replacer } from '../mgmt/replace/replacer.js';
import { storageSurvey } from '../mgmt/recover/survey.js';
import { evalPoolSelfHeal, evalSystemSelfHeal } from '../mgmt/self_heal.js';
import { cleanUpMachine } from '../mgmt/system_cleanup.js';
import { excludeRanks, startSystem, stopSystem } from '../mgmt/system_control.js';
import { drainSystem, manageRebuild, rebuildHandlers } from '../mgmt/system_pools.js';
import { retireRanks } from '../mgmt/system_retire.js';
import { eraseSystem } from '../mgmt/system_erase.js';
import { setSystemProperties } from '../mgmt/system_scrub.js';
import { querySystem } from '../mgmt/system_query.js';
import type { LocalRankHandler, RankOperation } from '../system/host_caller.js';
import { joinStateToWire, type ManagementService } from '../system/management_service.js';
import { checkAttributeKeys, readAttributes, readProperties } from '../system/properties.js';
import type { UnaryHandler } from './chain.js';
import type { Handlers } from './control_port.js';

/** Handlers of `ctl.CtlSvc`: what this host answers for itself. */
export function ctlHandlers(context: ServerContext, ranks: LocalRankHandler): Handlers {
  const rankOperation =
    (operation: RankOperation): UnaryHandler<RanksReq, unknown> =>
    (request) =>
      ranks(operation, request);
  return handlers({
    storageScan: async (request: StorageScanReq) => storageScan(context, request),
    storageFormat: async (request: StorageFormatReq) => storageFormat(context, request),
    collectLog: async (request: CollectLogReq) => collectLog(context, request),
    storageNvmeRebind: async (request: NvmeRebindReq) => nvmeRebind(context, request),
    storageNvmeAddDevice: async (request: NvmeAddDeviceReq) => nvmeAddDevice(context, request),
    networkScan: async (request: NetworkScanReq) => networkScan(request),
    smdQuery: async (request: SmdQueryReq) => findDevices(context).then(() => smdQuery(context, request)),
    smdManage: async (request: SmdManageReq) => findDevices(context).then(() => smdManage(context, request)),
    setEngineLogMasks: async (request: SetLogMasksReq) => setEngineLogMasks(context, request),
    cartCtl: async (request: CartCtlReq) => cartCtl(context, request),
    hostActivity: async (request: HostActivityReq) => hostActivity(context, request),
    databaseRollback: async (request: DatabaseRollbackReq) => context.ms.acceptRollback(request),
    storageSurvey: async (request: StorageSurveyReq) => storageSurvey(context, request),
    engineRollback: async (request: PoolRollbackReq, { signal }) => engineRollback(context, request, signal),
    prepShutdownRanks: rankOperation('PrepShutdownRanks'),
    stopRanks: rankOperation('StopRanks'),
    startRanks: rankOperation('StartRanks'),
    resetFormatRanks: rankOperation('ResetFormatRanks'),
  });
}

/** Handlers of `RaftTransport`: what replicas of the management service tell each other. */
export function raftHandlers(ms: ManagementService): Handlers {
  return handlers({
    hello: async (caller: RaftHello) => ms.hello(caller),
    deliver: async (packet: RaftPacket): Promise<RaftAck> => {
      await ms.receive(packet);
      return {};
    },
  });
}

/** Handlers of `mgmt.MgmtSvc`: the management service. */
export function mgmtHandlers(context: ServerContext, creator: PoolCreator, replacer = new Replacer(context)): Handlers {
  return withChecker(context, { ...systemHandlers(context), ...poolHandlers(context, creator, replacer) });
}

function systemHandlers(context: ServerContext): Handlers {
  const { ms, config } = context;
  return handlers({
    join: async (request: JoinReq, { peer }): Promise<JoinResp> => {
      const outcome = await joinSystem(context, request, peer);
      return {
        status: 0,
        rank: outcome.rank,
        state: joinStateToWire(outcome),
        faultDomain: outcome.faultDomain,
        localJoin: false,
        mapVersion: outcome.mapVersion,
        daosVersion: 0,
        fabricSecret: Buffer.from(outcome.fabricSecret),
        fabricProofOptional: false,
      };
    },
    fabricSecret: async ({ uuid }: FabricSecretReq): Promise<FabricSecretResp> => {
      const fabricSecret = ms.fabricSecret(uuid);
      return { status: 0, fabricSecret: Buffer.from(fabricSecret), fabricProofOptional: false };
    },
    clusterEvent: async (request: ClusterEventReq, { peer }): Promise<ClusterEventResp> => {
      ms.requireLeader();
      if (!request.event || request.sequence === 0n) {
        throw new DaosError('INVAL', 'event without sequence or content');
      }
      if (!(await isReportOfCopy(context, request, peer))) context.events.publish(request.event, true);
      return { sequence: request.sequence, status: 0 };
    },
    leaderQuery: async (_request: LeaderQueryReq): Promise<LeaderQueryResp> => ({
      currentLeader: ms.leaderAddress,
      replicas: [...ms.replicas],
      DownReplicas: [],
    }),
    getAttachInfo: async (request: GetAttachInfoReq, { peer }) => attachInfo(context, request, peer),
    systemQuery: byHostName(async (request: SystemQueryReq) => querySystem(context, request)),
    systemStop: byHostName(async (request: SystemStopReq) => stopSystem(context, request)),
    systemStart: byHostName(async (request: SystemStartReq) => startSystem(context, request)),
    systemExclude: byHostName(async (request: SystemExcludeReq) => excludeRanks(context, request)),
    systemErase: eraseSystem(context),
    systemCleanup: async (request: SystemCleanupReq) => cleanUpMachine(context, request),
    systemSetAttr: async (request: SystemSetAttrReq) => {
      const db = ms.requireLeader();
      checkAttributeKeys(Object.keys(request.attributes));
      await db.setAttributes(request.attributes);
      return { status: 0 };
    },
    systemGetAttr: async (request: SystemGetAttrReq) => {
      checkAttributeKeys(request.keys);
      return { attributes: readAttributes(ms.requireReplica().state.attributes, request.keys) };
    },
    systemGetProp: async (request: SystemGetPropReq) => ({
      properties: readProperties(ms.requireReplica().state.attributes, request.keys, config.systemName),
    }),
  });
}

function poolHandlers(context: ServerContext, creator: PoolCreator, replacer: Replacer): Handlers {
  const { locks } = replacer;
  const ranks = poolRankHandlers(context, locks);
  const rebuild = rebuildHandlers(context, locks);
  const selfHeal = evalPoolSelfHeal(context, locks);
  const requireNumbers = (request: PoolGetPropReq) => {
    if (request.properties.length === 0) throw new DaosError('INVAL', 'no properties requested');
  };
  return handlers({
    poolCreate: async (request: PoolCreateReq) => creator.create(request),
    poolDestroy: async (request: PoolDestroyReq) => {
      const { uuid } = context.ms.requireLeader().findPool(request.id);
      return locks.with(uuid, () => destroyPool(context, request));
    },
    listPools: async (_request: ListPoolsReq) => listPools(context),
    poolQuery: queryPool(context),
    poolQueryTarget: forwardToPool(context, MgmtMethod.POOL_QUERY_TARGETS, PoolQueryTargetReq, PoolQueryTargetResp),
    poolSetProp: setPoolProp(context, locks),
    poolGetProp: forwardToPool(context, MgmtMethod.POOL_GET_PROP, PoolGetPropReq, PoolGetPropResp, {
      check: requireNumbers,
    }),
    poolEvict: forwardToPool(context, MgmtMethod.POOL_EVICT, PoolEvictReq, PoolEvictResp, { locks }),
    poolExclude: ranks.exclude,
    poolDrain: ranks.drain,
    poolReintegrate: ranks.reintegrate,
    poolExtend: ranks.extend,
    poolResize: resizePool(context, locks),
    poolRollback: async (request: PoolRollbackReq, { signal }) => poolRollback(context, request, signal),
    poolUpgrade: forwardToPool(context, MgmtMethod.POOL_UPGRADE, PoolUpgradeReq, DaosResp, { locks }),
    poolRebuildStart: rebuild.start,
    poolRebuildStop: rebuild.stop,
    poolScrub: forwardToPool(context, MgmtMethod.POOL_SCRUB, PoolScrubReq, PoolScrubResp),
    poolSelfHealEval: selfHeal,
    systemSelfHealEval: evalSystemSelfHeal(context, selfHeal),
    systemSetProp: setSystemProperties(context, locks),
    systemReplace: replaceRank(context, replacer),
    systemRetire: byHostName(retireRanks(context, locks)),
    systemDrain: byHostName(drainSystem(context, ranks)),
    systemRebuildManage: manageRebuild(context, locks),
    poolGetAcl: forwardToPool(context, MgmtMethod.POOL_GET_ACL, GetACLReq, ACLResp),
    poolOverwriteAcl: forwardToPool(context, MgmtMethod.POOL_OVERWRITE_ACL, ModifyACLReq, ACLResp, { locks }),
    poolUpdateAcl: forwardToPool(context, MgmtMethod.POOL_UPDATE_ACL, ModifyACLReq, ACLResp, { locks }),
    poolDeleteAcl: forwardToPool(context, MgmtMethod.POOL_DELETE_ACL, DeleteACLReq, ACLResp, { locks }),
    contSetOwner: setContainerOwner(context),
    listContainers: forwardToPool(context, MgmtMethod.LIST_CONTAINERS, ListContReq, ListContResp),
  });
}

function listPools(context: ServerContext): ListPoolsResp {
  const db = context.ms.requireReplica();
  const pools = db.state.pools.map((pool) => ({
    uuid: pool.uuid,
    label: pool.label,
    svcReps: [...pool.replicas],
    state: pool.state,
    rebuildState: '',
  }));
  return { status: 0, pools, dataVersion: BigInt(db.version) };
}

/** Handlers of different message types in one table: each is only ever called with its own method's messages. */
function handlers(table: Readonly<Record<string, UnaryHandler<never, unknown>>>): Handlers {
  return table;
}
