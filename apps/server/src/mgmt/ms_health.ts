import { expiryWarnings, versionedSystemName } from '@daos/control';
import { unaryMethod } from '@daos/proto';
import { RaftHello } from '@daos/proto/raft/transport';
import type { MsHealthResp } from '@daos/proto/srv/srv';

import type { ServerContext } from '../context.js';
import { serverCertificates } from '../grpc/server_credentials.js';

const PROBE_TIMEOUT_MS = 3000;
const HELLO = unaryMethod('/RaftTransport/Hello', RaftHello, RaftHello);

/** Probes the voters of the management service; its configured replicas where this server does not know them. It needs no quorum, and this server need not be a replica. */
export async function msHealth({ ms, config, transport }: ServerContext): Promise<Omit<MsHealthResp, 'ssdWarnings'>> {
  // a caller that names no replica and no database changes nothing at the other end
  const anonymous = RaftHello.fromPartial({ sys: versionedSystemName(config.systemName) });
  const hasDatabase = async (address: string): Promise<boolean> => {
    if (config.voterTarget ? address === ms.ownAddress : !ms.otherReplicas.includes(address)) return ms.localDb !== undefined;
    const reply = await transport.call(address, HELLO, anonymous, { timeoutMs: PROBE_TIMEOUT_MS }).catch(() => undefined);
    return reply !== undefined && reply.database !== '' && !reply.isDamaged;
  };
  // After a recovery from the loss of the quorum, the configuration still names the lost servers.
  const voters = config.voterTarget ? ms.voterAddresses : ms.replicas.filter((address) => ms.voterAddresses.includes(address));
  const replicas = voters.length > 0 && voters.length === ms.voterAddresses.length ? voters : ms.replicas;
  // A voter that was not heard of since the start is listed at its former address, which another one may have now.
  const isUp = await Promise.all(replicas.map(async (address, i) => replicas.indexOf(address) === i && (await hasDatabase(address))));
  const certificateWarnings = expiryWarnings(serverCertificates(config.transport)).map((text) => `on ${ms.ownAddress}, ${text}`);
  return { replicas: replicas.length, down: replicas.filter((_, i) => !isUp[i]), certificateWarnings };
}
