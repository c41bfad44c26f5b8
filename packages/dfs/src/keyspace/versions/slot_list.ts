import { hash } from 'node:crypto';

import type { DaosObject, FetchIod, Transaction, Tx, UpdateIod } from '@daos/client';
import { DaosError } from '@daos/common';
import { assert } from '@daos/gurt';

import { DfsError } from '../../error.js';
import { littleEndian } from '../../layout.js';
import { laterFormat } from './status.js';
import { ADDRESS_BYTES, timeOf, type Stamp } from './version_id.js';

const VERSION = 1;
const Flag = { HAS_CHUNKS: 1, HAS_NULL: 2 } as const;
const POSITION_BYTES = 8;
const SLOT_BYTES = POSITION_BYTES + ADDRESS_BYTES;
/** The version, the flags and the address of the null version. */
const HEAD_BYTES = 2 + ADDRESS_BYTES;
const [HEAD, INDEX] = ['head', 'index'];
/** Every change rewrites the head, so it stays short. */
const HEAD_SLOTS_MAX = 48;
const CHUNK_SLOTS = 32;
const CHUNKS_PER_FETCH = 32;
/** Each new chunk rewrites the index, which then has 256 KiB. */
const CHUNKS_MAX = 32_768;

/** The place of a version in the history of its key. */
export interface Slot {
  /** Higher for a later version. */
  readonly position: bigint;
  readonly address: string;
}

/** Starts the names of all that the table has of a key. */
export function nameOfKey(key: string): string {
  return hash('sha256', key, 'base64url').slice(0, 32);
}

/**
 * The order of a key's history, as one transaction sees and changes it. One dkey has the newest slots in its *head*, the others in
 * *chunks*, and an index of the chunks' first positions. The head is empty only if the history is.
 */
export class SlotList {
  readonly wasEmpty: boolean;
  nullAddress: string | undefined;
  /** Ascending, as are chunks and the index. */
  private head: Slot[] = [];
  /** Undefined while it has entries that were not read. */
  private index: bigint[] | undefined = [];
  private readonly chunks = new Map<bigint, Slot[]>();
  /** By akey; undefined removes it. */
  private readonly writes = new Map<string, Buffer | undefined>();
  private isChanged = false;

  private constructor(
    private readonly table: DaosObject,
    private readonly key: string,
    private readonly tx: Tx,
    stored: Buffer,
  ) {
    this.wasEmpty = stored.length === 0;
    if (this.wasEmpty) return;
    if (stored[0] !== VERSION || stored.length < HEAD_BYTES + SLOT_BYTES) throw laterFormat(`history of ${key}`);
    if (stored.readUInt8(1) & Flag.HAS_CHUNKS) this.index = undefined;
    if (stored.readUInt8(1) & Flag.HAS_NULL) this.nullAddress = stored.toString('hex', 2, HEAD_BYTES);
    this.head = decodeSlots(stored.subarray(HEAD_BYTES));
  }

  /** With one request per redundancy group of the table. */
  static async read(table: DaosObject, keys: readonly string[], tx: Tx): Promise<SlotList[]> {
    const heads = keys.length === 0 ? [] : await table.fetchMany(keys.map(nameOfKey), [singleIod(HEAD)], { tx });
    return keys.map((key, i) => new SlotList(table, key, tx, Buffer.from(heads[i]?.[0]?.size ? heads[i][0].data : [])));
  }

  /** Outside of any transaction, so the table takes no part in a commit. */
  static async exists(table: DaosObject, key: string): Promise<boolean> {
    return Boolean((await table.fetch(undefined, nameOfKey(key), [singleIod(HEAD)]))[0]?.size);
  }

  get newest(): Slot | undefined {
    return this.head.at(-1);
  }

  get hasOne(): boolean {
    return this.head.length === 1 && this.index?.length === 0;
  }

  /** Where a version goes: at the latest of its address's time, of `sinceNs`, and of the history. */
  positionFor(address: string, sinceNs = 0n): bigint {
    return [timeOf(address), sinceNs].reduce((a, b) => (a > b ? a : b), (this.newest?.position ?? 0n) + 1n);
  }

  /** Up to `count` slots, newest first. Without a bound, from the newest. */
  async below(bound: bigint | undefined, count: number): Promise<Slot[]> {
    const older = (slots: readonly Slot[]): Slot[] => slots.filter(({ position }) => bound === undefined || position < bound).reverse();
    const found = older(this.head);
    const starts = found.length < count ? (await this.starts()).filter((start) => bound === undefined || start < bound) : [];
    for (let wanted = 0; found.length < count && starts.length > 0;) {
      // Deletions leave chunks short, so a second fetch takes more than would be needed of full ones.
      wanted = Math.min(CHUNKS_PER_FETCH, Math.max(4 * wanted, Math.ceil((count - found.length) / CHUNK_SLOTS) + 1));
      for (const chunk of await this.load(starts.splice(-wanted).reverse())) found.push(...older(chunk));
    }
    return found.slice(0, count);
  }

