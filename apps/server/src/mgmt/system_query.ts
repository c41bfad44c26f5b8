import { Sentinel } from '@daos/control';
import { SystemMember, SystemQueryResp, type SystemQueryReq } from '@daos/proto/mgmt/system';

import type { ServerContext } from '../context.js';
import { ATTR_PROVIDERS } from '../system/join.js';
import { isAvailable, matchesStateMask, type Member } from '../system/member.js';
import { readProperty } from '../system/properties.js';
import { retiredRanks } from '../system/retired_ranks.js';
import { selectMembers } from '../system/selection.js';

/** Members of the system, of the chosen ranks or hosts and states. */
export function querySystem(context: ServerContext, request: SystemQueryReq): SystemQueryResp {
  const db = context.ms.requireReplica();
  // Right after a format no rank has joined yet: clients wait for this sentence to pass, or ask another replica.
  if (db.state.members.length === 0 && request.ranks === '' && request.hosts === '') throw new Error(Sentinel.RAFT_UNAVAILABLE);
  const selection = selectMembers(db.state.members, request.ranks, request.hosts, context.config.port);
  return SystemQueryResp.fromPartial({
    members: selection.members
      .filter((member) => matchesStateMask(member, request.stateMask))
      .map((member) => memberToWire(member, context.ms.rankNotes.of(member.rank))),
    absentranks: selection.absentRanks.toString(),
    absenthosts: selection.absentHosts,
    retiredRanks: retiredRanks(db.state).map(({ rank }) => rank),
    dataVersion: BigInt(db.version),
    providers: [db.state.attributes.get(ATTR_PROVIDERS) ?? ''].filter((provider) => provider !== ''),
    sysSelfHealPolicy: readProperty(db.state.attributes, 'self_heal'),
  });
}

function memberToWire(member: Member, note: string): SystemMember {
  return SystemMember.fromPartial({
    addr: member.address,
    uuid: member.uuid,
    rank: member.rank,
    incarnation: BigInt(member.incarnation),
    state: member.state.toLowerCase(),
    fabricUri: member.fabricUri,
    fabricContexts: member.fabricContexts,
    info: isAvailable(member) && note !== '' ? note : member.info,
    faultDomain: member.faultDomain,
    lastUpdate: member.lastUpdate,
  });
}
