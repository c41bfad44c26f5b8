import { isDaosError, pause } from '@daos/common';

/** So long a read waits after each try. */
const PAUSES_MS = [1, 2, 4, 8, 16, 32, 64, 128];

/**
 * Reads in a transaction, which has to wait for others that may have written something before it. Most are decided within milliseconds: to
 * wait here is sooner than to come again, and the read keeps its epoch, so that others who go on writing do not hold it up.
 */
export function readPatiently<T>(read: () => T | Promise<T>): T | Promise<T> {
  try {
    const reading = read();
    return reading instanceof Promise ? reading.catch((error: unknown) => readAgain(read, error)) : reading;
  } catch (error) {
    return readAgain(read, error);
  }
}

async function readAgain<T>(read: () => T | Promise<T>, firstError: unknown): Promise<T> {
  let error = firstError;
  for (const pauseMs of PAUSES_MS) {
    if (!isDaosError(error, 'INPROGRESS')) break;
    await pause(pauseMs);
    try {
      return await read();
    } catch (next) {
      error = next;
    }
  }
  throw error;
}
