import type { Container, DaosObject, Transaction, Tx, UpdateIod } from '@daos/client';
import { isDaosError, objectIdClass, objectIdToKey, objectIdType, type ObjectId } from '@daos/common';
import { markAlive } from '@daos/dfs/internal';
import { LruMap } from '@daos/gurt';

import { ByteBudget } from '../byte_budget.js';
import type { FailureScope } from '../failure_scope.js';
import type { PunchRecord, ValueRecord } from '../records.js';
import { refusal } from '../refusal.js';

const BYTES_IN_FLIGHT = 32 * 1024 * 1024;
/** A request counts as at least this much, which bounds the number of requests in flight. */
const REQUEST_BYTES_MIN = 1024 * 1024;
/** Smaller values share a commit. */
const SMALL_BYTES = 64 * 1024;
/** Both are well within the limits of a transaction on keys and on targets. */
const BATCH_BYTES = 1024 * 1024;
const BATCH_RECORDS = 128;
const OPEN_OBJECTS_MAX = 256;
const RECX_BYTES = 16;
/** What the punch of an object counts as, which may involve all targets. */
const OBJECT_PUNCH_BYTES = 16 * 1024;

/** Stores values and punches concurrently, in any order. A failure is reported to the scope, and thrown by the next call. */
export class ValueWriter {
  private readonly fitting = new Set<string>();
  private readonly budget = new ByteBudget(BYTES_IN_FLIGHT);
  /** An open file remembers its bound, which each large write would otherwise read. */
  private readonly objects = new LruMap<bigint, DaosObject>(OPEN_OBJECTS_MAX);
  private batch: (ValueRecord | PunchRecord)[] = [];
  private batchBytes = 0;

  constructor(
    private readonly container: Container,
    private readonly scope: FailureScope,
    private readonly isOwnData: boolean,
  ) {}

  /** Resolves when there is memory for more; the value is stored later. */
  async add(record: ValueRecord | PunchRecord): Promise<void> {
    if (record.kind === 'punch') return this.addToBatch(record, record.dkey?.length ?? OBJECT_PUNCH_BYTES);
    if (record.data.length === 0) return this.start(0, () => this.updateEmpty(record));
    const bytes = record.dkey.length + record.akey.length + record.data.length + ('recxs' in record ? record.recxs.length * RECX_BYTES : 0);
    return bytes >= SMALL_BYTES ? this.start(bytes, () => this.update(undefined, record)) : this.addToBatch(record, bytes);
  }

  /** Resolves when all values are durable. */
  async flush(): Promise<void> {
    if (this.batch.length > 0) await this.startBatch();
    await this.settled();
    this.scope.signal.throwIfAborted();
  }

  /** Resolves when no request is in flight. */
  settled(): Promise<void> {
    return this.budget.drained();
  }

  private async addToBatch(record: ValueRecord | PunchRecord, bytes: number): Promise<void> {
    this.batch.push(record);
    this.batchBytes += bytes;
    if (this.batch.length >= BATCH_RECORDS || this.batchBytes >= BATCH_BYTES) await this.startBatch();
  }

  private startBatch(): Promise<void> {
    const { batch, batchBytes } = this;
    [this.batch, this.batchBytes] = [[], 0];
    const write = async (tx: Transaction): Promise<void> => {
      for (const record of batch) await (record.kind === 'punch' ? this.punch(tx, record) : this.update(tx, record));
    };
    return this.start(batchBytes, () => this.container.runTx(write, { zeroCopy: true, signal: this.scope.signal }));
  }

  private async start(bytes: number, write: () => Promise<void>): Promise<void> {
    const charged = Math.max(bytes, REQUEST_BYTES_MIN);
    await this.budget.acquire(charged);
    const release = (): void => this.budget.release(charged);
    this.scope.run(() => write().catch(explainKind)).then(release, release);
    this.scope.signal.throwIfAborted();
  }

  private update(tx: Tx | undefined, record: ValueRecord): Promise<void> {
    const { oid, dkey, akey, data: value } = record;
    this.checkFits(oid);
    const iod: UpdateIod =
      record.kind === 'single'
        ? { akey, type: 'single', value }
        : { akey, type: 'array', recordSize: record.recordSize, recxs: record.recxs, value };
    const object = this.objects.get(objectIdToKey(oid)) ?? this.container.objOpen(oid);
    if (!tx) this.objects.set(objectIdToKey(oid), object);
    return object.update(tx, dkey, [iod], { signal: this.scope.signal });
  }

  /** An akey that has history keeps its kind, and releases before 0.7.0 take an empty array for a single value. */
  private updateEmpty({ kind, oid, dkey, akey, data }: ValueRecord): Promise<void> {
    this.checkFits(oid);
    const write = (isArray: boolean): Promise<void> => {
      const iod: UpdateIod = isArray
        ? { akey, type: 'array', recxs: [{ idx: 0n, nr: 1n }], value: null }
        : { akey, type: 'single', value: data };
      return this.container.objOpen(oid).update(undefined, dkey, [iod], { signal: this.scope.signal });
    };
    return write(kind === 'extents').catch((error: unknown) => {
      if (!isDaosError(error, 'NO_PERM')) throw error;
      return write(kind !== 'extents');
    });
  }

  private async punch(tx: Transaction, { oid, dkey, akey, isLive }: PunchRecord): Promise<void> {
    const object = this.container.objOpen(oid);
    if (dkey && akey) return object.punchAkeys(tx, dkey, [akey]);
    await (dkey ? object.punchDkey(tx, dkey) : object.punch(tx));
    if (isLive) await markAlive(tx, object);
  }

  /** Applies the rule for new objects: DER_INVAL for an erasure code with more shards than there are targets in service. */
  private checkFits(oid: ObjectId): void {
    const { name } = objectIdClass(oid);
    if (this.isOwnData || !name.startsWith('EC_') || this.fitting.has(name)) return;
    this.container.generateOid({ hi: 0n, lo: 1n }, objectIdType(oid), { class: name.replace(/G\w+$/, 'G1') });
    this.fitting.add(name);
  }
}

function explainKind(error: unknown): never {
  if (!isDaosError(error, 'NO_PERM') || !error.detail.includes('the akey holds')) throw error;
  const remedy = 'restore a new full backup, or all archives again with --skip-empty if a release before 0.7.0 wrote them';
  throw refusal('NO_PERM', `an akey has another kind of value in this container or its snapshots than in the archive; ${remedy}`);
}
