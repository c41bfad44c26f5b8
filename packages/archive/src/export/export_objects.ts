import type { Container, DaosObject, Tx } from '@daos/client';
import { isArrayAkey, type ChangedObject } from '@daos/client/internal';
import { DaosError, objectIdToString, objectIdType, objectTypeIsArray, type ObjectId, type Recx } from '@daos/common';
import type { ClientState } from '@daos/dfs/internal';
import { Semaphore, forEachLimit } from '@daos/gurt';

import { ByteBudget } from '../byte_budget.js';
import { FailureScope } from '../failure_scope.js';
import { recordCount, type RecordSink, type Totals, type ValueKey, type ValueRecord } from '../records.js';

const OBJECTS_IN_FLIGHT = 32;
/** Of all objects together, so that one large object is read as fast as many small ones. */
const DKEYS_IN_FLIGHT = 32;
const BYTES_IN_FLIGHT = 32 * 1024 * 1024;
/** Array values are read in pieces of this size, or of one record if that is larger. */
const PIECE_BYTES = 4 * 1024 * 1024;
/** Objects or dkeys that are read together, of up to 64 KiB each. */
const BATCH_ITEMS = 256;
const BATCHES_IN_FLIGHT = 2;
const NO_DATA = new Uint8Array(0);

/** A dkey, or without one a whole object. */
interface Item {
  readonly oid: ObjectId;
  readonly dkey?: Uint8Array;
}

/** Reads the values of objects in a snapshot. It reads as applications do, so redundancy and placement leave no trace. */
export class ObjectExporter {
  private readonly dkeySlots = new Semaphore(DKEYS_IN_FLIGHT);
  private readonly batchSlots = new Semaphore(BATCHES_IN_FLIGHT);
  private readonly budget = new ByteBudget(BYTES_IN_FLIGHT);
  private readonly scope: FailureScope;
  private readonly options: { readonly signal: AbortSignal };

  constructor(
    private readonly container: Container,
    private readonly snapshot: Tx,
    private readonly sink: RecordSink,
    private readonly totals: Totals,
    signal: AbortSignal,
    /** What to leave out. */
    private readonly clients?: ClientState,
  ) {
    this.scope = new FailureScope(signal);
    this.options = { signal: this.scope.signal };
  }

  /** The dkeys and objects that have changed, as far as they exist in the snapshot. */
  async changes(changed: readonly ChangedObject[]): Promise<void> {
    const { scope, container, snapshot: at } = this;
    await this.objects(changed.flatMap(({ oid, dkeys }) => (dkeys ? [] : oid)));
    const items = changed.flatMap(({ oid, dkeys = [] }) => dkeys.map((dkey) => ({ oid, dkey })));
    const rest = this.exportSmall(items, (item) => item);
    await scope.run(() =>
      forEachLimit(rest, DKEYS_IN_FLIGHT, ({ oid, dkey }) =>
        scope.run(() => this.exportDkey(container.objOpen(oid, { mode: 'ro', at }), dkey)),
      ),
    );
    this.totals.objects += changed.filter(({ dkeys }) => dkeys).length;
  }

  objects(oids: AsyncIterable<ObjectId> | Iterable<ObjectId>): Promise<void> {
    const { scope } = this;
    const rest = this.exportSmall(oids, (oid) => ({ oid }));
    return scope.run(() => forEachLimit(rest, OBJECTS_IN_FLIGHT, (oid) => scope.run(() => this.exportObject(oid))));
  }

  private async exportObject(oid: ObjectId): Promise<void> {
    await using object = this.container.objOpen(oid, { mode: 'ro', at: this.snapshot });
    const dkeys = object.dkeys(undefined, this.options);
    // The chunks of an array that is not small are large.
    const rest = objectTypeIsArray(objectIdType(oid)) ? dkeys : this.exportSmall(dkeys, (dkey) => ({ oid, dkey }));
    await forEachLimit(rest, DKEYS_IN_FLIGHT, (dkey) => this.dkeySlots.run(() => this.scope.run(() => this.exportDkey(object, dkey))));
    this.totals.objects++;
  }

  /** Exports the small ones of objects or dkeys, many per request, and yields the others. */
  private async *exportSmall<T>(all: AsyncIterable<T> | Iterable<T>, itemOf: (one: T) => Item): AsyncGenerator<T> {
    const restOf = async (batch: T[]): Promise<T[]> => {
      const isDone = await this.batchSlots.run(() => this.scope.run(() => this.exportBatch(batch.map(itemOf))));
      return batch.filter((_, i) => !isDone[i]);
    };
    const waiting: T[] = [];
    for await (const one of all) {
      if (!this.clients?.has(itemOf(one)) && waiting.push(one) === BATCH_ITEMS) yield* await restOf(waiting.splice(0));
    }
    yield* await restOf(waiting);
  }

