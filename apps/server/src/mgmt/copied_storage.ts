import type { RpcTransport } from '@daos/control';
import { unaryMethod } from '@daos/proto';
import { StorageScanReq, StorageScanResp } from '@daos/proto/ctl/storage';
import type { JoinReq } from '@daos/proto/mgmt/svc';
import type { ClusterEventReq } from '@daos/proto/shared/event';

import type { ServerContext } from '../context.js';
import { RasId } from '../events/ras_event.js';
import { joinAddress } from '../system/join.js';
import type { Member } from '../system/member.js';
import { isForgotten } from '../system/relocation.js';

const FORMER_ADDRESS_TIMEOUT_MS = 2_000;

const STORAGE_SCAN = unaryMethod('/ctl.CtlSvc/StorageScan', StorageScanReq, StorageScanResp);

/** Two engines with one rank would diverge, so a rank moves only if the server at its former address no longer has its storage. */
export async function refuseCopiedStorage({ ms, transport }: ServerContext, request: JoinReq, peer: string): Promise<void> {
  const member = ms.localDb?.state.memberByUuid(request.uuid);
  if (!ms.leads || !member || member.fabricUri === request.uri) return;
  if (!(await isHeldElsewhere(transport, member, joinAddress(request.addr, peer)))) return;
  throw new Error(
    `the storage of rank ${member.rank} is still in use at ${member.address}: stop that server before you start a copy of it`,
  );
}

/** Whether a server reports that a rank is down, but has only a copy of its storage. */
export async function isReportOfCopy({ ms, transport }: ServerContext, { event, addr }: ClusterEventReq, peer: string): Promise<boolean> {
  const member = event?.id === RasId.ENGINE_DIED ? ms.localDb?.state.memberByRank(event.rank) : undefined;
  return member !== undefined && addr !== '' && isHeldElsewhere(transport, member, joinAddress(addr, peer));
}

/** Whether a server other than the one at `address` has the member's storage. */
async function isHeldElsewhere(transport: RpcTransport, member: Member, address: string): Promise<boolean> {
  if (member.address === address || isForgotten(member.address)) return false;
  const scan = StorageScanReq.fromPartial({ scm: {} });
  const found = await transport.call(member.address, STORAGE_SCAN, scan, { timeoutMs: FORMER_ADDRESS_TIMEOUT_MS }).catch(() => undefined);
  return found?.scm?.namespaces.some(({ uuid }) => uuid === member.uuid) ?? false;
}
