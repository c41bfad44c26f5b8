import type { DtxHandle } from '@daos/vos';

/** One modification of a transaction, or one check. Resolves when it is durable. */
export type Make = (dtx: DtxHandle) => Promise<void>;

/** Makes modifications in their order: in one batch, where nothing has to be written to the data file before. */
export async function makeInOrder(dtx: DtxHandle, makes: readonly Make[]): Promise<void> {
  dtx.makeInOneGo();
  let durable: Promise<void> | undefined;
  for (const [i, make] of makes.entries()) {
    durable = make(dtx);
    // one that is not done yet waits for the device, or was refused
    if (dtx.madeCount <= i) await Promise.race([durable, dtx.made(i + 1)]);
    // they become durable in their order, and fail together: the last one tells
    else durable.catch(() => undefined);
  }
  await durable;
}
