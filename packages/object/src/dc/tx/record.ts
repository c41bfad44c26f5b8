import { DATA_BYTES_MAX } from '@daos/cart';
import { DaosError } from '@daos/common';

import { TX_OPS_MAX } from '../../rpc.js';
import { bodyBytesOf, dataBytesOf, isReading, type TxOperation } from './operation.js';
import { TxReadSet, readBytes, type TxRead } from './read_set.js';

/** Descriptions of all operations, without their values: they travel in the body of one message. */
const BODY_BYTES_MAX = 3 * 1024 * 1024;

/**
 * What a transaction has done so far. It is committed with one message, so it has limits; who would go beyond one gets DER_OVERFLOW, and
 * what was recorded before stays.
 */
export class TxRecord {
  private reads: TxReadSet | undefined;
  private readonly writes: TxOperation[] = [];
  private bodyBytes = 0;
  private dataBytes = 0;

  /** It changes nothing and demands nothing. */
  get isReadOnly(): boolean {
    return this.writes.length === 0;
  }

  /** Of the servers' check first, then the modifications as they were made. */
  get operations(): TxOperation[] {
    return this.reads ? [...this.reads.operations(), ...this.writes] : this.writes;
  }

  /** What it changes. */
  get modifications(): TxOperation[] {
    return this.writes.filter((operation) => !isReading(operation));
  }

  add(operation: TxOperation): void {
    const bodyBytes = this.bodyBytes + bodyBytesOf(operation);
    const dataBytes = this.dataBytes + dataBytesOf(operation);
    this.checkLimits(1, bodyBytes);
    refuseAbove(dataBytes, DATA_BYTES_MAX, 'bytes of values');
    this.writes.push(operation);
    this.bodyBytes = bodyBytes;
    this.dataBytes = dataBytes;
  }

  /** Gives operations other groups. */
  regroup(groupsOf: ReadonlyMap<TxOperation, readonly number[]>): void {
    for (const [i, operation] of this.writes.entries()) {
      const groups = groupsOf.get(operation);
      if (groups) this.bodyBytes += bodyBytesOf((this.writes[i] = { ...operation, groups })) - bodyBytesOf(operation);
    }
    this.checkLimits(0, this.bodyBytes);
  }

  note(read: TxRead): void {
    this.checkLimits(1, this.bodyBytes + readBytes(read));
    (this.reads ??= new TxReadSet()).add(read);
  }

  private checkLimits(more: number, bodyBytes: number): void {
    const { count = 0, bytes = 0 } = this.reads ?? {};
    refuseAbove(this.writes.length + count + more, TX_OPS_MAX, 'operations');
    refuseAbove(bodyBytes + bytes, BODY_BYTES_MAX, 'bytes of keys and descriptors');
  }
}

function refuseAbove(wanted: number, max: number, what: string): void {
  if (wanted > max) throw new DaosError('OVERFLOW', `transaction too large: ${wanted} ${what} (maximum ${max})`);
}
