import { unaryMethod } from '@daos/proto';
import { GetAttachInfoReq, GetAttachInfoResp, LeaderQueryReq, LeaderQueryResp } from '@daos/proto/mgmt/svc';
import {
  SystemEraseReq,
  SystemEraseResp,
  SystemExcludeReq,
  SystemExcludeResp,
  SystemQueryReq,
  SystemQueryResp,
  SystemStartReq,
  SystemStartResp,
  SystemStopReq,
  SystemStopResp,
} from '@daos/proto/mgmt/system';

import { ContextError } from '../text/error_text.js';
import { RankSet } from '../rank_set.js';
import { hasSentence, isUnavailable } from '../rpc/ms_request.js';
import { NotReplicaError, Sentinel } from '../wire_error.js';
import type { ControlClient, ControlOptions } from './control_client.js';

const SYSTEM_QUERY = unaryMethod('/mgmt.MgmtSvc/SystemQuery', SystemQueryReq, SystemQueryResp);
const SYSTEM_STOP = unaryMethod('/mgmt.MgmtSvc/SystemStop', SystemStopReq, SystemStopResp);
const SYSTEM_START = unaryMethod('/mgmt.MgmtSvc/SystemStart', SystemStartReq, SystemStartResp);
const SYSTEM_EXCLUDE = unaryMethod('/mgmt.MgmtSvc/SystemExclude', SystemExcludeReq, SystemExcludeResp);
const SYSTEM_ERASE = unaryMethod('/mgmt.MgmtSvc/SystemErase', SystemEraseReq, SystemEraseResp);
const LEADER_QUERY = unaryMethod('/mgmt.MgmtSvc/LeaderQuery', LeaderQueryReq, LeaderQueryResp);
const GET_ATTACH_INFO = unaryMethod('/mgmt.MgmtSvc/GetAttachInfo', GetAttachInfoReq, GetAttachInfoResp);

/** Replicas serve it from memory, so a longer silence means that the connection is lost. */
const ATTACH_INFO_TRY_MS = 5_000;

/** Which members of the system are meant; all of them when nothing is given. */
export interface MemberSelection {
  /** Rank set text. */
  readonly ranks?: string | undefined;
  /** Host list text; ranks on these hosts. */
  readonly hosts?: string | undefined;
}

/** Members of the system with their states. `stateMask`: bits of states to show, 0 for all. */
export async function systemQuery(
  client: ControlClient,
  query: MemberSelection & { stateMask?: number; failOnUnavailable?: boolean } = {},
  options: ControlOptions = {},
): Promise<SystemQueryResp> {
  const message = SystemQueryReq.fromPartial({
    sys: client.sys,
    ranks: query.ranks ?? '',
    hosts: query.hosts ?? '',
    stateMask: query.stateMask ?? 0,
  });
  return client.callMs('SystemQueryReq', SYSTEM_QUERY, message, { ...options, failOnUnavailable: query.failOnUnavailable });
}

/** Stops ranks. `force` kills them, else they stop in order. */
export async function systemStop(
  client: ControlClient,
  stop: MemberSelection & { force?: boolean; ignoreAdminExcluded?: boolean } = {},
  options: ControlOptions = {},
): Promise<SystemStopResp> {
  const message = SystemStopReq.fromPartial({
    sys: client.sys,
    prep: true,
    kill: true,
    force: stop.force ?? false,
    ranks: stop.ranks ?? '',
    hosts: stop.hosts ?? '',
    ignoreAdminExcluded: stop.ignoreAdminExcluded ?? false,
  });
  return client.callMs('SystemStopReq', SYSTEM_STOP, message, options);
}

/** Starts ranks that are stopped. */
export async function systemStart(
  client: ControlClient,
  start: MemberSelection & { ignoreAdminExcluded?: boolean } = {},
  options: ControlOptions = {},
): Promise<SystemStartResp> {
  const message = SystemStartReq.fromPartial({
    sys: client.sys,
    ranks: start.ranks ?? '',
    hosts: start.hosts ?? '',
    ignoreAdminExcluded: start.ignoreAdminExcluded ?? false,
  });
  return client.callMs('SystemStartReq', SYSTEM_START, message, options);
}

