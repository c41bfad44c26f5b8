import type { Epoch } from '@daos/common';
import { assert } from '@daos/gurt';

import { dtxUuidToWords } from '../dtx/dtx_id.js';
import type { EntityPath } from './absent_entries.js';
import { NO_SLOT } from './slot_list.js';
import type { TimestampLevel } from './timestamp_level.js';
import { READER_WORDS, type TimestampRecords } from './timestamp_records.js';
import { POOL_TAG_MAX, TsLevel, keyUpperWord } from './ts_level.js';
import { lowerWord, upperWord } from './u64_words.js';

/** An entity on the path of an operation. */
interface PathEntry extends EntityPath {
  level: TsLevel;
  levelTable: TimestampLevel;
  /** Slot of the positive entry; `NO_SLOT`: the entity does not exist. */
  slot: number;
  keyHi: number;
  keyLo: number;
  negative: number;
  /** Stands for it in the negative entries of the level below. */
  identity: number;
  pathHi: number;
  pathLo: number;
  /** The operation makes the entity; its key stands here already. */
  isCreated: boolean;
}

/** The table that made a set. */
interface SetOwner {
  /** Nothing was read at a later epoch. */
  newestRead: Epoch;
  readonly levels: readonly TimestampLevel[];
  giveBack(set: TimestampSet): void;
}

/** Path entries that a set keeps for the next operation. */
const SPARE_ENTRIES_MAX = 64;

/**
 * The entities that one operation of a transaction touches, and what it does to them. Made by
 * `TimestampTable.begin`. A set may live across turns of the event loop: where a positive entry fell out
 * meanwhile, its negative one, which took its timestamps over, stands in.
 */
export class TimestampSet {
  private readonly reader = new Uint32Array(READER_WORDS);
  private poolTag = 0;
  private isOpen = false;
  private readonly entries: PathEntry[] = [];
  private count = 0;
  /** The entity of each level that was added last. */
  private readonly lastOf = new Array<PathEntry | undefined>(TsLevel.AKEY + 1).fill(undefined);
  /** What `locate` has found. */
  private record = 0;
  private deepest: TsLevel = TsLevel.CONTAINER;
  /** Levels that are read as a whole, one bit each. */
  private readLevels = 0;

  constructor(private readonly table: SetOwner) {}

  /** For the table. */
  open(uuid: Uint8Array, hlc: Epoch, poolTag: number): void {
    assert(uuid.length === 16, 'a transaction has a UUID of 16 bytes');
    assert(poolTag >= 0 && poolTag <= POOL_TAG_MAX, 'a pool tag has 16 bits');
    dtxUuidToWords(uuid, this.reader);
    this.reader[4] = upperWord(hlc);
    this.reader[5] = lowerWord(hlc);
    this.poolTag = poolTag;
    this.isOpen = true;
    this.count = 0;
    this.deepest = TsLevel.CONTAINER;
    this.readLevels = 0;
  }

  /**
   * Adds an entity below the one of the level above that was added last. `no` is its number, unique in its
   * pool and level and never used again; undefined: it does not exist. `hash` is any integer made from its
   * key (of a container: from its UUID), the same whether it exists or not. Returns its place in the set.
   */
  add(level: TsLevel, no: number | undefined, hash: number): number {
    const isBelowParent = level === TsLevel.CONTAINER ? this.count === 0 : this.count > 0 && level <= this.deepest + 1;
    this.assertOpen();
    assert(isBelowParent, 'an entity is added below its parent');
    const parent = level === TsLevel.CONTAINER ? undefined : this.lastOf[level - 1];
    const levelTable = this.table.levels[level] as TimestampLevel;
    const entry = (this.entries[this.count] ??= newEntry(levelTable));
    this.lastOf[level] = entry;
    entry.level = level;
    entry.levelTable = levelTable;
    entry.negative = levelTable.negativeOf(hash, parent?.identity ?? 0);
    // the one negative entry of containers tells nothing apart: their hash does
    entry.identity = parent ? entry.negative : hash | 0;
    entry.isCreated = false;
    entry.slot = NO_SLOT;
    setPath(entry, parent?.pathHi ?? this.poolTag, parent?.pathLo ?? 0, hash);
    if (level > this.deepest) this.deepest = level;
    if (no === undefined) return this.count++;
    entry.keyHi = keyUpperWord(no, this.poolTag);
    entry.keyLo = no >>> 0;
    entry.slot = levelTable.findOrAdd(entry.keyHi, entry.keyLo, entry.negative, entry);
    return this.count++;
  }

  /** The operation reads entities of this level as a whole. Adds up over calls. */
  markRead(level: TsLevel): void {
    this.readLevels |= 1 << level;
  }

  /**
   * Notes the marked reads at `epoch`: entities above a level that is read were read in part, those on it as
   * a whole.
   */
  updateReads(epoch: Epoch): void {
    this.assertOpen();
    if (this.readLevels === 0) return;
    if (epoch > this.table.newestRead) this.table.newestRead = epoch;
    const hi = upperWord(epoch);
    const lo = lowerWord(epoch);
    for (let i = 0; i < this.count; i++) {
      const entry = this.entries[i] as PathEntry;
      const below = this.readLevels >>> entry.level;
      if (below === 0) continue;
      this.locate(entry).noteRead(this.record, (below & 1) === 1, hi, lo, this.reader);
    }
  }