  private async exportBatch(items: readonly Item[]): Promise<boolean[]> {
    const dumps = (await this.container.dump?.(this.snapshot, items, this.options)) ?? [];
    for (const [i, { oid, dkey: only }] of items.entries()) {
      for (const { dkey, akey, size: recordSize, present, data } of dumps[i] ?? []) {
        const [recxs] = piecesOf(present, BigInt(PIECE_BYTES));
        await this.emit(recxs ? { kind: 'extents', oid, dkey, akey, recordSize, recxs, data } : { kind: 'single', oid, dkey, akey, data });
      }
      if (dumps[i] && !only) this.totals.objects++;
    }
    return dumps.map((dump) => dump !== undefined);
  }

  private async exportDkey(object: DaosObject, dkey: Uint8Array): Promise<void> {
    for await (const akey of object.akeys(dkey, undefined, this.options)) await this.exportAkey(object, { oid: object.oid, dkey, akey });
  }

  private async exportAkey(object: DaosObject, key: ValueKey): Promise<void> {
    let isEmpty = true;
    let anchor: Uint8Array | undefined;
    do {
      const { items, next } = await object.listRecxs(undefined, key.dkey, key.akey, { ...this.options, anchor });
      const recordSize = items[0]?.recordSize ?? 0;
      const recxs = recordSize === 0 ? [] : items.map(({ recx }) => recx);
      for (const piece of piecesOf(recxs, BigInt(Math.max(1, Math.floor(PIECE_BYTES / Math.max(1, recordSize)))))) {
        isEmpty = false;
        const bytes = Number(recordCount(piece)) * recordSize;
        await this.budget.run(bytes, async () => this.emit(await this.fetch(object, key, recordSize, piece)));
      }
      anchor = next;
    } while (anchor);
    // An empty value has a key that listings show, such as an empty extended attribute. In an array object it is only a hole.
    if (!isEmpty || objectTypeIsArray(objectIdType(key.oid))) return;
    const isArray = await isArrayAkey(this.container, key, this.snapshot.epoch, this.options.signal);
    await this.emit(
      isArray ? { kind: 'extents', ...key, recordSize: 0, recxs: [], data: NO_DATA } : { kind: 'single', ...key, data: NO_DATA },
    );
  }

  private async fetch(object: DaosObject, key: ValueKey, recordSize: number, recxs: readonly Recx[]): Promise<ValueRecord> {
    const { dkey, akey } = key;
    const count = recordCount(recxs);
    // A single value is listed as the extent {0,1}, and an akey reads as empty when it is fetched as the other kind.
    if (count === 1n && recxs[0]?.idx === 0n) {
      const [single] = await object.fetch(undefined, dkey, [{ akey, type: 'single' }], this.options);
      if (single && single.size > 0) return { kind: 'single', ...key, data: single.data };
    }
    const [found] = await object.fetch(undefined, dkey, [{ akey, type: 'array', recordSize, recxs }], this.options);
    if (found && recordCount(found.present) === count) return { kind: 'extents', ...key, recordSize, recxs, data: found.data };
    throw new DaosError('DATA_LOSS', `object ${objectIdToString(key.oid)} lists data that cannot be read; see: daos container check`);
  }

  private async emit(record: ValueRecord): Promise<void> {
    if (this.clients?.has(record)) return;
    await this.sink(record);
    this.totals.bytes += record.data.length;
  }
}

/** Merges adjacent extents, and splits them into pieces of at most `recordsMax` records. */
function* piecesOf(recxs: readonly Recx[], recordsMax: bigint): Generator<Recx[]> {
  let piece: Recx[] = [];
  let free = recordsMax;
  for (const recx of recxs) {
    const end = recx.idx + recx.nr;
    for (let { idx } = recx; idx < end;) {
      const nr = end - idx < free ? end - idx : free;
      const last = piece.at(-1);
      if (last && last.idx + last.nr === idx) piece[piece.length - 1] = { idx: last.idx, nr: last.nr + nr };
      else piece.push({ idx, nr });
      idx += nr;
      free -= nr;
      if (free > 0n) continue;
      yield piece;
      [piece, free] = [[], recordsMax];
    }
  }
  if (piece.length > 0) yield piece;
}
