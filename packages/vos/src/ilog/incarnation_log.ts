import { DaosError, isDaosError, type Epoch } from '@daos/common';

import { viewOf } from '../layout/bytes.js';
import { MINOR_EMPTIED, endsWithPunch } from '../order.js';
import { EntryStatus, type LogState, type LogViewer } from './log_state.js';
import { PunchMark } from './punch_mark.js';

const ENTRY_BYTES = 16;
/** In the stored number of entries: what the log stands for is corrupt. */
const CORRUPTED = 0x8000_0000;
/** In the stored number of entries: the older ones are in segments, and are not counted. */
const SEGMENTED = 0x4000_0000;
const COUNT_MASK = 0x3fff_ffff;
const NO_SEGMENTS: readonly Uint8Array[] = [];
/** Never modified: see `insert`. */
const NO_ENTRIES: never[] = [];
const VERSION_MASK = 0xff_ffff;
/** Later than all epochs. */
const NEVER = 1n << 64n;

/** What logging an update or a punch would do. */
export const LogAction = {
  /** The log says so already. */
  NONE: 0,
  /** An entry of the same epoch gets the other kind as well, or a later update. */
  CHANGE: 1,
  INSERT: 2,
} as const;
export type LogAction = (typeof LogAction)[keyof typeof LogAction];

/** An update or punch that is to be logged. */
export interface LogWrite {
  readonly epoch: Epoch;
  readonly minor: number;
  readonly isPunch: boolean;
  /** Local number of the transaction; 0: none, or one that is committed at once. */
  readonly owner: number;
  /** Entries below are of earlier incarnations and do not count. */
  readonly lo?: Epoch;
}

export interface LogEntry {
  readonly epoch: Epoch;
  readonly owner: number;
  readonly updateMinor: number;
  readonly punchMinor: number;
}

/** Where the segments of a log are stored, by their ordinal. */
export interface SegmentStore {
  put(ordinal: number, bytes: Uint8Array): void;
  remove(ordinal: number): void;
}

/**
 * Answers whether an object, dkey or akey exists at an epoch: creations and punches, one entry per epoch,
 * oldest first. An entry has the minor epoch of its update and of its punch (0: none); it is a punch when the
 * punch came last. Stored as: epoch u64 | update minor u16 | punch minor u16 | owning transaction u32 (0:
 * committed). The head has the newest entries, at least one; those of a long log before them are in segments.
 */
export class IncarnationLog {
  // made with their first entry: an array that grows has room for sixteen more, and most logs have one
  private epochs: Epoch[] = NO_ENTRIES;
  /** Update minor in the upper, punch minor in the lower 16 bits. */
  private minors: number[] = NO_ENTRIES;
  private owners: number[] = NO_ENTRIES;
  /** Entries of transactions that are not committed. */
  private ownedCount = 0;
  private punchCount = 0;
  /** `ends`: the entry after each stored segment that is up to date. `stored` also counts those that are not. */
  private segments: { readonly ends: number[]; stored: number } | undefined;
  /** Counts changes, modulo 2^24. */
  version = 0;
  /** See `isPlainAt`. */
  private plainFrom = NEVER;
  isCorrupted = false;

  /** DER_DF_INVAL when the bytes are no log. */
  static decode(bytes: Uint8Array, at: number, countField: number, view = viewOf(bytes), segments = NO_SEGMENTS): IncarnationLog {
    const log = new IncarnationLog();
    const count = countField & COUNT_MASK;
    if (at + count * ENTRY_BYTES > bytes.length) throw damaged(`${count} entries in ${bytes.length - at} bytes`);
    log.isCorrupted = countField >= CORRUPTED;
    if (IncarnationLog.isSegmented(countField)) {
      if (segments.length === 0) throw damaged('its older entries are missing');
      const ends = segments.map((segment) => log.append(viewOf(segment), 0, Math.floor(segment.length / ENTRY_BYTES)));
      log.segments = { ends, stored: ends.length };
    }
    log.append(view, at, count);
    log.changed();
    return log;
  }

