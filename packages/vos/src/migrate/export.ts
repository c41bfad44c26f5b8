import {
  DaosError,
  IodType,
  iodChecksumsVerify,
  recxChecksumsVerify,
  isDaosError,
  type Epoch,
  type EpochRange,
  type UnitOid,
} from '@daos/common';

import { stateOf } from '../container.js';
import type { Container } from '../container_state.js';
import { DtxState, type DtxIdentity } from '../dtx/active_dtx.js';
import { dtxIdText } from '../dtx/dtx_id.js';
import { EMPTY, getU48, ownCopy, viewOf } from '../layout/bytes.js';
import { MINOR_MAX } from '../ilog/punch_mark.js';
import { AKEY_MAX_EPOCH_AT, AkeyHead, DkeyHead } from '../layout/head.js';
import { IndexKey } from '../layout/index_key.js';
import { Space } from '../layout/spaces.js';
import type { KeyFlavours, VosContainer, VosLoan } from '../types.js';
import type { UmemEntry } from '../umem/umem.js';
import type { ExtentRef } from '../value/extent/extent_ref.js';
import { OWNER_ABORTED, ValueRecord } from '../value/value_record.js';
import { PartWriter, copyLog, type CopiedLog, type VosShardPart } from './part.js';
import { placeDecode, placeEncode, type PartPlace } from './place.js';

/** What of an object is copied, and how much at a time. */
export interface VosShardExport {
  readonly oid: UnitOid;
  readonly flavours: KeyFlavours;
  /** Of these epochs, the ends included. */
  readonly epr: EpochRange;
  /** Only logs and holes: what the same modifications may have left differently where older data was missing. */
  readonly withoutData?: boolean;
  /**
   * Values of the data file without their bytes, unless they were merged: what was written at an epoch is the same everywhere, what was merged
   * may have been made of other things.
   */
  readonly withoutBytes?: boolean;
  /** Values without their bytes and checksums. Such a part cannot be imported. */
  readonly isOutline?: boolean;
  /** The data file is not read: its values are exported as damaged, with zeros for their bytes. */
  readonly isIndexOnly?: boolean;
  /** A value with a bad block is exported as damaged, with zeros around that block. */
  readonly marksUnreadable?: boolean;
  /** Of these dkeys only, in the order of the index here. */
  readonly dkeys?: readonly Uint8Array[];
  /** Key of the index at which dkeys end. */
  readonly dkeysTo?: Uint8Array;
  /** DER_CSUM for a value that does not match its checksums, or is known to be damaged: another replica may be sound. Default: as it is. */
  readonly verifies?: boolean;
  /** Selects prepared transactions that are not waited for: their writes are exported as undecided, and imported so. */
  readonly isInDoubt?: (dtx: DtxIdentity) => boolean;
  /** From `next` of the part before; the same shard, please. */
  readonly anchor?: Uint8Array;
  /** A part ends when it has so many bytes; its last value may go beyond. Default 1 MiB. */
  readonly bytesMax?: number;
  /**
   * When given, values of the data file come in buffers on loan, as long as there are any, which are added here: the caller releases each
   * once, also after an error, when nothing refers to the part any more.
   */
  readonly loans?: VosLoan[];
}

export interface VosExported extends VosShardPart {
  readonly records: number;
  readonly bytes: number;
  /** Missing: the end was reached. */
  readonly next?: Uint8Array;
}

const BYTES_MAX = 1024 * 1024;
/** A part is read in one go: it ends after so many rows, or when that has taken so long. */
const ROWS_MAX = 2048;
const SLICE_MS = 2;
/** The clock is read once for so many rows. Smaller slices would cost the destination a flush for every few keys. */
const ROWS_PER_LOOK = 128;
/** Used again for each scan: all of a part is read in one turn. */
const DKEY_RANGE = [new IndexKey(), new IndexKey()] as const;
const AKEY_RANGE = [new IndexKey(), new IndexKey()] as const;
/** Extents that are looked at in one go. */
const RECORDS_PER_SCAN = 64;
const EXAMINED_PER_SCAN = 1024;

const PIECE_BYTES = 32 * 1024;

/**
 * The next part of an object: all versions, punches, holes and removals of the range, as they are stored. An object that does not exist
 * has no rows. DER_INPROGRESS when a transaction of the range is not decided: try again.
 */