/** Keeps ranks out of the system until they are cleared; with `clear`, lets them back in at their next start. */
export async function systemExclude(
  client: ControlClient,
  exclude: MemberSelection & { clear?: boolean },
  options: ControlOptions = {},
): Promise<SystemExcludeResp> {
  const { ranks = '', hosts = '', clear = false } = exclude;
  const message = SystemExcludeReq.fromPartial({ sys: client.sys, ranks, hosts, clear });
  return client.callMs('SystemExcludeReq', SYSTEM_EXCLUDE, message, options);
}

/**
 * Forgets the system: members, pools, and what says that storage is formatted. Refused here while a rank runs. Servers
 * that hold no system, or cannot tell yet, are asked all the same.
 */
export async function systemErase(client: ControlClient, options: ControlOptions = {}): Promise<SystemEraseResp> {
  const running = await runningRanks(client, options);
  if (running.size > 0) {
    throw new Error(`system erase requires the following ${running.size} rank${running.size === 1 ? '' : 's'} to be stopped: ${running}`);
  }
  const message = SystemEraseReq.fromPartial({ sys: client.sys });
  // A repetition could erase a system that was formatted in the meantime.
  return client.callMs('SystemEraseReq', SYSTEM_ERASE, message, { ...options, failOnUnavailable: true, atMostOnce: true });
}

async function runningRanks(client: ControlClient, options: ControlOptions): Promise<RankSet> {
  try {
    const { members } = await systemQuery(client, { failOnUnavailable: true }, options);
    return new RankSet(members.filter(({ state }) => ['ready', 'joined'].includes(state.toLowerCase())).map(({ rank }) => rank));
  } catch (error) {
    if (error instanceof NotReplicaError || isUnavailable(error)) return RankSet.EMPTY;
    throw new ContextError('System-Query command failed', error);
  }
}

export interface LeaderInfo {
  readonly leader: string;
  readonly replicas: readonly string[];
  /** Replicas that did not answer. */
  readonly downReplicas: readonly string[];
}

/** The management service's leader and replicas; every replica is asked whether it answers. */
export async function leaderQuery(client: ControlClient, options: ControlOptions = {}): Promise<LeaderInfo> {
  const message = LeaderQueryReq.fromPartial({ sys: client.sys, hosts: client.config.hostlist.join(',') });
  const found = await client.callMs('LeaderQueryReq', LEADER_QUERY, message, options);
  const checked = found.replicas.length === 0 ? undefined : await client.callHosts(LEADER_QUERY, message, found.replicas, options);
  const answered = new Set(checked?.answers.map((answer) => answer.host));
  // A server that is no replica, or one that lags, may not know the leader.
  const known = checked?.answers.find((answer) => answer.response.currentLeader !== '')?.response.currentLeader;
  return {
    leader: found.currentLeader || (known ?? ''),
    replicas: found.replicas,
    downReplicas: checked ? found.replicas.filter((replica) => !answered.has(replica)) : [],
  };
}

/** Lets a client that is otherwise idle learn where the replicas of the management service have moved. */
export async function followReplicas(client: ControlClient, options: ControlOptions = {}): Promise<void> {
  const { replicas } = await client.callMs('LeaderQueryReq', LEADER_QUERY, LeaderQueryReq.fromPartial({ sys: client.sys }), options);
  client.noteReplicas(replicas);
}

/** What clients need to reach the engines: ranks, addresses, network hints, server version. */
export async function getAttachInfo(
  client: ControlClient,
  info: { allRanks?: boolean } = {},
  options: ControlOptions = {},
): Promise<GetAttachInfoResp> {
  const message = GetAttachInfoReq.fromPartial({ sys: client.sys, allRanks: info.allRanks ?? false });
  return client.callMs('GetAttachInfoReq', GET_ATTACH_INFO, message, {
    ...options,
    tryTimeoutMs: ATTACH_INFO_TRY_MS,
    canRetry: (error) => hasSentence(error, Sentinel.EMPTY_GROUP_MAP),
  });
}
