import type { Uuid } from '@daos/common';
import { getLogger } from '@daos/gurt';
import { Reconnector, type DcOptions } from '@daos/pool/dc';
import type { ServiceRpc } from '@daos/pool/rpc';

import { CONT_QUERY } from '../rpc.js';
import type { ContGeneration } from '../types.js';
import type { DcCont } from './container.js';
import { Generation } from './generation.js';
import type { OpenReply } from './opened.js';

/** Names an open container in a request. */
interface HandleRef {
  readonly container: Uuid;
  readonly contHandle: Uuid;
}

const reconnectors = new WeakMap<DcCont, Reconnector>();

/** The container with a handle that `reopen` replaces when it has been evicted, or its generation has ended. */
export function reconnecting(
  opened: DcCont,
  first: ContGeneration | undefined,
  reopen: (handle: Uuid, replaces: Uuid, options: DcOptions) => Promise<OpenReply>,
): DcCont {
  const { pool, uuid } = opened;
  const subject = `container ${opened.label ?? uuid}`;
  const generation = new Generation(subject, first);
  const cont = {
    ...opened,
    generation,
    reconnect: (stale: Uuid, options?: DcOptions): Promise<void> => reconnector.reconnect(stale, options),
  };
  let poolHandle = pool.handle;
  const reconnector: Reconnector = new Reconnector(pool.system, {
    subject,
    current: () => cont.handle,
    probe: (options) => pool.call(CONT_QUERY, { container: uuid, contHandle: cont.handle }, options),
    open: async (handle, options) => {
      const { capas, generation: found } = await reopen(handle, cont.handle, options);
      cont.capas = capas;
      cont.handle = handle;
      if (found && found.id !== generation.id) getLogger('cont').warn(`reopened ${subject}: it was rolled back or restored`);
      // the pool logs its own reconnection, which covers its containers
      else if (pool.handle === poolHandle) getLogger('cont').warn(`reopened ${subject}: its handle was evicted`);
      poolHandle = pool.handle;
      if (found) generation.reopened(found);
    },
  });
  reconnectors.set(cont, reconnector);
  return cont;
}

/** Once this resolves, the container's handle does not change any more. */
export async function stopReconnecting(cont: DcCont): Promise<void> {
  await reconnectors.get(cont)?.stop();
}

/** Calls the container service under the container's handle; returns the body of the reply. */
export function contCall<Req, Rep>(
  cont: DcCont,
  rpc: ServiceRpc<Req, Rep>,
  body: Omit<Req, keyof HandleRef>,
  options: DcOptions,
): Promise<Rep> {
  const send = async (contHandle: Uuid, limits: DcOptions): Promise<Rep> =>
    (await cont.pool.call(rpc, { ...body, container: cont.uuid, contHandle } as Req, limits)).body;
  return reconnectors.get(cont)?.call(send, options) ?? send(cont.handle, options);
}
