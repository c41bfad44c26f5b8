import type { Epoch } from '@daos/common';

import { viewOf } from '../layout/bytes.js';
import { IndexKey } from '../layout/index_key.js';
import { Space } from '../layout/spaces.js';
import type { Umem } from '../umem/umem.js';
import { CommittedBatch, CommittedBlobReader, committedBlobDecode, committedBlobEncode } from './committed_blob.js';
import { CommittedTable, type CommittedDtx } from './committed_table.js';
import { dtxUuidBytes, type DtxId } from './dtx_id.js';

/** A client may send a modification again for so long, in seconds. */
const REMEMBERED_SECONDS = 120;
/** So many take about 100 MB of memory. Of more, the oldest are forgotten early or, behind the horizon, kept on disk only. */
const REMEMBERED_MAX = 1 << 21;
/** Rows forgotten in one batch, which adds one. */
const FORGOTTEN_ROWS = 2;

/** Rows read back in one call of `index`. */
const ROWS_PER_SLICE = 64;

/** Clocks of engines may differ by a second, and commit times are rounded. */
const HORIZON_MARGIN_SECONDS = 10;

export interface CommittedHost {
  nowSeconds(): number;
  /** Transactions that were committed since then are not forgotten. */
  horizonSeconds(): number;
  /** Called with the newest clock value in the ids of those that are forgotten, in the batch that removes them. */
  forgot(newest: Epoch): void;
  /** For tests. */
  readonly inMemoryMax?: number;
}

/** Committed transactions of one container: ids in memory, one row per batch in the index, oldest first. */
export class CommittedRows {
  private readonly key = new IndexKey();
  private readonly table = new CommittedTable();
  /** Those that are not in a row yet. */
  private readonly pending = new CommittedBatch();
  private nextRow = 1;
  /** There is no row before this one. */
  private oldestRow = 0;
  /** Rows below this one are in the table. */
  private indexedTo = 0;
  private indexEnd = 0;
  /** No row is old enough to be forgotten before. */
  private nextForgetting = 0;
  /** Rows below this one are not in the table. */
  private evictedTo = 0;
  /** The newest clock value in their ids. */
  private newestEvicted = -1n;

  constructor(
    private readonly umem: Umem,
    private readonly containerNo: number,
    private readonly host: CommittedHost,
  ) {
    for (const { key } of this.umem.range({ ...this.bounds(), reverse: true, limit: 1 })) this.nextRow = rowOf(key) + 1;
    this.indexEnd = this.nextRow;
    if (this.nextRow === 1) this.indexedTo = this.indexEnd;
  }

  get count(): number {
    return this.table.count;
  }

  /** False while rows of an earlier run are still to be read: an unknown id may be one of theirs. */
  get isIndexed(): boolean {
    return this.indexedTo >= this.indexEnd;
  }

  /** Reads some more rows of an earlier run. True when all are read. DER_IO when one is damaged. */
  index(): boolean {
    if (this.isIndexed) return true;
    let last = this.indexEnd;
    let rows = 0;
    for (const { key, value } of this.umem.range({ ...this.between(this.indexedTo, this.indexEnd), limit: ROWS_PER_SLICE })) {
      for (const { uuid, hlc, epoch, commitTime } of committedBlobDecode(value)) this.table.add(uuid, hlc, epoch, commitTime);
      last = rowOf(key);
      rows++;
    }
    this.indexedTo = rows < ROWS_PER_SLICE ? this.indexEnd : last + 1;
    this.evict(this.indexedTo, Infinity);
    return this.isIndexed;
  }

  has(id: DtxId): boolean {
    return this.table.has(dtxUuidBytes(id.uuid), id.hlc) || this.evictedEpochOf(id) !== undefined;
  }

  epochOf(id: DtxId): Epoch | undefined {
    return this.table.epochOf(dtxUuidBytes(id.uuid), id.hlc) ?? this.evictedEpochOf(id);
  }

  add(id: DtxId, epoch: Epoch): void {
    const uuid = dtxUuidBytes(id.uuid);
    const commitTime = this.host.nowSeconds();
    if (!this.table.add(uuid, id.hlc, epoch, commitTime)) return;
    this.umem.touch();
    if (this.pending.count === 0) this.forgetOld(commitTime);
    else if (this.pending.isFull) this.writeBack();
    this.pending.add(uuid, id.hlc, epoch, commitTime);
  }

  /** All, oldest row first. */
  *entries(): Generator<CommittedDtx> {
    for (const { value } of this.umem.range(this.bounds())) yield* committedBlobDecode(value);
    if (this.pending.count > 0) yield* committedBlobDecode(this.pending.blob().slice());
  }