  static isSegmented(countField: number): boolean {
    return (countField & SEGMENTED) !== 0;
  }

  /** The epoch of the newest entry of a stored log; undefined when it is empty or corrupt. Needs no segments. */
  static newestEpoch(view: DataView, at: number, countField: number): Epoch | undefined {
    const bytes = IncarnationLog.bytesFor(countField);
    return bytes === 0 || countField >= CORRUPTED ? undefined : view.getBigUint64(at + bytes - ENTRY_BYTES);
  }

  /** Bytes of a stored log, from its stored number of entries. */
  static bytesFor(countField: number): number {
    return (countField & COUNT_MASK) * ENTRY_BYTES;
  }

  get count(): number {
    return this.epochs.length;
  }

  /** The number of entries as it is stored. */
  get countField(): number {
    const { headFrom } = this;
    return ((this.epochs.length - headFrom) | (headFrom > 0 ? SEGMENTED : 0) | (this.isCorrupted ? CORRUPTED : 0)) >>> 0;
  }

  get encodedBytes(): number {
    return (this.epochs.length - this.headFrom) * ENTRY_BYTES;
  }

  /** The first entry that is stored in the head. */
  private get headFrom(): number {
    return this.segments?.ends.at(-1) ?? 0;
  }

  /** True when all entries count for everybody. */
  get isCommitted(): boolean {
    return this.ownedCount === 0;
  }

  /**
   * True when the log has committed creations only, the first not later than `epoch`: for everybody it exists. There are several when
   * transactions that were decided in another order than that of their epochs have made it.
   */
  isPlainAt(epoch: Epoch): boolean {
    return this.plainFrom <= epoch;
  }

  /** Writes entries, by default those of the head. Returns where they end. */
  encode(view: DataView, start: number, from = this.headFrom, to = this.epochs.length): number {
    let at = start;
    for (let i = from; i < to; i++, at += ENTRY_BYTES) {
      view.setBigUint64(at, this.epochs[i] as Epoch);
      view.setUint32(at + 8, this.minors[i] as number);
      view.setUint32(at + 12, this.owners[i] as number);
    }
    return at;
  }

  /** False when `storeSegments` would do nothing. */
  needsSegments(entriesEach: number): boolean {
    return this.epochs.length - this.headFrom > 2 * entriesEach || this.segments?.ends.length !== this.segments?.stored;
  }

  /** Brings the stored segments up to date, and leaves at most twice `entriesEach` in the head, which must be stored next. */
  storeSegments(store: SegmentStore, entriesEach: number): void {
    const { ends, stored } = (this.segments ??= { ends: [], stored: 0 });
    for (let from = this.headFrom; this.epochs.length - from > 2 * entriesEach; from += entriesEach) {
      const bytes = new Uint8Array(entriesEach * ENTRY_BYTES);
      this.encode(viewOf(bytes), 0, from, from + entriesEach);
      store.put(ends.length, bytes);
      ends.push(from + entriesEach);
    }
    for (let ordinal = ends.length; ordinal < stored; ordinal++) store.remove(ordinal);
    this.segments.stored = ends.length;
    this.version = (this.version + 1) & VERSION_MASK;
  }

  /** For a head that is being removed. From now on it would be stored with all entries. */
  removeSegments(store: SegmentStore): void {
    for (let ordinal = 0; ordinal < (this.segments?.stored ?? 0); ordinal++) store.remove(ordinal);
    this.segments = undefined;
  }

  entry(i: number): LogEntry {
    const minors = this.minors[i] as number;
    return {
      epoch: this.epochs[i] as Epoch,
      owner: this.owners[i] as number,
      updateMinor: minors >>> 16,
      punchMinor: minors & 0xffff,
    };
  }

