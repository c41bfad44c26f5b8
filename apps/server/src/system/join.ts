import { DaosError, isUuid } from '@daos/common';
import type { JoinReq } from '@daos/proto/mgmt/svc';

import { FaultDomain } from '../config/fault_domain.js';
import { hostOfPeer } from '../grpc/server_hosts.js';
import {
  faultCheckerEnabled,
  faultCheckerNewEngine,
  faultCheckerNotEnabled,
  faultDomainDepth,
  faultEngineFenced,
  faultMemberExists,
  faultReplacedRankNotFound,
  faultUnknownRankHasPools,
} from '../faults.js';
import { isCheckerEnabled } from './check_state.js';
import { RANK_NONE, type Member } from './member.js';
import { isForgotten } from './relocation.js';
import { replacedUuidAfter } from './replacement.js';
import { isRetired, refuseRetiredStorage } from './retired_ranks.js';
import { SystemOp, type SystemChange, type SystemState } from './system_state.js';

/** Attribute that holds the fabric providers of the system; it follows the members when they all agree. */
export const ATTR_PROVIDERS = 'mgmt.fabric_providers';

const ADDRESS_RE = /^[^:]+:\d+$/;
/** A fault domain that is one disk identifies its engine at any address and port. */
const DISK_DOMAIN_RE = /\/disk=[^/]+$/;

export interface JoinPlan {
  readonly change: SystemChange;
  readonly rank: number;
  readonly isNew: boolean;
}

/** Provider part of a fabric URI: `ofi+tcp` of `ofi+tcp://10.0.0.1:31416`. */
export function providerOfUri(uri: string): string {
  const end = uri.indexOf('://');
  if (end <= 0) throw new DaosError('INVAL', `"${uri}" is not a fabric URI`);
  return uri.slice(0, end);
}

/** A request with the caller's IP address in place of the wildcard. DER_INVAL for what is no address. */
export function joinAddress(address: string, peer: string): string {
  if (!ADDRESS_RE.test(address)) throw new DaosError('INVAL', `"${address}" is not a control address`);
  if (!address.startsWith('0.0.0.0:')) return address;
  const peerHost = hostOfPeer(peer);
  if (peerHost === '') {
    throw new DaosError('INVAL', `the address of the joining server is not known ("${peer}")`);
  }
  return `${peerHost}:${address.slice('0.0.0.0:'.length)}`;
}

/**
 * Decides what a request to join does to the system. `mayBeRankZero`: it comes from engine 0 of the server that made
 * the system. An engine that has a rank keeps it, because pool maps refer to it. Throws what refuses it; nothing has changed then.
 */
export function planJoin(state: SystemState, request: JoinReq, address: string, mayBeRankZero: boolean): JoinPlan {
  checkRequest(state, request);
  refuseRetiredStorage(state, request);
  const existing = findExisting(state, request);
  checkMode(state, request, existing);
  if (existing) return rejoin(state, request, address, existing);
  checkDepth(state, request.srvFaultDomain, undefined);
  const twin = findTwin(state, request, address);
  if (request.replace) return replace(state, request, address, twin);
  if (twin) throw faultMemberExists(twin.rank, twin.uuid);
  if (request.rank !== RANK_NONE && request.hasPools && !request.checkMode) throw faultUnknownRankHasPools(request.rank);
  const freeRank = mayBeRankZero && !state.memberByRank(0) && !isRetired(state, 0) ? 0 : state.nextRank;
  const rank = request.rank === RANK_NONE ? freeRank : request.rank;
  return { change: { op: SystemOp.ADD_MEMBER, member: memberOf(request, address, rank) }, rank, isNew: true };
}

/** The member that stands where the joining engine does: the same host, ports and fault domain, but other storage. */
export function findTwin(state: SystemState, request: JoinReq, address: string): Member | undefined {
  const others = state.members.filter(
    ({ faultDomain, uuid }) => faultDomain === request.srvFaultDomain && uuid !== request.uuid.toLowerCase(),
  );
  if (DISK_DOMAIN_RE.test(request.srvFaultDomain) && request.replace && others.length === 1) return others[0];
  const atAddress = others.find((member) => member.address === address && member.fabricUri === request.uri);
  // Several hosts can share a fault domain such as /rack1; one that ends in the host's name identifies the host at any IP address.
  if (atAddress || request.srvFaultDomain.split(/[/=]/).at(-1) !== request.hostName) return atAddress;
  return others.find(
    (member) => member.state !== 'AdminExcluded' && isSamePort(member.address, address) && isSamePort(member.fabricUri, request.uri),
  );
}

