import { decodeGlobalHandle, f, messageCodec } from '@daos/cart';
import {
  Cond,
  DaosError,
  IodType,
  ObjectType,
  objectIdToString,
  objectTypeIsArray,
  type Iod,
  type ObjectId,
  type Recx,
} from '@daos/common';
import type { DcCont } from '@daos/container/dc';
import {
  dcObjFetch,
  dcObjLife,
  dcObjOpen,
  dcObjPunch,
  dcObjUpdate,
  forEachBounded,
  type DcObject,
  type ObjLife,
  type ObjOptions,
  type ObjectState,
} from '@daos/object/dc';

import { ARRAY_AKEY, chunkKey, writeCells } from './array_cells.js';
import { clearRange, punchRanges } from './array_punch.js';
import { growArray, resizeArray, setArraySize } from './array_resize.js';
import { seekData, seekHole } from './array_seek.js';
import { countStored, statArray, statOfGroups, type ArrayStat } from './array_stored.js';
import { chunkIos, endOf, mayHaveGrown, recordsBelow, recordsOf, zeroHoles, type ArrayShape, type ChunkIo } from './array_chunks.js';
import { integerKey } from '../keys.js';
import { readOptions, sessionFlagsOf, writeOptions } from '../tx.js';
import type { ArrayObject, ArrayReadOptions, ArrayResizeOptions, ArraySizeOptions, OpOptions, Tx } from '../types.js';

type ArrayOptions = OpOptions & { tx?: Tx };

/** A read in progress. */
interface ArrayRead {
  readonly list: readonly Recx[];
  readonly ios: readonly ChunkIo[];
  readonly into: Uint8Array;
  readonly options: ArrayReadOptions;
  /** What each of `ios` has found. */
  readonly present: (readonly Recx[])[];
}

const ATTR_DKEY = integerKey(0n);
const ATTR_MAGIC = 0xdaca_55a9_daca_55a9n;
const ATTR_BYTES = 24;
const SHAPE_MAX = 0xffff_ffff;
/** So many ranges of at most so many records each are one range too many: each is an extent of its own. */
const LIST_IO_RANGES_MAX = 16_384;
const LIST_IO_SMALL_RECORDS = 16n;
const NO_RECXS: readonly Recx[] = [];
const GLOBAL_MAGIC = 0xda05_a77a;
const globalCodec = messageCodec({ magic: f.u32, container: f.uuid, oid: f.oid, cellSize: f.u32, chunkSize: f.u32, writable: f.bool });

/** A one-dimensional array of fixed-size cells over an object with integer dkeys. */
export class ClientArray implements ArrayObject, ArrayShape {
  private constructor(
    private readonly dc: DcObject,
    readonly cellSize: number,
    readonly chunkSize: number,
    /** What reads without a transaction see; undefined: the present. */
    private readonly at?: Tx,
  ) {}

  /** Makes an array and stores its attributes. DER_EXIST when the object has attributes already. */
  static async create(cont: DcCont, oid: ObjectId, shape: ArrayShape, options: ArrayOptions = {}): Promise<ClientArray> {
    const dc = openArray(cont, oid, 'rw');
    checkShape(shape);
    const value = Buffer.alloc(ATTR_BYTES);
    value.writeBigUInt64LE(ATTR_MAGIC, 0);
    value.writeBigUInt64LE(BigInt(shape.cellSize), 8);
    value.writeBigUInt64LE(BigInt(shape.chunkSize), 16);
    const iod: Iod = { akey: ARRAY_AKEY, type: IodType.SINGLE, size: ATTR_BYTES, recxs: NO_RECXS };
    await dcObjUpdate(dc, ATTR_DKEY, [iod], [value], { ...changeOf(options), flags: Cond.DKEY_INSERT | Cond.AKEY_INSERT });
    return new ClientArray(dc, shape.cellSize, shape.chunkSize);
  }