export async function vosShardExport(container: VosContainer, request: VosShardExport): Promise<VosExported> {
  const unreadable = new Set<number>();
  for (;;) {
    const known = unreadable.size;
    try {
      return await new Export(stateOf(container), request, unreadable).run();
    } catch (error) {
      if (unreadable.size === known) throw error;
    }
  }
}

class Export {
  private readonly writer = new PartWriter();
  private readonly beside: ValueRecord[] = [];
  private readonly counts = (owner: number): boolean => this.isExported(owner);
  private bytesBeside = 0;
  private rows = 0;
  /** Values and keys that the next part need not begin with. */
  private passed = 0;
  private records = 0;
  private bytes = 0;
  private readonly beginMs = performance.now();
  /** The dkey that is being looked through, until it is written. */
  private unwritten: { readonly key: Uint8Array; readonly log: CopiedLog } | undefined;

  constructor(
    private readonly container: Container,
    private readonly request: VosShardExport,
    /** The first blocks of the values that are not to be read. */
    private readonly unreadable: Set<number>,
  ) {}

  async run(): Promise<VosExported> {
    const { heads, no } = this.container;
    const { oid, flavours, epr, anchor, verifies } = this.request;
    heads.writeBack();
    const object = heads.findObject(no, oid);
    if (!object) return { rows: EMPTY, data: [], records: 0, bytes: 0 };
    const maxWrite = this.container.dtx.lastWriteOf(object);
    const log = copyLog(object.log, epr.lo, epr.hi, this.counts);
    for (const { owner } of log.entries) this.writeDoubt(owner);
    this.writer.object(flavours, maxWrite <= epr.hi ? maxWrite : 0n, log);
    const stop = this.dkeys(object.no, anchor && placeDecode(anchor));
    const rows = this.writer.end();
    const data = await this.readBeside();
    if (verifies) this.beside.forEach((record, i) => verify(record, data[i] as Uint8Array));
    const { records, bytes } = this;
    return { rows, data, records, bytes, ...(stop && { next: placeEncode(stop) }) };
  }

  /** On its way in the same turn: nobody can have given back the blocks. */
  private async readBeside(): Promise<Uint8Array[]> {
    const { beside, request } = this;
    if (request.isIndexOnly) return beside.map(({ dataBytes }) => new Uint8Array(dataBytes));
    const data: Uint8Array[] = [];
    const coming: Promise<void>[] = [];
    try {
      for (let i = 0; i < beside.length; i++) {
        const record = beside[i] as ValueRecord;
        const read = this.isWanted(record) ? (request.marksUnreadable ? this.readOrNote(record) : this.read(record)) : EMPTY;
        data.push(read instanceof Promise ? EMPTY : read);
        if (read instanceof Promise) coming.push(read.then((bytes) => void (data[i] = bytes)));
      }
      if (coming.length > 0) await Promise.all(coming);
    } finally {
      // who asked gives back the loans, also after an error: then none may be added any more
      if (coming.length > 0) await Promise.allSettled(coming);
    }
    return data;
  }

  private read(record: ValueRecord): Uint8Array | Promise<Uint8Array> {
    return this.container.store.data.read(record, 0, record.dataBytes, this.request.loans);
  }

  private async readOrNote(record: ValueRecord): Promise<Uint8Array> {
    try {
      return await (this.unreadable.has(record.block) ? this.readPieces(record) : this.read(record));
    } catch (error) {
      // A device that has failed as a whole may return.
      if (isDaosError(error, 'NVME_IO') && this.container.store.data.isServing) this.unreadable.add(record.block);
      throw error;
    }
  }

  /** With zeros for those that fail. */
  private async readPieces(record: ValueRecord): Promise<Uint8Array> {
    const bytes = new Uint8Array(record.dataBytes);
    const readPiece = async (at: number): Promise<void> =>
      bytes.set(await this.container.store.data.read(record, at, Math.min(PIECE_BYTES, bytes.length - at)), at);
    await Promise.allSettled(Array.from({ length: Math.ceil(bytes.length / PIECE_BYTES) }, (_, i) => readPiece(i * PIECE_BYTES)));
    return bytes;
  }

