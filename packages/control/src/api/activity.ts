import { unaryMethod } from '@daos/proto';
import { HostActivityReq, HostActivityResp } from '@daos/proto/ctl/activity';

import type { HostResults } from '../rpc/host_request.js';
import type { ControlClient, ControlOptions } from './control_client.js';

const HOST_ACTIVITY = unaryMethod('/ctl.CtlSvc/HostActivity', HostActivityReq, HostActivityResp);

/** Recent RAS events of each host, and for each of its engines the totals of `metrics`, which are Prometheus names. */
export async function hostActivity(
  client: ControlClient,
  metrics: readonly string[],
  options: ControlOptions & { readonly hosts?: readonly string[] | undefined } = {},
): Promise<HostResults<HostActivityResp>> {
  return client.callHosts(HOST_ACTIVITY, { sys: client.sys, metrics: [...metrics] }, options.hosts, options);
}