  /** DER_INVAL unless the id's type says that attributes are stored, DER_NONEXIST without them, DER_NO_PERM for bad ones. */
  static async open(cont: DcCont, oid: ObjectId, mode: 'ro' | 'rw', options: ArrayOptions = {}): Promise<ClientArray> {
    const dc = openArray(cont, oid, mode);
    if (dc.type !== ObjectType.ARRAY) throw new DaosError('INVAL', `object ${objectIdToString(oid)} stores no array attributes`);
    const iod: Iod = { akey: ARRAY_AKEY, type: IodType.SINGLE, size: 0, recxs: NO_RECXS };
    const [found] = await dcObjFetch(dc, ATTR_DKEY, [iod], [], opOf(options));
    if (!found || found.size === 0) throw new DaosError('NONEXIST', `array ${objectIdToString(oid)} does not exist`);
    const attr = Buffer.from(found.data.buffer, found.data.byteOffset, found.data.length);
    if (attr.length !== ATTR_BYTES || attr.readBigUInt64LE(0) !== ATTR_MAGIC) {
      throw new DaosError('NO_PERM', `array ${objectIdToString(oid)} has malformed attributes`);
    }
    const shape = { cellSize: Number(attr.readBigUInt64LE(8)), chunkSize: Number(attr.readBigUInt64LE(16)) };
    if (shape.cellSize === 0 || shape.chunkSize === 0) {
      throw new DaosError('NO_PERM', `array ${objectIdToString(oid)} has a stored cell size or chunk size of zero`);
    }
    return new ClientArray(dc, shape.cellSize, shape.chunkSize);
  }

  /** Without any RPC. DER_INVAL for the type that stores attributes, and for sizes of zero. */
  static openWithAttr(cont: DcCont, oid: ObjectId, shape: ArrayShape, mode: 'ro' | 'rw', at?: Tx): ClientArray {
    const dc = openArray(cont, oid, mode);
    if (dc.type === ObjectType.ARRAY) {
      throw new DaosError('INVAL', `array ${objectIdToString(oid)} stores its attributes; open it without specifying them`);
    }
    checkShape(shape);
    return new ClientArray(dc, shape.cellSize, shape.chunkSize, at);
  }

  /** Without any RPC. `mode` defaults to that of the exported handle. DER_INVAL for other bytes or another container. */
  static fromGlobal(cont: DcCont, bytes: Uint8Array, mode?: 'ro' | 'rw'): ClientArray {
    const { container, oid, cellSize, chunkSize, writable } = decodeGlobalHandle(globalCodec, GLOBAL_MAGIC, bytes, 'array');
    if (container !== cont.uuid) throw new DaosError('INVAL', `the handle is for an array in container ${container}, not in ${cont.uuid}`);
    checkShape({ cellSize, chunkSize });
    return new ClientArray(openArray(cont, oid, mode ?? (writable ? 'rw' : 'ro')), cellSize, chunkSize);
  }

  toGlobal(): Uint8Array {
    const { dc, oid, cellSize, chunkSize } = this;
    dc.check(false);
    return globalCodec.encode({ magic: GLOBAL_MAGIC, container: dc.cont.uuid, oid, cellSize, chunkSize, writable: dc.writable });
  }

  get oid(): ObjectId {
    return this.dc.oid;
  }

  /**
   * Reads the ranges one behind the other into the buffer, which they fill exactly. Byte arrays: holes below the end
   * read as zero, what lies behind it is left untouched and not counted in `bytesRead`. Other arrays: holes leave the
   * buffer untouched, `bytesRead` counts the cells found.
   */
  async read(ranges: readonly Recx[] | Recx, into: Uint8Array, options: ArrayReadOptions = {}): Promise<{ bytesRead: number }> {
    const list = this.checkedRanges(ranges, into.length);
    const ios = chunkIos(list, this);
    const read: ArrayRead = { list, ios, into, options, present: ios.map(() => NO_RECXS) };
    await forEachBounded(ios.length, (i) => this.fetchChunk(read, i));
    let found = 0;
    for (const recxs of read.present) for (const { nr } of recxs) found += Number(nr) * this.cellSize;
    return found === into.length || this.dc.type !== ObjectType.ARRAY_BYTE ? { bytesRead: found } : this.fillHoles(read);
  }

  private async fetchChunk({ ios, into, options, present }: ArrayRead, i: number): Promise<void> {
    const io = ios[i] as ChunkIo;
    const iod: Iod = { akey: ARRAY_AKEY, type: IodType.ARRAY, size: this.cellSize, recxs: io.recxs };
    const buffer = io.bytes === into.length ? into : into.subarray(io.offset, io.offset + io.bytes);
    const [found] = await dcObjFetch(this.dc, chunkKey(io.dkey), [iod], [buffer], this.readOf(options));
    present[i] = found?.present ?? NO_RECXS;
  }