function checkRequest(state: SystemState, request: JoinReq): void {
  if (!isUuid(request.uuid)) throw new DaosError('INVAL', `"${request.uuid}" is not a UUID`);
  FaultDomain.parse(request.srvFaultDomain);
  const provider = providerOfUri(request.uri);
  const expected = state.attributes.get(ATTR_PROVIDERS);
  // members change providers one at a time: each is called with the one in its URI
  if (expected !== undefined && provider !== expected && !state.memberByUuid(request.uuid)) {
    throw new Error(
      `engine uses fabric provider "${provider}", the system uses "${expected}": correct the configuration of ${request.addr}`,
    );
  }
}

/** The engine's server restarts it in the other mode after fault 1102 or 1103. */
function checkMode(state: SystemState, request: JoinReq, existing: Member | undefined): void {
  const isEnabled = isCheckerEnabled(state);
  // It could take the rank of an engine that has yet to join a new database.
  if (isEnabled && !existing && request.rank === RANK_NONE) throw faultCheckerNewEngine();
  if (request.checkMode !== isEnabled) throw isEnabled ? faultCheckerEnabled() : faultCheckerNotEnabled();
  const fencing = state.pools.filter(({ fencedEngines }) => fencedEngines?.includes(request.uuid));
  if (!isEnabled && fencing.length > 0)
    throw faultEngineFenced(
      request.rank,
      fencing.map(({ label }) => label),
    );
}

function findExisting(state: SystemState, request: JoinReq): Member | undefined {
  const byUuid = state.memberByUuid(request.uuid);
  if (request.rank === RANK_NONE) return byUuid;
  const byRank = state.memberByRank(request.rank);
  if (byRank && byRank.uuid !== request.uuid && byRank.replacedUuid !== request.uuid) {
    throw new Error(
      `rank ${request.rank} belongs to UUID ${byRank.uuid}, not to ${request.uuid}: check that the rank's current disk is mounted`,
    );
  }
  if (byUuid && byUuid.rank !== request.rank) {
    throw new Error(`UUID ${request.uuid} has rank ${byUuid.rank}, not ${request.rank}`);
  }
  return byRank;
}

function rejoin(state: SystemState, request: JoinReq, address: string, member: Member): JoinPlan {
  if (member.state === 'AdminExcluded') throw new Error(`rank ${member.rank} is administratively excluded`);
  if (!isForgotten(member.address) && !isSameHost(member.address, address) && member.faultDomain !== request.srvFaultDomain) {
    throw new Error(
      `rank ${member.rank} is at ${member.address} and cannot join from ${address} in another fault domain: ` +
        `give the host its former name, or set fault_path: ${member.faultDomain}`,
    );
  }
  checkDepth(state, request.srvFaultDomain, member);
  return {
    change: { op: SystemOp.UPDATE_MEMBER, member: successorOf(member, request, address) },
    rank: member.rank,
    isNew: false,
  };
}

/** Equal hosts: a server may be started again on another control port. */
function isSameHost(address: string, other: string): boolean {
  const host = (text: string) => text.slice(0, text.lastIndexOf(':'));
  return host(address) === host(other);
}

function isSamePort(address: string, other: string): boolean {
  return address.split(':').at(-1) === other.split(':').at(-1);
}

/** Storage that was lost comes back empty: the engine takes over the rank. */
function replace(state: SystemState, request: JoinReq, address: string, twin: Member | undefined): JoinPlan {
  if (!twin) {
    const near = state.members.find((member) => isSameHost(member.address, address));
    throw faultReplacedRankNotFound(near ? ` (rank ${near.rank}: ${near.address} ${near.fabricUri} ${near.faultDomain})` : '');
  }
  if (twin.state === 'AdminExcluded') throw new Error(`rank ${twin.rank} is administratively excluded`);
  return {
    change: { op: SystemOp.UPDATE_MEMBER, member: successorOf(twin, request, address) },
    rank: twin.rank,
    isNew: false,
  };
}

/** All members stand equally deep, so that placement can count levels. The only member may change its depth. */
function checkDepth(state: SystemState, path: string, self: Member | undefined): void {
  const depth = FaultDomain.parse(path).depth;
  const other = state.members.find((member) => member.rank !== self?.rank);
  if (!other) return;
  const expected = FaultDomain.parse(other.faultDomain).depth;
  if (depth !== expected) throw faultDomainDepth(depth, expected);
}

function successorOf(member: Member, request: JoinReq, address: string): Member {
  return { ...memberOf(request, address, member.rank), replacedUuid: replacedUuidAfter(member, request) };
}

function memberOf(request: JoinReq, address: string, rank: number): Member {
  return {
    rank,
    uuid: request.uuid.toLowerCase(),
    incarnation: String(request.incarnation),
    address,
    fabricUri: request.uri,
    fabricContexts: request.nctxs,
    state: request.checkMode ? 'CheckerStarted' : 'Joined',
    info: '',
    faultDomain: request.srvFaultDomain,
    lastUpdate: new Date().toISOString(),
  };
}
