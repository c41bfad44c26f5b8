import type { Transaction, Tx } from '@daos/client';
import { DaosError } from '@daos/common';

import type { TRANSACTION } from '../../api/functions/container.js';
import type { Handlers } from '../../api/table.js';
import type { Frame } from '../../wire/frame.js';

const READ_ONLY = 1;

export const TRANSACTION_HANDLERS: Handlers<typeof TRANSACTION> = {
  // DAOS_TF_ZERO_COPY only permits what would be wrong here: the frame that holds a value is reused after the reply.
  daos_tx_open: async ({ coh, th, flags }) => th.set(await coh.txOpen({ readOnly: (flags & READ_ONLY) !== 0 })),
  daos_tx_open_snap: ({ coh, epoch, th }) => th.set(coh.txOpenSnap(epoch)),
  daos_tx_commit: ({ th }, { session: { signal } }) => transactionOf(th).commit({ signal }),
  daos_tx_abort: ({ th }) => transactionOf(th).abort(),
  daos_tx_restart: ({ th }) => transactionOf(th).restart(),
  daos_tx_hdl2epoch: ({ th, epoch }) => epoch.set(th.epoch),

  daos_tx_close({ th }, { session }) {
    if ('state' in th && th.state === 'committing') throw new DaosError('BUSY', 'the transaction is committing');
    return session.close(th);
  },
};

function transactionOf(tx: Transaction | Tx): Transaction {
  if (!('commit' in tx)) throw new DaosError('NO_PERM', 'a transaction at a snapshot can only read');
  return tx;
}

/** As an option of the client. */
export function inTx(tx: Tx | undefined): { tx?: Tx } {
  return tx ? { tx } : {};
}

/** The options of a modification, which ends with the process that has asked for it. */
export function modifying(tx: Tx | undefined, { session: { signal } }: Frame): { tx?: Tx; signal: AbortSignal } {
  return tx ? { tx, signal } : { signal };
}
