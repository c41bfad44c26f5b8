import { DaosError } from '@daos/common';
import type { CartCtlReq, CartCtlResp } from '@daos/proto/ctl/cart_ctl';

import type { ServerContext } from '../context.js';

/** Hands an administrator's `cart_ctl` command to the engine of a rank on this host. */
export async function cartCtl({ harness }: ServerContext, request: CartCtlReq): Promise<CartCtlResp> {
  const instance = harness.instances.find(({ rank, state }) => rank === request.rank && state === 'Ready');
  if (!instance) throw new DaosError('UNREACH', `rank ${request.rank} is not running`);
  return instance.requireClient().cartCtl(request);
}