  private dkeys(objectNo: number, start: PartPlace | undefined): PartPlace | undefined {
    for (const { key, value } of this.dkeyRows(objectNo, start?.dkey)) {
      if (this.isFull()) return { dkey: key };
      const { lo, hi } = this.request.epr;
      const log = copyLog(DkeyHead.logOf(value, this.container.store.umem), lo, hi, this.counts);
      this.unwritten = { key: DkeyHead.keyOf(value), log };
      if (log.entries.length > 0 || log.isCorrupted) this.writeDkey();
      const isSame = start !== undefined && Buffer.compare(start.dkey, key) === 0;
      const stop = this.akeys(getU48(viewOf(value), 0), isSame ? start : undefined);
      if (stop) return { ...stop, dkey: key };
      this.passed++;
    }
    return undefined;
  }

  private akeys(dkeyNo: number, start: PartPlace | undefined): Omit<PartPlace, 'dkey'> | undefined {
    const { lo, hi } = this.request.epr;
    for (const { key, value } of this.below(Space.AKEY, dkeyNo, start?.akey)) {
      if (this.isFull()) return { akey: key };
      const log = copyLog(AkeyHead.logOf(value, this.container.store.umem), lo, hi, this.counts);
      const hasValues = viewOf(value).getBigUint64(AKEY_MAX_EPOCH_AT) >= lo;
      this.passed++;
      if (!hasValues && log.entries.length === 0 && !log.isCorrupted) continue;
      this.writeDkey();
      // not from the cache, which is for those who come back
      const head = AkeyHead.decode(dkeyNo, EMPTY, 0, key, value, this.container.store.umem);
      for (const { owner } of log.entries) this.writeDoubt(owner);
      this.writer.akey(AkeyHead.keyOf(value), head.kind, log);
      if (!hasValues) continue;
      this.passed--;
      const isSame = start?.akey !== undefined && Buffer.compare(start.akey, key) === 0;
      const from = isSame ? start.value : undefined;
      const stop = head.kind === IodType.SINGLE ? this.singles(head, from) : this.extents(head, from);
      if (stop) return { akey: key, value: stop };
      this.passed++;
    }
    return undefined;
  }

  private singles(head: AkeyHead, from: ExtentRef | undefined): ExtentRef | undefined {
    const { epr, withoutData } = this.request;
    if (withoutData) return undefined;
    for (const record of this.container.store.singles.versions(head, epr.lo, from?.epoch ?? epr.hi)) {
      if (this.isFull()) return { epoch: record.epoch, minor: 0, lo: 0n, hi: 0n };
      this.value(record);
    }
    return undefined;
  }

  private extents(head: AkeyHead, start: ExtentRef | undefined): ExtentRef | undefined {
    const { epr, withoutData = false } = this.request;
    const { extents } = this.container.store;
    let from = start;
    do {
      const scan = { epr, from, limit: RECORDS_PER_SCAN, examinedMax: EXAMINED_PER_SCAN, isResumable: true };
      const { entries, next } = extents.records(head, scan);
      for (const { record } of entries) {
        if (this.isFull()) return record;
        if (!withoutData || record.isHole) this.value(record);
      }
      from = next;
      if (from && this.isFull()) return from;
    } while (from);
    return undefined;
  }

  private value(record: ValueRecord): void {
    this.passed++;
    if (!this.isExported(record.owner)) return;
    const { epoch, minor, size, wholeSize, lo, hi, isExtent, block, checksums, data, dataBytes, isCorrupted } = record;
    if (this.request.isOutline) {
      this.writer.value(
        new ValueRecord(epoch, minor, size, lo, hi, isExtent, -1, undefined, EMPTY, true, { isCorrupted, wholeSize }),
        false,
      );
      return;
    }
    const isBeside = block >= 0;
    if (!isBeside && this.request.verifies) verify(record, data);
    const state = { isCorrupted: isCorrupted || (isBeside && (this.request.isIndexOnly || this.unreadable.has(block))), wholeSize };
    this.writeDoubt(record.owner);
    this.writer.value(new ValueRecord(epoch, minor, size, lo, hi, isExtent, -1, checksums, data, isBeside, state), isBeside);
    if (isBeside) {
      this.beside.push(record);
      if (this.isWanted(record)) this.bytesBeside += dataBytes;
    }
    this.records++;
    this.bytes += dataBytes;
  }

