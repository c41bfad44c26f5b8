import { Cond, DaosError, IodType, isDaosError, objectIdToString, type Checksummer, type Iod, type Recx } from '@daos/common';
import { getLogger } from '@daos/gurt';

import { checksummerOf } from '../checksum.js';
import { allPresent, chunkParts, iodRecords } from '../chunks.js';
import { OBJ_FETCH, ObjFlag, type ObjFetchedIod, type ObjFetchOut, type ObjHead, type ObjIod, type ObjUpdateIn } from '../rpc.js';
import type { ReplicaRoute } from './replicas.js';
import type { ObjIoOptions } from './io.js';
import type { DcObject } from './object.js';
import { callReading } from './read.js';
import { callRetrying, type ObjOptions } from './retry.js';
import type { TxRead } from './tx/read_set.js';
import { checkFetch } from './validate.js';
import { wireIods } from './wire_iod.js';

const log = getLogger('object');

export interface ObjFetchOptions extends ObjIoOptions {
  /** Only sizes and extents. */
  readonly sizeOnly?: boolean | undefined;
}

/** What was found for one descriptor. */
export interface ObjFetched {
  /** Length of the single value or record size; 0 when nothing is there. */
  readonly size: number;
  /** Single value: the value. Array: the buffer of all requested extents; holes are untouched. */
  readonly data: Uint8Array;
  /** Array: what is present, in request order. */
  readonly present: readonly Recx[];
  /** From one shard: it has a part of a single value of so many bytes. */
  readonly wholeSize?: number | undefined;
}

/** Where a part of a fetch goes, and what all of it has seen: of an object with erasure code, whose shards have parts of each value. */
export interface FetchPart {
  readonly route: FetchRoute;
  readonly seen: readonly TxRead[];
  /** `ObjFlag` bits. */
  readonly flags?: number;
}

interface FetchRoute extends ReplicaRoute {
  /** Where the last attempt went, for a message about it. */
  same(): ReplicaRoute;
}

/** How long a fetch that failed waits for its report to arrive. */
const REPORT_TIMEOUT_MS = 5000;
const EMPTY = new Uint8Array(0);
const NONE: readonly never[] = [];

/** Reads from one shard: the one that the layout of the object says, unless it is a part of a fetch. */
export async function fetchFrom(
  obj: DcObject,
  dkey: Uint8Array,
  iods: readonly Iod[],
  into: readonly (Uint8Array | undefined)[],
  options: ObjFetchOptions,
  part?: FetchPart,
): Promise<ObjFetched[]> {
  const apiFlags = options.flags ?? 0;
  if (!part) checkFetch(obj, dkey, iods, into, apiFlags);
  const group = obj.groupOf(dkey);
  const route: FetchRoute | undefined = part?.route ?? obj.readRoute(group, dkey);
  const flags = (part ? ObjFlag.TAKES_PARTS | (part.flags ?? 0) : 0) | (options.sizeOnly ? ObjFlag.EMPTY_SGL : 0);
  const sink = options.sizeOnly ? undefined : soleSink(iods, into);
  const checksummer = checksummerOf(obj.cont);
  const checksumType = checksummer?.type ?? 0;
  const dkeyChecksum = checksummer?.key(dkey);
  const wire = wireIods(iods, checksummer);
  const make = (head: ObjHead): ObjUpdateIn => ({ head, dkey, dkeyChecksum, checksumType, checksumChunk: 0, iods: wire });
  const seen = (found?: ObjFetchOut): readonly TxRead[] => part?.seen ?? fetchSeen({ obj, group, dkey }, iods, apiFlags, found);
  const call = { obj, group, write: false, route, rpc: OBJ_FETCH, flags, apiFlags, make, sink, options };
  for (;;) {
    const { output, data } = await callReading(call, seen);
    if (output.iods.length !== iods.length) throw new DaosError('PROTO', 'a fetch returned an unexpected number of values');
    if (options.sizeOnly) return sizesOfAll(iods, output);
    try {
      return new FetchReader(obj, checksummer, output, data).read(iods, into, sink);
    } catch (error) {
      if (isDaosError(error, 'CSUM')) await reportCorruption(obj, dkey, wire, options, route?.same());
      if (!route?.turnsFrom(error)) throw error;
    }
  }
}

/**
 * What the answer to a fetch depends on: the values, and whether keys exist when that was a condition and does not follow from the values.
 * Without an answer a condition has failed.
 */