  /**
   * True when a write at `epoch` of entities of `writeLevel` (or the deepest in the set) would change what
   * another transaction read: refuse it with DER_TX_RESTART.
   */
  checkWrite(writeLevel: TsLevel, epoch: Epoch): boolean {
    this.assertOpen();
    if (epoch > this.table.newestRead) return false;
    const cap = Math.min(writeLevel, this.deepest);
    const hi = upperWord(epoch);
    const lo = lowerWord(epoch);
    for (let i = 0; i < this.count; i++) {
      const entry = this.entries[i] as PathEntry;
      if (entry.level <= cap && this.conflicts(entry, entry.level === cap, hi, lo)) return true;
    }
    return false;
  }

  /** Notes that the transaction wrote at `epoch` here and so in everything above. */
  updateWrites(epoch: Epoch): void {
    this.assertOpen();
    const hi = upperWord(epoch);
    const lo = lowerWord(epoch);
    for (let i = 0; i < this.count; i++) this.locate(this.entries[i] as PathEntry).noteWrite(this.record, hi, lo);
  }

  /**
   * True when there may be a write to the deepest entities in (`epoch`, `bound`], or one that is forgotten:
   * the operation cannot know whether it came before it, and must restart with DER_TX_RESTART.
   */
  checkUncertainty(epoch: Epoch, bound: Epoch): boolean {
    this.assertOpen();
    if (bound <= epoch) return false;
    const hi = upperWord(epoch);
    const lo = lowerWord(epoch);
    const boundHi = upperWord(bound);
    const boundLo = lowerWord(bound);
    for (let i = 0; i < this.count; i++) {
      const entry = this.entries[i] as PathEntry;
      if (entry.level !== this.deepest) continue;
      const level = entry.levelTable;
      if (holdsSlot(entry)) {
        if (level.positive.isUncertain(entry.slot, hi, lo, boundHi, boundLo)) return true;
        continue;
      }
      const absent = level.absent?.find(entry) ?? NO_SLOT;
      if (absent !== NO_SLOT && level.absent?.records.isUncertain(absent, hi, lo, boundHi, boundLo)) return true;
      if (level.negative.isUncertain(entry.negative, hi, lo, boundHi, boundLo)) return true;
    }
    return false;
  }

  /** The operation creates the entity at a place that `add` returned, under the number `no`. */
  markCreated(place: number, no: number): void {
    this.assertOpen();
    assert(place >= 0 && place < this.count, 'a place that add returned');
    const entry = this.entries[place] as PathEntry;
    assert(entry.slot === NO_SLOT, 'the entity already exists');
    entry.keyHi = keyUpperWord(no, this.poolTag);
    entry.keyLo = no >>> 0;
    entry.isCreated = true;
  }

  /** Gives the entities that were created entries of their own. Call it when the creation is committed. */
  upgrade(): void {
    this.assertOpen();
    for (let i = 0; i < this.count; i++) {
      const entry = this.entries[i] as PathEntry;
      if (!entry.isCreated) continue;
      entry.slot = entry.levelTable.findOrAdd(entry.keyHi, entry.keyLo, entry.negative, entry);
      entry.isCreated = false;
    }
  }

  /** The operation is over; the set goes back to the table and must not be used any more. */
  end(): void {
    this.assertOpen();
    this.isOpen = false;
    if (this.entries.length > SPARE_ENTRIES_MAX) this.entries.length = SPARE_ENTRIES_MAX;
    this.table.giveBack(this);
  }

  private assertOpen(): void {
    assert(this.isOpen, 'the set has ended');
  }

  /** Finds where what is to be noted of an entity goes: in the result, at `record`. */
  private locate(entry: PathEntry): TimestampRecords {
    const { positive, absent, negative } = entry.levelTable;
    if (holdsSlot(entry)) {
      this.record = entry.slot;
      return positive;
    }
    this.record = absent ? absent.findOrAdd(entry, entry.negative) : entry.negative;
    return absent ? absent.records : negative;
  }

  /**
   * A positive entry's absent and negative ones are asked too: reads by sets that do not know yet that the entity exists
   * stand there. Not for containers: theirs is about all that fell out.
   */
  private conflicts(entry: PathEntry, isWritten: boolean, hi: number, lo: number): boolean {
    const level = entry.levelTable;
    const { reader } = this;
    if (holdsSlot(entry)) {
      const conflicts = level.positive.conflicts(entry.slot, isWritten, hi, lo, reader);
      if (conflicts || entry.level === TsLevel.CONTAINER) return conflicts;
    }
    const absent = level.absent?.find(entry) ?? NO_SLOT;
    if (absent !== NO_SLOT && level.absent?.records.conflicts(absent, isWritten, hi, lo, reader)) return true;
    return level.negative.conflicts(entry.negative, isWritten, hi, lo, reader);
  }
}

function holdsSlot({ levelTable, slot, keyHi, keyLo }: PathEntry): boolean {
  return levelTable.array.holds(slot, keyHi, keyLo);
}

/** Each step is one-to-one in the hash, and the shift makes the low bits depend on the high ones. */
function setPath(entry: PathEntry, parentHi: number, parentLo: number, hash: number): void {
  const lo = Math.imul(parentLo ^ hash, 0x9e3779b1);
  const hi = Math.imul(parentHi + (lo ^ (lo >>> 13)), 0x85ebca6b);
  entry.pathLo = (lo ^ (lo >>> 16)) >>> 0;
  entry.pathHi = (hi ^ (hi >>> 16)) >>> 0;
}

function newEntry(levelTable: TimestampLevel): PathEntry {
  return {
    level: TsLevel.CONTAINER,
    levelTable,
    slot: NO_SLOT,
    keyHi: 0,
    keyLo: 0,
    negative: 0,
    identity: 0,
    pathHi: 0,
    pathLo: 0,
    isCreated: false,
  };
}
