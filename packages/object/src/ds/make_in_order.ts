import type { DtxHandle } from '@daos/vos';

/** Makes one modification of a transaction, or one check. Resolves when it is durable. */
type Make<Step> = (step: Step) => Promise<void>;

/** Makes modifications in their order: in one batch, where nothing has to be written to the data file before. */
export async function makeInOrder<Step>(dtx: DtxHandle, steps: readonly Step[], make: Make<Step>): Promise<void> {
  dtx.makeInOneGo();
  const borrowed: Promise<unknown>[] = (dtx.borrowed = []);
  let durable: Promise<void> | undefined;
  try {
    for (const step of steps) {
      const before = durable;
      const count = dtx.madeCount + 1;
      durable = make(step);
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
