import { SSD_WARNING, joinedRankProblems, versionedSystemName } from '@daos/control';
import { unaryMethod } from '@daos/proto';
import { SystemQueryReq, SystemQueryResp } from '@daos/proto/mgmt/system';
import type { MsHealthResp_RankWarning } from '@daos/proto/srv/srv';

import type { ServerContext } from '../context.js';

/** No longer than `msHealth` takes, which runs at the same time. */
const QUERY_TIMEOUT_MS = 3000;
const SYSTEM_QUERY = unaryMethod('/mgmt.MgmtSvc/SystemQuery', SystemQueryReq, SystemQueryResp);

/** The failing SSDs of the whole system, for the health of pools. None if no replica of the management service responds. */
export async function systemSsdWarnings({ ms, config, transport }: ServerContext): Promise<MsHealthResp_RankWarning[]> {
  const request = SystemQueryReq.fromPartial({ sys: versionedSystemName(config.systemName) });
  const ask = async (address: string) => (await transport.call(address, SYSTEM_QUERY, request, { timeoutMs: QUERY_TIMEOUT_MS })).members;
  const members = ms.localDb?.state.members ?? (await Promise.any(ms.replicas.map(ask)).catch(() => []));
  return members.flatMap(({ rank, info }) =>
    joinedRankProblems(rank, info).flatMap((problem) => (problem.text.startsWith(SSD_WARNING) ? { rank, ...problem } : [])),
  );
}
