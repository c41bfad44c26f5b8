import { unaryMethod } from '@daos/proto';
import { SystemRetireReq, SystemRetireResp } from '@daos/proto/mgmt/retire';

import type { ControlClient, ControlOptions } from './control_client.js';
import type { MemberSelection } from './system.js';

const SYSTEM_RETIRE = unaryMethod('/mgmt.MgmtSvc/SystemRetire', SystemRetireReq, SystemRetireResp);

/** Removes ranks from the system for good, and stops their engines. Fails while a pool needs one of them. Idempotent. */
export async function systemRetire(
  client: ControlClient,
  { ranks = '', hosts = '' }: MemberSelection,
  options: ControlOptions = {},
): Promise<SystemRetireResp> {
  return client.callMs('SystemRetireReq', SYSTEM_RETIRE, { sys: client.sys, ranks, hosts }, options);
}