export function fetchSeen(
  at: Omit<TxRead, 'iods' | 'isExistence'>,
  iods: readonly Iod[],
  conditions: number,
  found: Pick<ObjFetchOut, 'iods'> | undefined,
): TxRead[] {
  const seen: TxRead[] = found ? [{ obj: at.obj, group: at.group, dkey: at.dkey, iods }] : [];
  if (conditions === 0 || found?.iods.every(({ size }) => size > 0)) return seen;
  if ((conditions & Cond.DKEY_FETCH) !== 0) seen.push({ isExistence: true, ...at });
  if ((conditions & ~Cond.DKEY_FETCH) !== 0) seen.push({ iods: iods.map((iod) => ({ ...iod, type: IodType.NONE, recxs: NONE })), ...at });
  return seen;
}

/** The caller's buffer when the reply can land there directly: one array descriptor of known size. */
function soleSink(iods: readonly Iod[], into: readonly (Uint8Array | undefined)[]): Uint8Array | undefined {
  const iod = iods[0];
  const buffer = into[0];
  if (iods.length !== 1 || iod?.type !== IodType.ARRAY || !buffer || iod.size === 0) return undefined;
  const length = iod.size * iodRecords(iod);
  return buffer.length === length ? buffer : buffer.subarray(0, length);
}

function presentOf(iod: Iod, found: ObjFetchedIod): readonly number[] {
  const { present } = found;
  if (!present) return allPresent(iod.recxs);
  if (present.length % 3 !== 0) throw new DaosError('PROTO', 'extents of a fetch reply are not triples');
  for (let i = 0; i < present.length; i += 3) {
    const recx = iod.recxs[present[i] as number];
    const offset = present[i + 1] as number;
    const count = present[i + 2] as number;
    if (!recx || offset < 0 || count <= 0 || BigInt(offset) + BigInt(count) > recx.nr) {
      throw new DaosError('PROTO', 'a fetch returned records that were not requested');
    }
  }
  return present;
}

/** `triples`: the `presentOf` the descriptor. */
function presentRecxs(iod: Iod, triples: readonly number[]): readonly Recx[] {
  const recxs: Recx[] = [];
  for (let i = 0; i < triples.length; i += 3) {
    const { idx } = iod.recxs[triples[i] as number] as Recx;
    recxs.push({ idx: idx + BigInt(triples[i + 1] as number), nr: BigInt(triples[i + 2] as number) });
  }
  return recxs;
}

function sizesOfAll(iods: readonly Iod[], output: ObjFetchOut): ObjFetched[] {
  return output.iods.map((found, i) => {
    const iod = iods[i] as Iod;
    if (iod.type === IodType.SINGLE) return singleOf(found, EMPTY);
    return { size: found.size, data: EMPTY, present: found.present ? presentRecxs(iod, presentOf(iod, found)) : iod.recxs };
  });
}

function singleOf({ size, present }: ObjFetchedIod, data: Uint8Array): ObjFetched {
  const wholeSize = present?.[0];
  return wholeSize === undefined ? { size, data, present: NONE } : { size, data, present: NONE, wholeSize };
}

/** Takes a fetch reply apart: the bytes of all descriptors follow each other. */
export class FetchReader {
  private at = 0;

  constructor(
    private readonly obj: DcObject,
    private readonly checksummer: Checksummer | undefined,
    private readonly output: Pick<ObjFetchOut, 'iods'>,
    private readonly data: Uint8Array,
  ) {}

  read(iods: readonly Iod[], into: readonly (Uint8Array | undefined)[], sink: Uint8Array | undefined): ObjFetched[] {
    const all = iods.map((iod, i) => {
      const found = this.output.iods[i] as ObjFetchedIod;
      return iod.type === IodType.SINGLE ? this.single(found) : this.array(iod, found, into[i], sink);
    });
    if (this.at !== this.data.length) throw new DaosError('PROTO', 'a fetch reply has trailing bytes');
    return all;
  }

  private take(length: number): Uint8Array {
    const end = this.at + length;
    if (end > this.data.length) throw new DaosError('PROTO', 'a fetch reply is truncated');
    const bytes = this.at === 0 && end === this.data.length ? this.data : this.data.subarray(this.at, end);
    this.at = end;
    return bytes;
  }

