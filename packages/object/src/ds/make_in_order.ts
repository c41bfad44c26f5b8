import type { DtxHandle } from '@daos/vos';

/** One modification of a transaction, or one check. Resolves when it is durable. */
export type Make = (dtx: DtxHandle) => Promise<void>;

/** Makes modifications in their order: in one batch, where nothing has to be written to the data file before. */
export async function makeInOrder(dtx: DtxHandle, makes: readonly Make[]): Promise<void> {
  dtx.makeInOneGo();
  const borrowed: Promise<unknown>[] = (dtx.borrowed = []);
  let durable: Promise<void> | undefined;
  try {
    for (const make of makes) {
      const [before, count] = [durable, dtx.madeCount + 1];
      durable = make(dtx);
      // one that is not done yet waits for the device, or was refused
      if (dtx.madeCount < count) await Promise.race([durable, dtx.made(count)]);
      // they become durable in their order, and fail together: the last one tells
      else if (durable !== before) durable.catch(() => undefined);
    }
    await durable;
  } catch (error) {
    await Promise.all(borrowed);
    throw error;
  }
}
