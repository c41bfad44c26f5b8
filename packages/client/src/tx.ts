import { DaosError, EPOCH_MAX, type Epoch } from '@daos/common';
import type { DcTx } from '@daos/object/dc';
import { ObjFlag } from '@daos/object/rpc';

import { ClientTransaction } from './transaction.js';
import type { OpOptions, Tx, TxOptions } from './types.js';

/** Reads of a container as it was at one epoch: a snapshot's, as a rule. */
export class SnapshotTx implements Tx {
  /** DER_INVAL for 0 and the highest epoch, which name no moment. */
  constructor(readonly epoch: Epoch) {
    if (epoch <= 0n || epoch >= EPOCH_MAX) throw new DaosError('INVAL', `epoch ${epoch} is not a snapshot epoch`);
  }
}

/** An operation's options as the object service takes them. */
type InTx<T> = Omit<T, 'tx'> & { readonly epoch?: Epoch; readonly tx?: DcTx | undefined };

const NONE = {};

/** Options of a read in a transaction, at a snapshot, or on its own. */
export function readOptions<T extends OpOptions>(tx: Tx | undefined, options: T | undefined): InTx<T> {
  const given = (options ?? NONE) as InTx<T>;
  if (tx === undefined) return given;
  // On Node.js 20, a spread that adds a key gives each result a hidden class of its own.
  return Object.assign({}, given, tx instanceof ClientTransaction ? { tx: tx.dc } : { tx: undefined, epoch: tx.epoch });
}

/** Options of a modification in a transaction, or on its own. DER_NO_PERM at a snapshot. */
export function writeOptions<T extends OpOptions>(tx: Tx | undefined, options: T | undefined): InTx<T> {
  if (tx !== undefined && !(tx instanceof ClientTransaction)) {
    throw new DaosError('NO_PERM', `a snapshot (epoch ${tx.epoch}) is read-only`);
  }
  return readOptions(tx, options);
}

/** The flags of a modification that belongs to the container's `LeaseSession`. */
export function sessionFlagsOf({ session, isGranted }: Pick<TxOptions, 'session' | 'isGranted'>): number {
  return (session === 'leased' ? ObjFlag.LEASED : ObjFlag.IN_SESSION) | (isGranted ? ObjFlag.GRANTED : 0);
}