  /** EMLINK when the history is full. */
  async push({ address, isNull }: Stamp, sinceNs = 0n): Promise<Slot> {
    const slot = { position: this.positionFor(address, sinceNs), address };
    assert(!isNull || this.nullAddress === undefined, 'a key has one null version');
    if (isNull) this.nullAddress = address;
    this.isChanged = true;
    if (this.head.push(slot) <= HEAD_SLOTS_MAX) return slot;
    const [starts, chunk] = [await this.starts(), this.head.splice(0, CHUNK_SLOTS)];
    if (starts.length >= CHUNKS_MAX) {
      const detail = `its history is full, with up to ${CHUNKS_MAX * CHUNK_SLOTS} versions: delete the oldest ones by their IDs`;
      throw new DfsError('EMLINK', 'put', this.key, detail);
    }
    const start = (chunk[0] as Slot).position;
    this.setIndex([...starts, start]);
    this.setChunk(start, chunk);
    return slot;
  }

  async remove({ position, address }: Slot): Promise<void> {
    const without = (slots: readonly Slot[]): Slot[] => slots.filter((slot) => slot.position !== position);
    if (address === this.nullAddress) this.nullAddress = undefined;
    this.isChanged = true;
    if (position >= (this.head[0]?.position ?? 0n)) this.head = without(this.head);
    else await this.replaceChunk((start) => start <= position, without);
    if (this.head.length > 0) return;
    await this.replaceChunk(
      () => true,
      (slots) => ((this.head = slots), []),
    );
  }

  async save(tx: Transaction): Promise<void> {
    const { table, head, nullAddress, writes } = this;
    if (!this.isChanged) return;
    const dkey = nameOfKey(this.key);
    if (head.length === 0) return table.punchDkey(tx, dkey);
    const flags = (this.index?.length === 0 ? 0 : Flag.HAS_CHUNKS) | (nullAddress === undefined ? 0 : Flag.HAS_NULL);
    const ofNull = nullAddress === undefined ? Buffer.alloc(ADDRESS_BYTES) : Buffer.from(nullAddress, 'hex');
    writes.set(HEAD, Buffer.concat([Buffer.of(VERSION, flags), ofNull, encodeSlots(head)]));
    const gone = [...writes].flatMap(([akey, value]) => (value ? [] : akey));
    if (gone.length > 0) await table.punchAkeys(tx, dkey, gone);
    const iods = [...writes].flatMap(([akey, value]): UpdateIod[] => (value ? [{ akey, type: 'single', value }] : []));
    await table.update(tx, dkey, iods);
  }

  /** The last chunk whose start matches, if any. */
  private async replaceChunk(matches: (start: bigint) => boolean, replace: (slots: Slot[]) => Slot[]): Promise<void> {
    const starts = await this.starts();
    const start = starts.findLast(matches);
    if (start === undefined) return;
    const slots = replace((await this.load([start]))[0] ?? []);
    this.setChunk(start, slots);
    if (slots.length === 0) this.setIndex(starts.filter((other) => other !== start));
  }

  private setChunk(start: bigint, slots: Slot[]): void {
    this.chunks.set(start, slots);
    this.writes.set(start.toString(16), slots.length > 0 ? encodeSlots(slots) : undefined);
  }

  private setIndex(starts: bigint[]): void {
    this.index = starts;
    this.writes.set(INDEX, starts.length > 0 ? Buffer.concat(starts.map((start) => littleEndian(start, POSITION_BYTES))) : undefined);
  }

  private async starts(): Promise<readonly bigint[]> {
    if (this.index) return this.index;
    const bytes = (await this.fetch([INDEX]))[0] as Buffer;
    return (this.index = Array.from({ length: bytes.length / POSITION_BYTES }, (_, i) => bytes.readBigUInt64LE(i * POSITION_BYTES)));
  }

  private async load(starts: readonly bigint[]): Promise<Slot[][]> {
    const missing = starts.filter((start) => !this.chunks.has(start));
    const values = missing.length === 0 ? [] : await this.fetch(missing.map((start) => start.toString(16)));
    missing.forEach((start, i) => this.chunks.set(start, decodeSlots(values[i] as Buffer)));
    return starts.map((start) => this.chunks.get(start) ?? []);
  }

  private async fetch(akeys: readonly string[]): Promise<Buffer[]> {
    const values = await this.table.fetch(this.tx, nameOfKey(this.key), akeys.map(singleIod));
    if (values.some(({ size }) => size === 0)) throw new DaosError('IO', `a part of the history of ${this.key} is missing`);
    return values.map(({ data }) => Buffer.from(data));
  }
}

function singleIod(akey: string): FetchIod {
  return { akey, type: 'single' };
}

function encodeSlots(slots: readonly Slot[]): Buffer {
  const bytes = Buffer.allocUnsafe(slots.length * SLOT_BYTES);
  for (const [i, { position, address }] of slots.entries()) bytes.write(address, bytes.writeBigUInt64LE(position, i * SLOT_BYTES), 'hex');
  return bytes;
}

function decodeSlots(bytes: Buffer): Slot[] {
  return Array.from({ length: Math.floor(bytes.length / SLOT_BYTES) }, (_, i) => ({
    position: bytes.readBigUInt64LE(i * SLOT_BYTES),
    address: bytes.toString('hex', i * SLOT_BYTES + POSITION_BYTES, (i + 1) * SLOT_BYTES),
  }));
}
