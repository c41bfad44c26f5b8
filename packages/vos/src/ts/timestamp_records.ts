import type { Epoch } from '@daos/common';

import { sparseUint32 } from './sparse_arrays.js';
import { compareWords, lowerWord, upperWord } from './u64_words.js';

/** Words of a reader's identity: uuid (4), hlc (2). Kept whole: two readers never look like one. All 0: several, or nobody. */
export const READER_WORDS = 6;

/**
 * Words of a record: read-low epoch (2), its reader (6) | read-high epoch (2), its reader (6) | newest write
 * epoch (2) | second newest (2). An epoch of 0 stands for the start of the cache, so that records need no
 * initialisation: memory that was never written holds no page.
 */
const RECORD_WORDS = 20;
/** Room for all records at once would count as 60 MB of garbage, and cost a full collection. */
const RECORDS_FIRST = 4096;
const LOW = 0;
const HIGH = LOW + 2 + READER_WORDS;
const NEWEST = HIGH + 2 + READER_WORDS;
const SECOND = NEWEST + 2;

/** Timestamps of one kind of entity: who read it last, and its two newest writes. Epochs come in words. */
export class TimestampRecords {
  private words: Uint32Array;
  private readonly startHi: number;
  private readonly startLo: number;

  /** `isGrowing`: records come into use by `clear` or `copyFrom`, mostly in their order, so at first a few will do. */
  constructor(
    readonly count: number,
    start: Epoch,
    isGrowing = false,
  ) {
    this.words = sparseUint32((isGrowing ? Math.min(count, RECORDS_FIRST) : count) * RECORD_WORDS);
    this.startHi = upperWord(start);
    this.startLo = lowerWord(start);
  }

  /**
   * Notes a read of something below the entity, or with `isWhole` of all of it. Older reads change nothing. Two readers at one epoch leave
   * none: a writer must not count as the only one who has read, or it would change at that very epoch what the other has seen.
   */
  noteRead(record: number, isWhole: boolean, hi: number, lo: number, reader: Uint32Array): void {
    this.raise(record * RECORD_WORDS + HIGH, hi, lo, reader, 0);
    if (isWhole) this.raise(record * RECORD_WORDS + LOW, hi, lo, reader, 0);
  }

  /**
   * True when a write by `writer` would change what somebody has read: with `isWhole` a write of the entity itself, against reads of it or
   * below; otherwise a write below it, against reads of the whole.
   */
  conflicts(record: number, isWhole: boolean, hi: number, lo: number, writer: Uint32Array): boolean {
    const at = record * RECORD_WORDS + (isWhole ? HIGH : LOW);
    const order = this.compare(hi, lo, at);
    return order === 0 ? !this.isReader(at, writer) : order < 0;
  }

  /** Notes a write: the two highest epochs stay. */
  noteWrite(record: number, hi: number, lo: number): void {
    const newest = record * RECORD_WORDS + NEWEST;
    const order = this.compare(hi, lo, newest);
    if (order === 0) return;
    const second = record * RECORD_WORDS + SECOND;
    if (order > 0) {
      this.words[second] = this.words[newest] as number;
      this.words[second + 1] = this.words[newest + 1] as number;
    } else if (this.compare(hi, lo, second) <= 0) return;
    const at = order > 0 ? newest : second;
    this.words[at] = hi;
    this.words[at + 1] = lo;
  }

  /**
   * True when a read at an epoch may miss a write that came before it in real time: one up to `bound`, the
   * latest time that the reader's clock may have meant. When the epoch lies before the second newest write,
   * the writes between are forgotten, and the answer is true to be safe.
   */
  isUncertain(record: number, hi: number, lo: number, boundHi: number, boundLo: number): boolean {
    if (compareWords(boundHi, boundLo, hi, lo) <= 0) return false;
    const newest = record * RECORD_WORDS + NEWEST;
    if (this.compare(hi, lo, newest) >= 0) return false;
    return this.compare(hi, lo, record * RECORD_WORDS + SECOND) < 0 || this.compare(boundHi, boundLo, newest) >= 0;
  }

  /** As one that nothing was noted in. */
  clear(record: number): void {
    this.reach(record);
    this.words.fill(0, record * RECORD_WORDS, (record + 1) * RECORD_WORDS);
  }

  copyFrom(record: number, from: TimestampRecords, fromRecord: number): void {
    this.reach(record);
    const at = record * RECORD_WORDS;
    const fromAt = fromRecord * RECORD_WORDS;
    for (let i = 0; i < RECORD_WORDS; i++) this.words[at + i] = from.words[fromAt + i] as number;
  }

  /** Keeps the later of both for each timestamp. */
  mergeFrom(record: number, from: TimestampRecords, fromRecord: number): void {
    const at = record * RECORD_WORDS;
    const fromAt = fromRecord * RECORD_WORDS;
    this.mergeRead(at + LOW, from.words, fromAt + LOW);
    this.mergeRead(at + HIGH, from.words, fromAt + HIGH);
    this.mergeWrite(record, from.words, fromAt + SECOND);
    this.mergeWrite(record, from.words, fromAt + NEWEST);
  }

  private reach(record: number): void {
    const { words } = this;
    if (record * RECORD_WORDS < words.length) return;
    // all at once: little has to be copied now, and pages that are not written cost nothing
    this.words = sparseUint32(this.count * RECORD_WORDS);
    this.words.set(words);
  }

  private mergeRead(at: number, words: Uint32Array, from: number): void {
    this.raise(at, words[from] as number, words[from + 1] as number, words, from + 2);
  }

  private mergeWrite(record: number, words: Uint32Array, from: number): void {
    this.noteWrite(record, words[from] as number, words[from + 1] as number);
  }

  private raise(at: number, hi: number, lo: number, reader: Uint32Array, readerAt: number): void {
    const order = this.compare(hi, lo, at);
    if (order < 0) return;
    if (order === 0) {
      if (!this.isReader(at, reader, readerAt)) this.words.fill(0, at + 2, at + 2 + READER_WORDS);
      return;
    }
    this.words[at] = hi;
    this.words[at + 1] = lo;
    for (let i = 0; i < READER_WORDS; i++) this.words[at + 2 + i] = reader[readerAt + i] as number;
  }

  private isReader(at: number, reader: Uint32Array, readerAt = 0): boolean {
    for (let i = 0; i < READER_WORDS; i++) if (this.words[at + 2 + i] !== reader[readerAt + i]) return false;
    return true;
  }

  /** Order of an epoch to the one in the record, which is the start where nothing was noted. */
  private compare(hi: number, lo: number, at: number): number {
    const ownHi = this.words[at] as number;
    const ownLo = this.words[at + 1] as number;
    if (ownHi === 0 && ownLo === 0) return compareWords(hi, lo, this.startHi, this.startLo);
    return compareWords(hi, lo, ownHi, ownLo);
  }
}
