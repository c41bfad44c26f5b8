import { serialize } from 'node:v8';

import type { DaosObject, Key, Lease, Transaction, TxState, UpdateIod } from '@daos/client';
import { DaosError } from '@daos/common';

const TRIES_MAX = 1000;

/** A lease that readers never get. */
export class FakeLease implements Lease {
  constructor(
    readonly object: DaosObject,
    readonly dkey: Key,
    readonly iods: readonly UpdateIod[],
  ) {}

  covers(): boolean {
    return false;
  }
}

/**
 * A transaction of the container in memory. What it has read has to be the same at each further read and at the commit, else
 * DER_TX_RESTART: so all of it is true at one moment, and changes of others make it begin anew more often than a real one.
 */
export class FakeTx implements Transaction {
  state: TxState = 'open';
  readonly epoch = 1n;
  private firstRead: Promise<void> | undefined;
  private hasEpoch = false;
  /** Changes of the container when all that was seen was so. */
  private checkedAt = -1;
  private seen: { readonly look: () => unknown; readonly value: string }[] = [];
  private changes: (() => void)[] = [];

  constructor(
    private readonly call: (name: string) => Promise<void>,
    private readonly fetchNow: (object: DaosObject, dkey: Key, iod: UpdateIod) => Uint8Array | null,
    /** Number of changes of the container so far. */
    private readonly changeCount: () => number,
    private readonly isReadOnly: boolean,
  ) {}

  /** It has no limit of space. */
  intend(): void {}

  /** The first read finds out as of when the others read: they wait for it. */
  async read<T>(name: string, look: () => T): Promise<T> {
    this.requireOpen();
    if (this.firstRead && !this.hasEpoch) await this.firstRead;
    const arrived = this.call(name);
    this.firstRead ??= arrived;
    await arrived;
    this.hasEpoch = true;
    this.requireOpen();
    const value = look();
    this.seen.push({ look, value: textOf(value) });
    this.requireUnchanged();
    return value;
  }

  change(apply: () => void): void {
    this.requireOpen();
    if (this.isReadOnly) throw new DaosError('NO_PERM', 'the transaction is for reading');
    this.changes.push(apply);
  }

  expect(object: DaosObject, dkey: Key, iods: readonly UpdateIod[]): void {
    this.requireOpen();
    this.checkedAt = -1;
    for (const iod of iods) {
      this.seen.push({ look: () => this.fetchNow(object, dkey, iod), value: textOf(iod.value && Buffer.from(iod.value)) });
    }
  }

  rely(lease: Lease): void {
    const { object, dkey, iods } = lease as FakeLease;
    this.expect(object, dkey, iods);
  }

  async commit(): Promise<void> {
    this.requireOpen();
    await this.call('commit');
    this.requireUnchanged();
    this.state = 'committed';
    for (const apply of this.changes) apply();
  }

  async restart(): Promise<void> {
    if (this.state !== 'failed') throw new DaosError('NO_PERM', `the transaction is ${this.state}`);
    [this.seen, this.changes, this.state, this.firstRead, this.hasEpoch] = [[], [], 'open', undefined, false];
  }

  async abort(): Promise<void> {
    this.requireOpen();
    this.state = 'aborted';
  }
  async close(): Promise<void> {}
  async [Symbol.asyncDispose](): Promise<void> {}

  private requireOpen(): void {
    if (this.state === 'failed') throw new DaosError('TX_RESTART', 'the transaction has failed');
    if (this.state !== 'open') throw new DaosError('NO_PERM', `the transaction is ${this.state}`);
  }

  private requireUnchanged(): void {
    const count = this.changeCount();
    if (count === this.checkedAt) return;
    this.checkedAt = count;
    if (this.seen.every(({ look, value }) => textOf(look()) === value)) return;
    this.state = 'failed';
    throw new DaosError('TX_RESTART', 'somebody else was faster');
  }
}

/** As `Container.runTx`, without pauses. The function may have ended the transaction. */
export async function runFakeTx<T>(tx: FakeTx, body: (tx: Transaction) => Promise<T>): Promise<T> {
  for (let tries = 0; ; tries++) {
    try {
      const result = await body(tx);
      if (tx.state !== 'aborted') await tx.commit();
      return result;
    } catch (error) {
      if (tx.state !== 'failed' || tries > TRIES_MAX) throw error;
    }
    await tx.restart();
  }
}

function textOf(value: unknown): string {
  return serialize(value).toString('latin1');
}