  /** Finishes a read of a byte array that has not found all of its ranges. */
  private async fillHoles(read: ArrayRead): Promise<{ bytesRead: number }> {
    const { list, ios, into, options, present } = read;
    let foundEnd = 0n;
    for (const [i, io] of ios.entries()) {
      for (const { idx, nr } of present[i] ?? []) if (io.start + idx + nr > foundEnd) foundEnd = io.start + idx + nr;
    }
    const end = endOf(list);
    // Chunks are read one by one, and the size after them: what was written meanwhile is no hole, nor is what was cut off.
    const isAtOneMoment = (options.tx ?? this.at) !== undefined;
    const size = foundEnd >= end && (isAtOneMoment || ios.length === 1) ? end : await this.getSize(options);
    const again = isAtOneMoment ? [] : [...ios.keys()].filter((i) => mayHaveGrown(ios[i] as ChunkIo, present[i] ?? [], size));
    await forEachBounded(again.length, (i) => this.fetchChunk(read, again[i] as number));
    ios.forEach((io, i) => {
      zeroHoles(io, present[i] ?? [], this.cellSize, size, into);
    });
    const below = recordsBelow(list, size);
    if (below > recordsOf(present.flat())) options.onHoles?.();
    return { bytesRead: Number(below) * this.cellSize };
  }

  /** Writes the ranges from the buffer, which they use up exactly. Atomic across chunks in a transaction only. */
  async write(
    ranges: readonly Recx[] | Recx,
    data: Uint8Array,
    options: NonNullable<Parameters<ArrayObject['write']>[2]> = {},
  ): Promise<void> {
    const change = options.inSession
      ? { inSession: options.inSession, sessionFlags: sessionFlagsOf(options), ...changeOf(options) }
      : changeOf(options);
    const ios = chunkIos(this.checkedRanges(ranges, data.length), this);
    await forEachBounded(ios.length, (i) => {
      const io = ios[i] as ChunkIo;
      return writeCells(this.dc, io.dkey, io.recxs, this.cellSize, data.subarray(io.offset, io.offset + io.bytes), change);
    });
  }

  async punch(ranges: readonly Recx[] | Recx, options: ArrayOptions = {}): Promise<void> {
    const change = changeOf(options);
    this.dc.check(true);
    await punchRanges(this.dc, this, this.checkedRanges(ranges, undefined), change);
  }

  async clear(range: Recx, options: ArrayResizeOptions = {}): Promise<void> {
    this.dc.check(true);
    this.checkedRanges(range, undefined);
    await clearRange(this.dc, this, range, resizeOf(options));
  }

  async grow(size: bigint, options: ArrayResizeOptions = {}): Promise<void> {
    if (size < 0n) throw new DaosError('INVAL', `invalid array size ${size}`);
    this.dc.check(true);
    if (size > (await this.getSize(options))) await growArray(this.dc, this, size, resizeOf(options));
  }

  /** Index behind the last cell that was written. */
  async getSize(options: ArraySizeOptions = {}): Promise<bigint> {
    return (await this.stat(options)).size;
  }

  async stat(options: ArraySizeOptions = {}): Promise<ArrayStat> {
    const stat = await statArray(this.dc, this, this.readOf(options));
    // During an upgrade, an engine that ignores the option may have replied.
    if (options.unlessDestroyed && stat.size === 0n && stat.maxEpoch !== 0n) throw this.mayBeDestroyed();
    return stat;
  }

  statOf(state: ObjectState): ArrayStat & { isInFirstGroup: boolean } {
    return statOfGroups(this.dc, this, state);
  }

  async life(options: OpOptions = {}): Promise<ObjLife> {
    return dcObjLife(this.dc, integerKey(1n), options);
  }

  async countStored(size: bigint, options: ArrayOptions = {}): Promise<bigint> {
    return countStored(this.dc, this.chunkSize, size, opOf(options, this.at));
  }