  private writeDkey(): void {
    if (!this.unwritten) return;
    for (const { owner } of this.unwritten.log.entries) this.writeDoubt(owner);
    this.writer.dkey(this.unwritten.key, this.unwritten.log);
    this.unwritten = undefined;
  }

  private writeDoubt(owner: number): void {
    const dtx = owner === 0 ? undefined : this.container.dtx.byOwner(owner);
    if (dtx && !dtx.isCommittable) this.writer.doubts([dtx]);
  }

  private isWanted({ minor }: ValueRecord): boolean {
    return !this.request.withoutBytes || minor === MINOR_MAX;
  }

  private *dkeyRows(objectNo: number, start: Uint8Array | undefined): Generator<UmemEntry> {
    const { dkeys, flavours, dkeysTo } = this.request;
    if (!dkeys) return yield* this.below(Space.DKEY, objectNo, start, dkeysTo);
    const { heads, store } = this.container;
    for (const key of dkeys) {
      const head = heads.findDkey(objectNo, key, flavours.dkey);
      if (!head || (start && Buffer.compare(head.indexKey, start) < 0)) continue;
      const value = store.umem.get(DKEY_RANGE[0].assign(head.indexKey));
      if (value) yield { key: head.indexKey, value: ownCopy(value) };
    }
  }

  /** Rows of the keys below a head, from a key of the index on. */
  private *below(space: number, parentNo: number, start?: Uint8Array, end?: Uint8Array): Generator<UmemEntry> {
    const [from, to] = space === Space.DKEY ? DKEY_RANGE : AKEY_RANGE;
    if (start) from.assign(start);
    else from.space(space).u48(parentNo);
    if (end) to.assign(end);
    else to.space(space).u48(parentNo).toPrefixEnd();
    // places of removed keys have no number
    for (const row of this.container.store.umem.range({ from, to })) if (getU48(viewOf(row.value), 0) !== 0) yield row;
  }

  /** Asked before each row. Each part gets further, however small it is to be. */
  private isFull(): boolean {
    const { request, writer } = this;
    this.rows++;
    if (this.passed === 0) return false;
    if (this.rows > ROWS_MAX || writer.size + this.bytesBeside >= (request.bytesMax ?? BYTES_MAX)) return true;
    return this.rows % ROWS_PER_LOOK === 0 && performance.now() - this.beginMs >= SLICE_MS;
  }

  /** Whether what a transaction has written is exported. DER_INPROGRESS when its decision has to be waited for. */
  private isExported(owner: number): boolean {
    if (owner === 0) return true;
    const dtx = owner === OWNER_ABORTED ? undefined : this.container.dtx.byOwner(owner);
    if (!dtx || dtx.state === DtxState.ABORTED) return false;
    if (dtx.isCommittable || (dtx.isPrepared && this.request.isInDoubt?.(dtx))) return true;
    throw new DaosError('INPROGRESS', `transaction ${dtxIdText(dtx.id)} at epoch ${dtx.epoch} is not decided yet`);
  }
}

/** DER_CSUM when a value is damaged. */
function verify({ size, lo, nr, isExtent, checksums, isCorrupted, epoch }: ValueRecord, data: Uint8Array): void {
  if (isCorrupted) throw new DaosError('CSUM', `a value of epoch ${epoch} was found damaged`);
  if (!checksums || size === 0) return;
  const what = `a value of epoch ${epoch}`;
  if (isExtent) recxChecksumsVerify({ idx: lo, nr }, size, data, checksums, what);
  else iodChecksumsVerify({ akey: EMPTY, type: IodType.SINGLE, size, recxs: [] }, data, checksums, what);
}

/** The newest epoch at which an object was modified here; 0: it does not exist. */
export function vosShardMaxWrite(container: VosContainer, oid: UnitOid): Epoch {
  const { heads, no } = stateOf(container);
  return heads.findObject(no, oid)?.maxWrite ?? 0n;
}

/** Nothing that this shard has of an object is older; 0: it does not exist, or nobody knows. */
export function vosShardSince(container: VosContainer, oid: UnitOid): Epoch {
  const { heads, no } = stateOf(container);
  const log = heads.findObject(no, oid)?.log;
  return log && log.count > 0 ? log.entry(0).epoch : 0n;
}
