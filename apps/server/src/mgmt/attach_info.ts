import { DAOS_VERSION, Sentinel } from '@daos/control';
import { GetAttachInfoResp, type ClientNetHint, type GetAttachInfoReq } from '@daos/proto/mgmt/svc';

import type { ServerContext } from '../context.js';
import { hardwareType } from '../ctl/network_scan.js';
import { relayOf, relayedAddress } from '../grpc/relayed.js';
import { isLeftOutOfGroup } from '../system/member.js';

const CRT_TIMEOUT_SECONDS_DEFAULT = 60;
/** Where clients find what they show to engines with `secure_fabric`: in the folder of their agent's certificates. */
const FABRIC_CERTIFICATES = ['D_TLS_CA_CERT=daosCA.crt', 'D_TLS_CERT=client.crt', 'D_TLS_KEY=client.key'];

/** What a client needs to reach the engines: their URIs, and how to set up its own network. */
export function attachInfo(context: ServerContext, request: GetAttachInfoReq, peer: string): GetAttachInfoResp {
  const db = context.ms.requireReplica();
  const members = db.state.members.filter((member) => !isLeftOutOfGroup(member) && member.fabricUri !== '');
  if (members.length === 0) throw new Error(Sentinel.EMPTY_GROUP_MAP);
  const replicas = context.ms.voterAddresses;
  const msRanks = members.filter((member) => replicas.includes(member.address)).map((member) => member.rank);
  const shown = request.allRanks ? members : members.filter((member) => msRanks.includes(member.rank));
  const [major, minor, patch] = DAOS_VERSION.split('.').map(Number);
  const relay = relayOf(context.config.listenHost, peer);
  return GetAttachInfoResp.fromPartial({
    rankUris: shown.map((member) => ({
      rank: member.rank,
      uri: relayedAddress(member.fabricUri, relay),
      providerIdx: 0,
      numCtxs: member.fabricContexts,
    })),
    msRanks,
    clientNetHint: clientNetHint(context),
    dataVersion: BigInt(db.version),
    sys: context.config.systemName,
    buildInfo: { major: major ?? 0, minor: minor ?? 0, patch: patch ?? 0, tag: '' },
  });
}

function clientNetHint(context: ServerContext): Partial<ClientNetHint> {
  const [engine] = context.config.engines;
  if (!engine) throw new Error('this server has no engines and cannot provide network hints');
  return {
    provider: engine.provider,
    crtTimeout: engine.crtTimeoutSeconds ?? CRT_TIMEOUT_SECONDS_DEFAULT,
    netDevClass: hardwareType(engine.fabricInterface),
    srvSrxSet: engine.disableSrx ? 0 : 1,
    envVars: [...(context.config.transport.secure_fabric ? FABRIC_CERTIFICATES : []), ...context.config.clientEnv],
    providerIdx: 0,
  };
}