  /** The entry of an epoch. */
  at(epoch: Epoch): LogEntry | undefined {
    const at = this.find(epoch);
    return at < 0 ? undefined : this.entry(at);
  }

  entries(): LogEntry[] {
    return this.epochs.map((_, i) => this.entry(i));
  }

  /** True when there is an entry of this epoch and owner. */
  hasEntry(epoch: Epoch, owner: number): boolean {
    const at = this.find(epoch);
    return at >= 0 && this.owners[at] === owner;
  }

  /**
   * Reads the log at `hi`, newest entry first, into `out`, which has been reset to the parent. `bound` (at least
   * `hi`) is how far the reader's clock may be behind. Throws DER_TX_RESTART when a punch lies between the two,
   * DER_INPROGRESS when the viewer must wait.
   */
  parse(hi: Epoch, bound: Epoch, viewer: LogViewer, out: LogState): void {
    const { epochs, minors, owners } = this;
    const parentPunchEpoch = out.punch.epoch;
    const parentPunchMinor = out.punch.minor;
    // nearly all logs: one creation, nothing punched above
    if (epochs.length === 1 && owners[0] === 0 && ((minors[0] as number) & 0xffff) === 0 && parentPunchEpoch === 0n) {
      const only = epochs[0] as Epoch;
      if (only <= hi) {
        out.create = only;
        out.createMinor = (minors[0] as number) >>> 16;
        out.isEmpty = false;
        return;
      }
    }
    for (let i = epochs.length - 1; i >= 0; i--) {
      const epoch = epochs[i] as Epoch;
      const owner = owners[i] as number;
      const status = owner === 0 ? EntryStatus.COMMITTED : viewer.status(owner, epoch);
      if (status === EntryStatus.REMOVED) continue;
      out.isEmpty = false;
      const updated = (minors[i] as number) >>> 16;
      const punched = (minors[i] as number) & 0xffff;
      const newest = updated > punched ? updated : punched;
      if (epoch < parentPunchEpoch || (epoch === parentPunchEpoch && newest <= parentPunchMinor)) break;
      if (epoch > hi) {
        behindRange(epoch, punched > 0, bound, status, out);
        continue;
      }
      if (status === EntryStatus.IN_PROGRESS) viewer.raise(owner);
      if (punched > 0 && (epoch > out.anyPunch.epoch || (epoch === out.anyPunch.epoch && punched > out.anyPunch.minor))) {
        out.anyPunch = new PunchMark(epoch, punched);
      }
      if (status === EntryStatus.UNCOMMITTED) {
        if (epoch > out.uncommitted && epoch > out.create) out.uncommitted = epoch;
        continue;
      }
      if (epoch > out.uncommitted) out.uncommitted = 0n;
      if (punched > 0) {
        // the same transaction may have punched a level above later
        if (!out.punch.hides(epoch, punched)) out.punch = new PunchMark(epoch, punched);
        if (!endsWithPunch({ updateMinor: updated, punchMinor: punched })) {
          out.create = epoch;
          out.createMinor = updated;
        }
        break;
      }
      out.create = epoch;
      out.createMinor = updated;
    }
  }

