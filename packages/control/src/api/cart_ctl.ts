import { DaosError } from '@daos/common';
import { unaryMethod } from '@daos/proto';
import { CartCtlReq, CartCtlResp } from '@daos/proto/ctl/cart_ctl';

import type { ControlClient } from './control_client.js';
import { systemQuery } from './system.js';

const CART_CTL = unaryMethod('/ctl.CtlSvc/CartCtl', CartCtlReq, CartCtlResp);

/** Has the server of a rank hand it the encoded request of a modifying `cart_ctl` RPC. */
export async function cartCtlChange(client: ControlClient, rank: number, opcode: number, request: Uint8Array): Promise<void> {
  const member = (await systemQuery(client, { failOnUnavailable: true })).members.find((one) => one.rank === rank);
  if (!member) throw new DaosError('OOG', `rank ${rank} is not in the system`);
  const { answers, errors } = await client.callHosts(
    CART_CTL,
    { sys: client.sys, rank, opcode, request: Buffer.from(request) },
    [member.addr],
    {},
  );
  if (answers.length === 0) throw new Error(`rank ${rank}: ${errors.entries()[0]?.text}`);
}
