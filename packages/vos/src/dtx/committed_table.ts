import { randomInt } from 'node:crypto';

import { DaosError, type Epoch } from '@daos/common';
import { assert } from '@daos/gurt';

import { CommittedIndex } from './committed_index.js';
import { DTX_ID_WORDS, dtxUuidToWords } from './dtx_id.js';

const { imul } = Math;

/** A committed transaction. */
export interface CommittedDtx {
  readonly uuid: Uint8Array;
  readonly hlc: Epoch;
  readonly epoch: Epoch;
  /** When it was committed, seconds since 1970. */
  readonly commitTime: number;
}

/** Words of an entry: id (6), epoch (2), commit time (1). Its clock is 0 when it was removed. */
const ENTRY_WORDS = DTX_ID_WORDS + 3;
const CLOCK_AT = DTX_ID_WORDS - 2;
const EPOCH_AT = DTX_ID_WORDS;
const TIME_AT = DTX_ID_WORDS + 2;
/** Entries of a segment: 36 KiB, so that a container with few transactions stays small. */
const SEGMENT_BITS = 10;
const SEGMENT_ENTRIES = 1 << SEGMENT_BITS;
/** The year 2106. */
const TIME_MAX = 0xffff_ffff;

/** A 64-bit number as words, in the order of the processor: by far the cheapest way. */
const long = new BigUint64Array(1);
const longWords = new Uint32Array(long.buffer);

/** Entries of one block of memory. */
class Segment {
  readonly words = new Uint32Array(SEGMENT_ENTRIES * ENTRY_WORDS);
  /** Entries that were not removed. */
  count = 0;
}

/**
 * The transactions that are known to be committed, in the order in which they were added. They are removed in about
 * that order: memory comes in segments, and a segment goes back with its last entry. An entry takes 47 to 57 bytes (36
 * and its place in a hash index), so 2 million entries, above which old ones are forgotten early, take 100 to 120 MB.
 * No call moves more than 1/64 of the index.
 */
export class CommittedTable {
  /** Segments by number; a number is used again when its segment is gone. */
  private readonly segments: (Segment | undefined)[] = [];
  private readonly freeNumbers: number[] = [];
  /** Numbers of the segments, oldest first. */
  private readonly order: number[] = [];
  /** Place of the next entry in the newest segment. */
  private next = SEGMENT_ENTRIES;
  count = 0;
  private readonly index = new CommittedIndex();
  private readonly seed: number;
  /** The id that was looked for last. */
  private readonly id = new Uint32Array(DTX_ID_WORDS);
  /** Whose words are in `id`: most of a batch come from one client. */
  private idUuid: Uint8Array | undefined;
  private readonly isId = (slot: number): boolean => this.holdsId(slot);
  /** Of all ids that were ever added: most new ones are newer, and need not be looked for. */
  private newestHlc: Epoch = 0n;
  /** Of the id that was looked for last. */
  private hashOfId = 0;
  /** The id that was looked for last, and is not here: most are added then. */
  private absentUuid: Uint8Array | undefined;
  private absentHlc: Epoch = 0n;

  /** The seed of the hash is chance, so that no client can choose ids that collide. */
  constructor({ seed = randomInt(2 ** 32) }: { readonly seed?: number } = {}) {
    this.seed = seed;
  }

  /** Bytes of memory in use for entries and index. */
  get bytes(): number {
    return this.order.length * SEGMENT_ENTRIES * ENTRY_WORDS * 4 + this.index.bytes;
  }

  has(uuid: Uint8Array, hlc: Epoch): boolean {
    return this.find(uuid, hlc) >= 0;
  }

  /** The epoch of a committed transaction; undefined when it is not here. */
  epochOf(uuid: Uint8Array, hlc: Epoch): Epoch | undefined {
    const slot = this.find(uuid, hlc);
    return slot < 0 ? undefined : this.epochAt(slot);
  }

  /**
   * Appends a transaction. False, without a change, when it is here already. Times are whole seconds.
   */
  add(uuid: Uint8Array, hlc: Epoch, epoch: Epoch, commitTime: number): boolean {
    if (hlc === 0n || uuid.length !== 16) throw new DaosError('INVAL', 'a transaction id has a UUID of 16 bytes and a clock');
    assert(commitTime >= 0 && commitTime <= TIME_MAX, 'a commit time in seconds has 32 bits');
    if ((uuid !== this.absentUuid || hlc !== this.absentHlc) && this.find(uuid, hlc) >= 0) return false;
    this.absentUuid = undefined;
    if (hlc > this.newestHlc) this.newestHlc = hlc;
    if (this.next === SEGMENT_ENTRIES) this.addSegment();
    const slot = ((this.order.at(-1) as number) << SEGMENT_BITS) | this.next;
    const segment = this.segmentOf(slot);
    const { words } = segment;
    const at = this.next * ENTRY_WORDS;
    for (let i = 0; i < DTX_ID_WORDS; i++) words[at + i] = this.id[i] as number;
    long[0] = epoch;
    words[at + EPOCH_AT] = longWords[0] as number;
    words[at + EPOCH_AT + 1] = longWords[1] as number;
    words[at + TIME_AT] = commitTime;
    this.next++;
    segment.count++;
    this.count++;
    this.index.add(this.hashOfId, slot);
    return true;
  }