  /**
   * What `write` would do. Throws DER_NO_PERM when an entry of the other kind holds this epoch with a minor epoch
   * that is not smaller, DER_TX_RESTART when another open transaction or one of the other kind has it.
   */
  decide({ epoch, minor, isPunch, owner, lo = 0n }: LogWrite): LogAction {
    const { epochs } = this;
    let at = epochs.length - 1;
    while (at >= 0 && (epochs[at] as Epoch) > epoch) at--;
    if (at < 0 || (epochs[at] as Epoch) < lo) return LogAction.INSERT;
    const updated = (this.minors[at] as number) >>> 16;
    const punched = (this.minors[at] as number) & 0xffff;
    const theirs = this.owners[at] as number;
    const isSameKind = isPunch === endsWithPunch({ updateMinor: updated, punchMinor: punched });
    if (epochs[at] !== epoch) return !isPunch && theirs === 0 && isSameKind ? LogAction.NONE : LogAction.INSERT;
    const isOurs = owner === 0 || theirs === owner;
    if (!isOurs) {
      if (theirs === 0 && isSameKind) return LogAction.NONE;
      throw new DaosError('TX_RESTART', `epoch ${epoch} is taken by another transaction`);
    }
    // an update comes again when a punch above has hidden the one before
    if (isSameKind) return (isPunch ? minor !== MINOR_EMPTIED || minor <= punched : minor <= updated) ? LogAction.NONE : LogAction.CHANGE;
    if (minor <= updated || minor <= punched) {
      const what = isPunch ? 'a punch' : 'an update';
      throw new DaosError('NO_PERM', `${what} at epoch ${epoch} conflicts with the opposite operation at the same epoch`);
    }
    return LogAction.CHANGE;
  }

  /** Logs an update or a punch. What `decide` throws. */
  write(write: LogWrite): LogAction {
    const action = this.decide(write);
    if (action === LogAction.NONE) return action;
    const { epoch, minor, isPunch, owner } = write;
    const bits = isPunch ? minor : minor << 16;
    let at = this.epochs.length;
    while (at > 0 && (this.epochs[at - 1] as Epoch) > epoch) at--;
    if (action === LogAction.CHANGE) {
      const kept = (this.minors[at - 1] as number) & (isPunch ? 0xffff_0000 : 0xffff);
      this.setMinors(at - 1, (kept | bits) >>> 0);
    } else {
      this.insert(at, epoch, bits >>> 0, owner);
    }
    this.changed();
    return action;
  }

  /** Takes over an entry of another copy of the log; a new one belongs to `owner`. False when it says nothing new. */
  merge({ epoch, updateMinor, punchMinor }: LogEntry, owner = 0): boolean {
    const at = this.find(epoch);
    if (at < 0) {
      let behind = this.epochs.length;
      while (behind > 0 && (this.epochs[behind - 1] as Epoch) > epoch) behind--;
      this.insert(behind, epoch, ((updateMinor << 16) | punchMinor) >>> 0, owner);
    } else {
      const own = this.entry(at);
      if (own.updateMinor >= updateMinor && own.punchMinor >= punchMinor) return false;
      this.setMinors(at, ((Math.max(own.updateMinor, updateMinor) << 16) | Math.max(own.punchMinor, punchMinor)) >>> 0);
    }
    this.changed();
    return true;
  }

  /** Takes out the punch of an epoch. False when there is none that counts. */
  dropPunch(epoch: Epoch): boolean {
    const at = this.find(epoch);
    if (at < 0 || this.owners[at] !== 0) return false;
    const { punchMinor, updateMinor } = this.entry(at);
    if (punchMinor === 0) return false;
    if (updateMinor === 0) {
      this.removeAt(at);
      return true;
    }
    this.setMinors(at, (updateMinor << 16) >>> 0);
    this.changed();
    return true;
  }

  /** True when `decide` would not refuse. */
  mayWrite(write: LogWrite): boolean {
    try {
      this.decide(write);
      return true;
    } catch (error) {
      if (isDaosError(error, 'NO_PERM', 'TX_RESTART')) return false;
      throw error;
    }
  }

  /** Adds stored entries, and returns the new count. */
  private append(view: DataView, start: number, count: number): number {
    for (let at = start; at < start + count * ENTRY_BYTES; at += ENTRY_BYTES) {
      const epoch = view.getBigUint64(at);
      const last = this.epochs.at(-1);
      if (last !== undefined && epoch <= last) throw damaged(`epoch ${epoch} follows ${last}`);
      this.insert(this.epochs.length, epoch, view.getUint32(at + 8), view.getUint32(at + 12));
    }
    return this.epochs.length;
  }