  /**
   * Forgets one row of transactions that were all committed at or before `seconds` (none given: any). True when there
   * may be more.
   */
  aggregate(seconds = Infinity): boolean {
    if (!this.index()) return true;
    this.writeBack();
    const value = this.findOldest();
    if (!value) return false;
    const row = new CommittedBlobReader(value);
    if (row.newestTime <= seconds) {
      // an index that takes no more modifications says so before anything in memory has changed
      this.umem.touch();
      this.forget(row);
      this.umem.remove(this.rowKey(this.oldestRow++));
      return true;
    }
    const entries = committedBlobDecode(value);
    const young = entries.filter(({ commitTime }) => commitTime > seconds);
    if (young.length === entries.length) return false;
    this.umem.touch();
    this.forget(new CommittedBlobReader(committedBlobEncode(entries.filter(({ commitTime }) => commitTime <= seconds))));
    this.umem.put(this.rowKey(this.oldestRow), committedBlobEncode(young));
    return false;
  }

  /** The oldest row. A scan from the first place on would pass all rows that were removed since the last checkpoint. */
  private findOldest(): Uint8Array | undefined {
    if (this.oldestRow === this.nextRow) return undefined;
    const value = this.umem.get(this.rowKey(this.oldestRow));
    if (value) return value;
    const from = new IndexKey().space(Space.DTX_COMMITTED).u48(this.containerNo).u48(this.oldestRow);
    for (const entry of this.umem.range({ from, to: this.bounds().to, limit: 1 })) {
      this.oldestRow = rowOf(entry.key);
      return entry.value;
    }
    this.oldestRow = this.nextRow;
    return undefined;
  }

  /** Called once per batch that adds some. */
  private forgetOld(now: number): void {
    if (!this.index() || (now < this.nextForgetting && !this.isCrowded)) return;
    const oldest = Math.min(this.isCrowded ? now : now - REMEMBERED_SECONDS, this.host.horizonSeconds() - HORIZON_MARGIN_SECONDS);
    for (let i = 0; i < FORGOTTEN_ROWS; i++) {
      if (this.aggregate(oldest)) continue;
      this.nextForgetting = now + 1;
      break;
    }
    this.evict(this.nextRow, FORGOTTEN_ROWS);
  }

  private get isCrowded(): boolean {
    return this.table.count > (this.host.inMemoryMax ?? REMEMBERED_MAX);
  }

  /** Takes the oldest rows below `end` out of the table while it is too large. */
  private evict(end: number, rowsMax: number): void {
    for (let rows = 0; rows < rowsMax && this.isCrowded; rows++) {
      const [entry] = this.umem.range({ ...this.between(Math.max(this.evictedTo, this.oldestRow), end), limit: 1 });
      if (!entry) return;
      for (const row = new CommittedBlobReader(entry.value); row.next();) {
        this.table.remove(row.uuid, row.hlc, row.commitTime);
        if (row.hlc > this.newestEvicted) this.newestEvicted = row.hlc;
      }
      this.evictedTo = rowOf(entry.key) + 1;
    }
  }

  /** A scan, which only a transaction causes that has been undecided for millions of others. */
  private evictedEpochOf(id: DtxId): Epoch | undefined {
    if (id.hlc > this.newestEvicted || this.oldestRow >= this.evictedTo) return undefined;
    const uuid = Buffer.from(dtxUuidBytes(id.uuid));
    for (const { value } of this.umem.range(this.between(this.oldestRow, this.evictedTo))) {
      const found = committedBlobDecode(value).find((dtx) => dtx.hlc === id.hlc && uuid.equals(dtx.uuid));
      if (found) return found.epoch;
    }
    return undefined;
  }

  private between(first: number, end: number): { from: IndexKey; to: IndexKey } {
    const keyOf = (row: number): IndexKey => new IndexKey().space(Space.DTX_COMMITTED).u48(this.containerNo).u48(row);
    return { from: keyOf(first), to: keyOf(end) };
  }

  private forget(row: CommittedBlobReader): void {
    let newest = 0n;
    while (row.next()) {
      this.table.remove(row.uuid, row.hlc, row.commitTime);
      if (row.hlc > newest) newest = row.hlc;
    }
    this.host.forgot(newest);
  }

  /** Called when a batch ends. */
  writeBack(): void {
    const { pending } = this;
    if (pending.count === 0) return;
    this.umem.put(this.rowKey(this.nextRow++), pending.blob());
    pending.clear();
  }

  private bounds(): { from: IndexKey; to: IndexKey } {
    const from = new IndexKey().space(Space.DTX_COMMITTED).u48(this.containerNo);
    return { from, to: new IndexKey().space(Space.DTX_COMMITTED).u48(this.containerNo).toPrefixEnd() };
  }

  private rowKey(row: number): IndexKey {
    return this.key.space(Space.DTX_COMMITTED).u48(this.containerNo).u48(row);
  }
}

function rowOf(key: Uint8Array): number {
  const view = viewOf(key);
  return view.getUint16(7) * 0x1_0000_0000 + view.getUint32(9);
}
