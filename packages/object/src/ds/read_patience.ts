import { isDaosError, pause } from '@daos/common';
import { UndecidedError } from '@daos/vos';

/** So long a read waits after each try. */
const PAUSES_MS = [1, 2, 4, 8, 16, 32, 64, 128];

function isUndecided(error: unknown): boolean {
  return isDaosError(error, 'INPROGRESS');
}

/** A plain read waits only on the transaction's leader. From another replica, the client gets there faster than the commit arrives. */
export function isUndecidedHere(error: unknown): boolean {
  return error instanceof UndecidedError && error.isLedHere;
}

/**
 * Reads in a transaction, which has to wait for others that may have written something before it. Most are decided within milliseconds: to
 * wait here is sooner than to come again, and the read keeps its epoch, so that others who go on writing do not hold it up.
 */
export function readPatiently<T>(read: () => T | Promise<T>, isWorthWaiting = isUndecided): T | Promise<T> {
  try {
    const reading = read();
    return reading instanceof Promise ? reading.catch((error: unknown) => readAgain(read, error, isWorthWaiting)) : reading;
  } catch (error) {
    return readAgain(read, error, isWorthWaiting);
  }
}

async function readAgain<T>(read: () => T | Promise<T>, firstError: unknown, isWorthWaiting: (error: unknown) => boolean): Promise<T> {
  let error = firstError;
  for (const pauseMs of PAUSES_MS) {
    if (!isWorthWaiting(error)) break;
    await pause(pauseMs);
    try {
      return await read();
    } catch (next) {
      error = next;
    }
  }
  throw error;
}
