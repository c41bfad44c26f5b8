import { lstatSync } from 'node:fs';

import { DaosError, isUuid } from '@daos/common';
import { SrvMethod, type DrpcHandler } from '@daos/drpc';
import { encodeMessage, unaryMethod, type MessageType } from '@daos/proto';
import { SystemGetPropReq, SystemGetPropResp } from '@daos/proto/mgmt/system';
import { ClusterEventReq, ClusterEventResp } from '@daos/proto/shared/event';
import {
  GetPoolSvcReq,
  GetPoolSvcResp,
  ListPoolsReq,
  ListPoolsResp,
  MsHealthResp,
  NotifyReadyReq,
  PoolFindByLabelReq,
  PoolFindByLabelResp,
} from '@daos/proto/srv/srv';
import { invokeMs, versionedSystemName, SYSTEM_TIMING, type MsRequest } from '@daos/control';
import { ListPoolsReq as MsListPoolsReq, ListPoolsResp as MsListPoolsResp } from '@daos/proto/mgmt/pool';

import type { ServerContext } from '../context.js';
import { msHealth } from '../mgmt/ms_health.js';
import { systemSsdWarnings } from '../mgmt/ssd_warnings.js';
import { readProperties } from '../system/properties.js';

const PROXY_TIMEOUT_MS = 60_000;
const EMPTY = new Uint8Array(0);
const GET_PROP = unaryMethod('/mgmt.MgmtSvc/SystemGetProp', SystemGetPropReq, SystemGetPropResp);
const LIST_POOLS = unaryMethod('/mgmt.MgmtSvc/ListPools', MsListPoolsReq, MsListPoolsResp);

/** What this host's engines ask of their server: module SRV of dRPC. */
export function srvModule(context: ServerContext): DrpcHandler {
  return async (method, body) => {
    switch (method) {
      case SrvMethod.NOTIFY_READY:
        notifyReady(context, decode(NotifyReadyReq, body));
        return EMPTY;
      case SrvMethod.GET_POOL_SVC:
        return getPoolSvc(context, decode(GetPoolSvcReq, body));
      case SrvMethod.POOL_FIND_BYLABEL:
        return findByLabel(context, decode(PoolFindByLabelReq, body));
      case SrvMethod.LIST_POOLS:
        return listPools(context, decode(ListPoolsReq, body));
      case SrvMethod.CLUSTER_EVENT:
        return clusterEvent(context, decode(ClusterEventReq, body));
      case SrvMethod.GET_SYS_PROPS:
        return getProps(context, decode(SystemGetPropReq, body));
      case SrvMethod.MS_HEALTH: {
        const [health, ssdWarnings] = await Promise.all([msHealth(context), systemSsdWarnings(context)]);
        return encodeMessage(MsHealthResp, { ...health, ssdWarnings });
      }
      default:
        throw new DaosError('NOSYS', `server method ${method}`);
    }
  };
}

function decode<T>(type: MessageType<T>, body: Uint8Array): T {
  try {
    return type.decode(body);
  } catch (cause) {
    throw new DaosError('PROTO', 'request cannot be decoded', { cause });
  }
}

function notifyReady(context: ServerContext, notify: NotifyReadyReq): void {
  const instance = context.harness.instance(notify.instanceIdx);
  if (!instance) throw new DaosError('INVAL', `engine index ${notify.instanceIdx} is not configured`);
  const stat = lstatSync(notify.drpcListenerSock, { throwIfNoEntry: false });
  if (!stat?.isSocket()) {
    throw new DaosError('INVAL', `engine ${notify.instanceIdx} reported a socket that does not exist: ${notify.drpcListenerSock}`);
  }
  instance.notifyReady(notify);
}

interface KnownPool {
  readonly uuid: string;
  readonly label: string;
  readonly replicas: readonly number[];
  readonly state: string;
}

const NONEXIST = new DaosError('NONEXIST').status;

async function getPoolSvc(context: ServerContext, request: GetPoolSvcReq): Promise<Uint8Array> {
  const uuid = request.uuid.toLowerCase();
  const pool = isUuid(uuid) ? await findPool(context, (known) => known.uuid === uuid) : undefined;
  const response = pool ? { svcreps: [...pool.replicas] } : { status: NONEXIST };
  return encodeMessage(GetPoolSvcResp, GetPoolSvcResp.fromPartial(response));
}

async function findByLabel(context: ServerContext, request: PoolFindByLabelReq): Promise<Uint8Array> {
  const pool = await findPool(context, (known) => known.label === request.label);
  const response = pool ? { uuid: pool.uuid, svcreps: [...pool.replicas] } : { status: NONEXIST };
  return encodeMessage(PoolFindByLabelResp, PoolFindByLabelResp.fromPartial(response));
}

/**
 * A pool that is ready; one that is not is as good as none. Only the leader knows that a pool does not exist: another
 * replica may not have heard of it yet, and asks.
 */
async function findPool(context: ServerContext, isMeant: (pool: KnownPool) => boolean): Promise<KnownPool | undefined> {
  const isFound = (pool: KnownPool) => pool.state === 'Ready' && isMeant(pool);
  const known = context.ms.localDb?.state.pools.find(isFound);
  if (known || context.ms.leads) return known;
  return (await askForPools(context)).find(isFound);
}

async function askForPools(context: ServerContext): Promise<KnownPool[]> {
  const message = MsListPoolsReq.fromPartial({ sys: versionedSystemName(context.config.systemName) });
  const { pools } = await askMs(context, { name: 'ListPoolsReq', method: LIST_POOLS, message });
  return pools.map(({ uuid, label, svcReps, state }) => ({ uuid, label, replicas: svcReps, state }));
}

async function listPools(context: ServerContext, request: ListPoolsReq): Promise<Uint8Array> {
  const known: readonly KnownPool[] = context.ms.leads ? context.ms.requireLeader().state.pools : await askForPools(context);
  const listed = known
    .filter((pool) => request.includeAll || pool.state === 'Ready')
    .map((pool) => ({
      uuid: pool.uuid,
      label: pool.label,
      svcreps: [...pool.replicas],
    }));
  return encodeMessage(ListPoolsResp, ListPoolsResp.fromPartial({ pools: listed }));
}

function askMs<Req, Resp>({ ms, config, transport }: ServerContext, request: MsRequest<Req, Resp>): Promise<Resp> {
  return invokeMs(
    { transport, hosts: ms.replicas, controlPort: config.port, timing: SYSTEM_TIMING },
    { ...request, timeoutMs: PROXY_TIMEOUT_MS },
  );
}

function clusterEvent(context: ServerContext, request: ClusterEventReq): Uint8Array {
  if (!request.event || request.sequence === 0n) {
    throw new DaosError('INVAL', 'event without sequence or content');
  }
  context.events.publish(request.event);
  return encodeMessage(ClusterEventResp, ClusterEventResp.fromPartial({ sequence: request.sequence }));
}

/** A server without a copy of the system database asks one that has it. */
async function getProps(context: ServerContext, request: SystemGetPropReq): Promise<Uint8Array> {
  const { ms, config } = context;
  const message = { ...request, sys: versionedSystemName(config.systemName) };
  const answer = ms.localDb
    ? { properties: readProperties(ms.localDb.state.attributes, request.keys, config.systemName) }
    : await askMs(context, { name: 'SystemGetPropReq', method: GET_PROP, message });
  return encodeMessage(SystemGetPropResp, SystemGetPropResp.fromPartial(answer));
}
