import { DATA_BYTES_MAX } from '@daos/cart';
import { DaosError } from '@daos/common';
import { appended } from '@daos/gurt';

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
  private writes: TxOperation[] = [];
  private bodyBytes = 0;
  private dataBytes = 0;

  /** It changes nothing and demands nothing. */
  get isReadOnly(): boolean {
    return this.writes.length === 0;
  }

  /** Of the servers' check first, then the modifications as they were made. */
  get operations(): TxOperation[] {
    return this.reads ? this.reads.operations().concat(this.writes) : this.writes;
  }

  /** What it changes. */
  get modifications(): TxOperation[] {
    return this.writes.some(isReading) ? this.writes.filter((operation) => !isReading(operation)) : this.writes.slice();
  }

  add(operation: TxOperation): void {
    const bodyBytes = this.bodyBytes + bodyBytesOf(operation);
    const dataBytes = this.dataBytes + dataBytesOf(operation);
    this.checkLimits(bodyBytes);
    if (dataBytes > DATA_BYTES_MAX) throw tooLarge(dataBytes, DATA_BYTES_MAX, 'bytes of values');
    this.writes = appended(this.writes, operation);
    this.bodyBytes = bodyBytes;
    this.dataBytes = dataBytes;
  }

  note(read: TxRead): void {
    this.checkLimits(this.bodyBytes + readBytes(read));
    (this.reads ??= new TxReadSet()).add(read);
  }

  /** What `operations` has returned stays as it is. */
  clear(): void {
    this.reads = undefined;
    this.writes = [];
    this.bodyBytes = this.dataBytes = 0;
  }

  private checkLimits(bodyBytes: number): void {
    const operations = this.writes.length + (this.reads?.count ?? 0) + 1;
    const bytes = bodyBytes + (this.reads?.bytes ?? 0);
    if (operations > TX_OPS_MAX) throw tooLarge(operations, TX_OPS_MAX, 'operations');
    if (bytes > BODY_BYTES_MAX) throw tooLarge(bytes, BODY_BYTES_MAX, 'bytes of keys and descriptors');
  }
}

function tooLarge(wanted: number, max: number, what: string): DaosError {
  return new DaosError('OVERFLOW', `transaction too large: ${wanted} ${what} (maximum ${max})`);
}