  /** Removes a transaction. False when it is not here, or was committed at another time. */
  remove(uuid: Uint8Array, hlc: Epoch, commitTime: number): boolean {
    const slot = this.find(uuid, hlc);
    if (slot < 0 || this.wordAt(slot, TIME_AT) !== commitTime) return false;
    this.index.remove(this.hashOfId, slot);
    const segment = this.segmentOf(slot);
    const at = wordOf(slot) + CLOCK_AT;
    segment.words.fill(0, at, at + 2);
    segment.count--;
    this.count--;
    if (segment.count === 0) this.removeSegment(slot >>> SEGMENT_BITS);
    return true;
  }

  /** The entries, oldest first. Ends when the table changes. */
  *entries(): Generator<CommittedDtx> {
    for (let i = 0; i < this.order.length; i++) {
      const end = i === this.order.length - 1 ? this.next : SEGMENT_ENTRIES;
      for (let at = 0; at < end; at++) {
        const slot = ((this.order[i] as number) << SEGMENT_BITS) | at;
        if (this.isEntry(slot)) yield this.entryAt(slot);
      }
    }
  }

  private isEntry(slot: number): boolean {
    return this.wordAt(slot, CLOCK_AT) !== 0 || this.wordAt(slot, CLOCK_AT + 1) !== 0;
  }

  private entryAt(slot: number): CommittedDtx {
    const { words } = this.segmentOf(slot);
    const at = wordOf(slot);
    const uuid = Buffer.alloc(16);
    for (let i = 0; i < 4; i++) uuid.writeUInt32BE(words[at + i] as number, 4 * i);
    return { uuid, hlc: this.longAt(slot, CLOCK_AT), epoch: this.epochAt(slot), commitTime: words[at + TIME_AT] as number };
  }

  private epochAt(slot: number): Epoch {
    return this.longAt(slot, EPOCH_AT);
  }

  private longAt(slot: number, at: number): bigint {
    longWords[0] = this.wordAt(slot, at);
    longWords[1] = this.wordAt(slot, at + 1);
    return long[0] as bigint;
  }

  /** The slot of a transaction, -1 when there is none. Leaves its id in `id`. */
  private find(uuid: Uint8Array, hlc: Epoch): number {
    const { id } = this;
    if (uuid !== this.idUuid) {
      dtxUuidToWords(uuid, id);
      this.idUuid = uuid;
    }
    long[0] = hlc;
    id[CLOCK_AT] = longWords[0] as number;
    id[CLOCK_AT + 1] = longWords[1] as number;
    this.hashOfId = this.hash(id);
    const slot = hlc > this.newestHlc ? -1 : this.index.find(this.hashOfId, this.isId);
    this.absentUuid = slot < 0 ? uuid : undefined;
    this.absentHlc = hlc;
    return slot;
  }

  private holdsId(slot: number): boolean {
    const { words } = this.segmentOf(slot);
    const at = wordOf(slot);
    for (let i = DTX_ID_WORDS - 1; i >= 0; i--) if (words[at + i] !== this.id[i]) return false;
    return true;
  }

  /** MurmurHash3 (32 bits) over the words of an id. */
  private hash(id: Uint32Array): number {
    let h = this.seed;
    for (let i = 0; i < DTX_ID_WORDS; i++) {
      const k = imul(id[i] as number, 0xcc9e2d51);
      h ^= imul((k << 15) | (k >>> 17), 0x1b873593);
      h = (imul((h << 13) | (h >>> 19), 5) + 0xe6546b64) | 0;
    }
    h = imul(h ^ (h >>> 16), 0x85ebca6b);
    h = imul(h ^ (h >>> 13), 0xc2b2ae35);
    return (h ^ (h >>> 16)) >>> 0;
  }

  private wordAt(slot: number, word: number): number {
    return this.segmentOf(slot).words[wordOf(slot) + word] as number;
  }

  private segmentOf(slot: number): Segment {
    const segment = this.segments[slot >>> SEGMENT_BITS];
    assert(segment, 'a slot of a segment in memory');
    return segment;
  }

  private addSegment(): void {
    const no = this.freeNumbers.pop() ?? this.segments.length;
    this.segments[no] = new Segment();
    this.order.push(no);
    this.next = 0;
  }

  private removeSegment(no: number): void {
    const place = this.order.indexOf(no);
    if (place === this.order.length - 1) this.next = SEGMENT_ENTRIES;
    this.order.splice(place, 1);
    this.segments[no] = undefined;
    this.freeNumbers.push(no);
  }
}

/** Place of a slot's first word in its segment. */
function wordOf(slot: number): number {
  return (slot & (SEGMENT_ENTRIES - 1)) * ENTRY_WORDS;
}
