import { unaryMethod } from '@daos/proto';
import { SystemRecoverReq, SystemRecoverResp } from '@daos/proto/mgmt/recover';

import type { ControlClient, ControlOptions } from './control_client.js';

const SYSTEM_RECOVER = unaryMethod('/mgmt.MgmtSvc/SystemRecover', SystemRecoverReq, SystemRecoverResp);

export interface SystemRecoverParams {
  /** Only reports what a recovery would do. */
  readonly dryRun?: boolean;
  /** Accepts the loss of data with redundancy, or of a whole pool. */
  readonly force?: boolean;
}

/**
 * Resumes from the servers that respond, after the system database or a pool service has lost its quorum, and readmits ranks that an
 * earlier recovery gave up. Returns the state before the recovery, once the pools serve. Idempotent.
 *
 * While the servers cannot tell yet, it waits; with `failOnUnavailable`, it throws an error for which `isUnavailable` holds.
 */
export function systemRecover(
  client: ControlClient,
  { dryRun = false, force = false }: SystemRecoverParams = {},
  options: ControlOptions & { readonly failOnUnavailable?: boolean } = {},
): Promise<SystemRecoverResp> {
  return client.callMs('SystemRecoverReq', SYSTEM_RECOVER, { sys: client.sys, dryRun, force }, options);
}