  async seek(what: 'data' | 'hole', from: bigint, options: ArrayOptions = {}): Promise<bigint | undefined> {
    if (from < 0n) throw new DaosError('INVAL', `invalid array index ${from}: must not be negative`);
    const size = await this.getSize(options);
    if (from >= size) return undefined;
    const found = await (what === 'data' ? seekData : seekHole)(this.dc, BigInt(this.chunkSize), from, opOf(options, this.at));
    if (found !== undefined && found < size) return found;
    return what === 'data' ? undefined : size;
  }

  /**
   * Cuts off what lies behind `size`, or extends the array by writing its last cell as zero, at once. Of more than 4096 chunks the last ones go
   * first. A given transaction does not see what it has written itself.
   */
  async setSize(size: bigint, options: ArrayOptions & ArrayResizeOptions = {}): Promise<void> {
    if (size < 0n) throw new DaosError('INVAL', `invalid array size ${size}`);
    this.dc.check(true);
    await (options.tx ? resizeArray : setArraySize)(this.dc, this, size, resizeOf(options));
  }

  async destroy(options: ArrayOptions = {}): Promise<void> {
    await dcObjPunch(this.dc, changeOf(options));
  }

  async close(): Promise<void> {
    this.dc.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (!this.dc.isClosed) await this.close();
  }

  private readOf({ signal, timeoutMs, tx, unlessDestroyed }: ArraySizeOptions): ObjOptions {
    if (unlessDestroyed && this.dc.cont.pool.system.hidesPunches) throw this.mayBeDestroyed();
    return readOptions(tx ?? this.at, { signal, timeoutMs, unlessPunched: unlessDestroyed } as OpOptions);
  }

  private mayBeDestroyed(): DaosError {
    return new DaosError('EP_OLD', `array ${objectIdToString(this.oid)} may have been destroyed`);
  }

  /** `bytes` undefined: the ranges need no buffer. */
  private checkedRanges(ranges: readonly Recx[] | Recx, bytes: number | undefined): readonly Recx[] {
    const list: readonly Recx[] = 'idx' in ranges ? [ranges] : ranges;
    for (const { idx, nr } of list) {
      if (idx < 0n || nr < 0n) throw new DaosError('INVAL', `range {${idx},${nr}} is negative`);
    }
    if (bytes !== undefined && recordsOf(list) * BigInt(this.cellSize) !== BigInt(bytes)) {
      throw new DaosError('INVAL', `the ranges total ${recordsOf(list) * BigInt(this.cellSize)} bytes, but the buffer is ${bytes} bytes`);
    }
    if (list.length > LIST_IO_RANGES_MAX && list.every(({ nr }) => nr <= LIST_IO_SMALL_RECORDS)) {
      throw new DaosError('NOTSUPPORTED', `too many small ranges in one call: ${list.length} (maximum ${LIST_IO_RANGES_MAX})`);
    }
    return list;
  }
}

function opOf({ signal, timeoutMs, tx }: ArrayOptions, at?: Tx): ObjOptions {
  return readOptions(tx ?? at, { signal, timeoutMs } as OpOptions);
}

function changeOf({ signal, timeoutMs, tx }: ArrayOptions): ObjOptions {
  return writeOptions(tx, { signal, timeoutMs } as OpOptions);
}

function resizeOf(options: ArrayOptions & ArrayResizeOptions): ObjOptions {
  const { confirm } = options;
  if (!confirm) return changeOf(options);
  return { confirm, sessionFlags: sessionFlagsOf({ session: 'fenced' }), ...changeOf(options) };
}

/** DER_INVAL when the id's type is not an array type. */
function openArray(cont: DcCont, oid: ObjectId, mode: 'ro' | 'rw'): DcObject {
  const dc = dcObjOpen(cont, oid, { writable: mode === 'rw' });
  if (!objectTypeIsArray(dc.type)) {
    throw new DaosError('INVAL', `object ${objectIdToString(oid)} is not an array (type ${dc.type})`);
  }
  return dc;
}

function checkShape({ cellSize, chunkSize }: ArrayShape): void {
  checkSize('cell', cellSize);
  checkSize('chunk', chunkSize);
}

function checkSize(name: string, value: number): void {
  if (Number.isInteger(value) && value >= 1 && value <= SHAPE_MAX) return;
  throw new DaosError('INVAL', `invalid ${name} size ${value}: must be 1 to ${SHAPE_MAX}`);
}
