import { DONE } from '@daos/gurt';
import type { DtxHandle } from '@daos/vos';

/** Makes one modification of a transaction, or one check. Resolves when it is durable. */
type Make<Step> = (step: Step) => Promise<void>;

/** Makes modifications in their order: in one batch, where nothing has to be written to the data file before. */
export function makeInOrder<Step>(dtx: DtxHandle, steps: readonly Step[], make: Make<Step>): Promise<void> {
  dtx.makeInOneGo();
  const borrowed: Promise<unknown>[] = (dtx.borrowed = []);
  const fail = async (error: unknown): Promise<never> => {
    await Promise.all(borrowed);
    throw error;
  };
  try {
    return makeFrom(0, dtx, steps, make, DONE).catch(fail);
  } catch (error) {
    return fail(error);
  }
}

/** `before`: the result of the modification before `first`. */
function makeFrom<Step>(first: number, dtx: DtxHandle, steps: readonly Step[], make: Make<Step>, before: Promise<void>): Promise<void> {
  let last = before;
  for (let i = first; i < steps.length; i++) {
    const count = dtx.madeCount + 1;
    const durable = make(steps[i] as Step);
    // one that is not done yet waits for the device, or was refused
    if (dtx.madeCount < count) return Promise.race([durable, dtx.made(count)]).then(() => makeFrom(i + 1, dtx, steps, make, durable));
    // they become durable in their order, and fail together: the last one tells
    if (durable !== last && i + 1 < steps.length) durable.catch(() => undefined);
    last = durable;
  }
  return last;
}
