import { DaosError, isDaosError } from '@daos/common';
import type { DcCont } from '@daos/container/dc';

import { OPERATION_TIMEOUT_MS, type ObjOptions } from '../retry.js';
import { DcTx, type TxOptions } from './tx.js';

export interface TxRunOptions extends TxOptions, Pick<ObjOptions, 'signal' | 'timeoutMs' | 'confirm'> {}

/**
 * Runs `body` in a transaction and commits that; again from the start when somebody else was faster, until the deadline. When `body` throws,
 * nothing is changed and the error is the caller's.
 */
export async function dcTxRun<T>(cont: DcCont, body: (tx: DcTx) => Promise<T>, options: TxRunOptions = {}): Promise<T> {
  const { timeoutMs = OPERATION_TIMEOUT_MS, signal } = options;
  const deadlineMs = performance.now() + timeoutMs;
  const tx = new DcTx(cont, options, { deadlineMs, signal });
  try {
    for (let tries = 1; ; tries++) {
      try {
        const result = await body(tx);
        if (options.confirm) await options.confirm();
        // the function may have ended it, or gone on after it had failed
        if (tx.state !== 'committed' && tx.state !== 'aborted') await tx.commit({ timeoutMs, signal });
        return result;
      } catch (error) {
        if (tx.state !== 'failed') throw error;
        await tx.restart();
        if (performance.now() >= deadlineMs) throw gaveUp(error, tries, timeoutMs);
      }
    }
  } finally {
    if (tx.state !== 'committing') tx.close();
  }
}

function gaveUp(error: unknown, tries: number, timeoutMs: number): DaosError {
  const detail = isDaosError(error) ? error.detail : String(error);
  return new DaosError(
    'TX_RESTART',
    `the transaction conflicted with others in all ${tries} attempts within ${Math.round(timeoutMs / 100) / 10} s: ${detail}`,
    {
      cause: error,
    },
  );
}