  private single(found: ObjFetchedIod): ObjFetched {
    const data = this.take(found.size);
    if (this.checksummer && found.size > 0) this.verify(this.checksummer, data, found.checksums, 0);
    return singleOf(found, data);
  }

  private array(iod: Iod, found: ObjFetchedIod, into: Uint8Array | undefined, sink: Uint8Array | undefined): ObjFetched {
    if (found.size === 0) return { size: 0, data: into ?? Buffer.alloc(iod.size * iodRecords(iod)), present: NONE };
    const present = presentOf(iod, found);
    let records = 0;
    for (let i = 2; i < present.length; i += 3) records += present[i] as number;
    const bytes = this.take(records * found.size);
    if (this.checksummer) this.verifyArray(this.checksummer, iod, found, present, bytes);
    const wanted = found.size * iodRecords(iod);
    if ((iod.size > 0 && iod.size < found.size) || (into && into.length < wanted)) {
      throw new DaosError(
        'REC2BIG',
        `records of object ${objectIdToString(this.obj.oid)} have ${found.size} bytes, more than fit in the buffer`,
      );
    }
    const recxs = found.present ? presentRecxs(iod, present) : iod.recxs;
    if (sink && bytes.buffer === sink.buffer && bytes.byteOffset === sink.byteOffset)
      return { size: found.size, data: into ?? bytes, present: recxs };
    if (!into && bytes.length === wanted) return { size: found.size, data: bytes, present: recxs };
    const target = into ?? Buffer.alloc(wanted);
    scatter(iod.recxs, present, found.size, bytes, target);
    return { size: found.size, data: target, present: recxs };
  }

  private verifyArray(checksummer: Checksummer, iod: Iod, found: ObjFetchedIod, present: readonly number[], bytes: Uint8Array): void {
    const parts = chunkParts(iod.recxs, present, checksummer.chunkRecords(found.size));
    let from = 0;
    let to = 0;
    let index = 0;
    for (let i = 0; i < parts.length; i++) {
      const part = parts[i] as (typeof parts)[number];
      to += part.count * found.size;
      const next = parts[i + 1];
      if (next?.extent === part.extent && next.chunk === part.chunk) continue;
      this.verify(checksummer, bytes, found.checksums, index++, from, to);
      from = to;
    }
  }

  /** Checks `bytes[from, to)` against checksum number `index`. */
  private verify(
    checksummer: Checksummer,
    bytes: Uint8Array,
    checksums: Uint8Array | undefined,
    index: number,
    from = 0,
    to = bytes.length,
  ): void {
    if (!checksums || !checksummer.matches(bytes, checksums, index * checksummer.algorithm.length, from, to)) {
      throw new DaosError('CSUM', `data of object ${objectIdToString(this.obj.oid)} does not match its checksum`);
    }
  }
}

/** Copies what is present to its place in a buffer of all requested extents. */
function scatter(recxs: readonly Recx[], present: readonly number[], size: number, bytes: Uint8Array, target: Uint8Array): void {
  let extent = 0;
  let extentAt = 0;
  let at = 0;
  for (let i = 0; i < present.length; i += 3) {
    while (extent < (present[i] as number)) extentAt += Number((recxs[extent++] as Recx).nr) * size;
    const length = (present[i + 2] as number) * size;
    target.set(bytes.subarray(at, at + length), extentAt + (present[i + 1] as number) * size);
    at += length;
  }
}

/**
 * Tells the target that served corrupted data, so that its operator learns of it. Then another replica is read, or the caller gets
 * DER_CSUM, whether or not the report arrives.
 */
async function reportCorruption(
  obj: DcObject,
  dkey: Uint8Array,
  iods: readonly ObjIod[],
  options: ObjOptions,
  route: ReplicaRoute | undefined,
): Promise<void> {
  const timeoutMs = Math.min(REPORT_TIMEOUT_MS, options.timeoutMs ?? REPORT_TIMEOUT_MS);
  try {
    await callRetrying({
      obj,
      group: obj.groupOf(dkey),
      write: false,
      route,
      rpc: OBJ_FETCH,
      options: { timeoutMs, signal: options.signal },
      apiFlags: 0,
      flags: ObjFlag.CSUM_REPORT,
      make: (head): ObjUpdateIn => ({ head, dkey, checksumType: 0, checksumChunk: 0, iods }),
    });
  } catch (error) {
    log.warn('a checksum mismatch could not be reported', { oid: objectIdToString(obj.oid), error: String(error) });
  }
}