  /** Moves the entries from the segment of `at` on back into the head. */
  private invalidateFrom(at: number): void {
    while (this.headFrom > at) this.segments?.ends.pop();
  }

  private setMinors(at: number, minors: number): void {
    this.invalidateFrom(at);
    this.punchCount += punchesIn(minors) - punchesIn(this.minors[at] as number);
    this.minors[at] = minors;
  }

  private insert(at: number, epoch: Epoch, minors: number, owner: number): void {
    if (at < this.headFrom) this.invalidateFrom(at);
    if (owner !== 0) this.ownedCount++;
    this.punchCount += punchesIn(minors);
    this.epochs = inserted(this.epochs, at, epoch);
    this.minors = inserted(this.minors, at, minors);
    this.owners = inserted(this.owners, at, owner);
  }

  /** An entry of a transaction counts from now on. DER_NONEXIST when there is none. */
  persist(epoch: Epoch, owner: number): void {
    const at = this.entryOf(epoch, owner);
    this.invalidateFrom(at);
    this.owners[at] = 0;
    this.ownedCount--;
    this.changed();
  }

  /** Removes an entry of a transaction. DER_NONEXIST when there is none. */
  abort(epoch: Epoch, owner: number): void {
    this.removeAt(this.entryOf(epoch, owner));
  }

  /** @internal For collapsing: takes one entry out. */
  removeAt(at: number): void {
    // The head keeps at least one entry.
    this.invalidateFrom(Math.max(0, Math.min(at, this.epochs.length - 2)));
    if (this.owners[at] !== 0) this.ownedCount--;
    this.punchCount -= punchesIn(this.minors[at] as number);
    this.epochs.splice(at, 1);
    this.minors.splice(at, 1);
    this.owners.splice(at, 1);
    this.changed();
  }

  /** Marks what the log stands for as corrupt; true when it was not before. */
  markCorrupted(): boolean {
    if (this.isCorrupted) return false;
    this.isCorrupted = true;
    this.changed();
    return true;
  }

  private entryOf(epoch: Epoch, owner: number): number {
    const at = this.find(epoch);
    if (at < 0 || this.owners[at] !== owner || owner === 0) {
      throw new DaosError('NONEXIST', `no entry of transaction ${owner} at epoch ${epoch}`);
    }
    return at;
  }

  private find(epoch: Epoch): number {
    let at = this.epochs.length - 1;
    while (at >= 0 && (this.epochs[at] as Epoch) > epoch) at--;
    return at >= 0 && this.epochs[at] === epoch ? at : -1;
  }

  private changed(): void {
    this.version = (this.version + 1) & VERSION_MASK;
    const isPlain = this.epochs.length > 0 && this.ownedCount === 0 && this.punchCount === 0 && !this.isCorrupted;
    this.plainFrom = isPlain ? (this.epochs[0] as Epoch) : NEVER;
  }
}

function punchesIn(minors: number): number {
  return (minors & 0xffff) === 0 ? 0 : 1;
}

function damaged(how: string): DaosError {
  return new DaosError('DF_INVAL', `an incarnation log is damaged: ${how}`);
}

/** An entry newer than what is read: it matters when the reader cannot be sure that it is newer. */
function behindRange(epoch: Epoch, isPunch: boolean, bound: Epoch, status: EntryStatus, out: LogState): void {
  if (isPunch) {
    if (epoch <= bound) throw new DaosError('TX_RESTART', `a punch at epoch ${epoch} may be older than this operation`);
    if (status === EntryStatus.COMMITTED) out.nextPunch = epoch;
  } else if (epoch <= bound) out.uncertainCreate = epoch;
}

/** A short list is copied to its exact size: one that grows in place gets room for sixteen more. */
function inserted<T>(list: T[], at: number, item: T): T[] {
  if (list.length === 0) return [item];
  if (list.length === 1) return list.toSpliced(at, 0, item);
  list.splice(at, 0, item);
  return list;
}
