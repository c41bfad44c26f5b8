import { DaosError, type Epoch } from '@daos/common';
import { DcObject, dcTxExpect, dcTxRely, type DcTx } from '@daos/object/dc';
import { ObjFlag } from '@daos/object/rpc';

import { updateIod, valueOf } from './iods.js';
import { keyBytes } from './keys.js';
import { leaseOf } from './lease.js';
import type { DaosObject, Key, Lease, OpOptions, Transaction, TxIntent, TxState, UpdateIod } from './types.js';

/** A transaction as applications hold it. */
export class ClientTransaction implements Transaction {
  constructor(readonly dc: DcTx) {}

  get state(): TxState {
    return this.dc.state;
  }

  get epoch(): Epoch {
    return this.dc.epoch;
  }

  expect(object: DaosObject, dkey: Key, iods: readonly UpdateIod[]): void {
    const { dc } = object as { readonly dc?: unknown };
    if (!(dc instanceof DcObject)) throw new DaosError('INVAL', 'the object was not opened by this library');
    dcTxExpect(this.dc, dc, keyBytes(dkey), iods.map(updateIod), iods.map(valueOf));
  }

  rely(lease: Lease): void {
    dcTxRely(this.dc, leaseOf(lease));
  }

  intend(intent: TxIntent | undefined): void {
    this.dc.intentFlag = intent === undefined ? 0 : intent === 'free' ? ObjFlag.FREES : ObjFlag.STORES;
  }

  async commit(options?: OpOptions): Promise<void> {
    await this.dc.commit(options);
  }

  async abort(): Promise<void> {
    this.dc.abort();
  }

  async restart(options?: OpOptions): Promise<void> {
    await this.dc.restart(options);
  }

  async close(): Promise<void> {
    this.dc.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}
