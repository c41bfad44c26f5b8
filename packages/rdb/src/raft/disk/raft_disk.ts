import { DaosError, isDaosError } from '@daos/common';
import { assert, parseUnsigned } from '@daos/gurt';

import { membersEncode } from '../members.js';
import type { RaftBase, RaftEntry, RaftHardState, RaftId, RaftStored, RaftWrite } from '../types.js';
import type { RaftCheckpoint } from './checkpoint.js';
import type { LogFolder } from './log_folder.js';
import { recordEncode, type RaftRecord } from './record.js';
import { Segment } from './segment.js';

/** A file of the log is followed by the next one when it has so many bytes. */
const SEGMENT_BYTES = 2 * 1024 * 1024;
/** Blocks reserved for a file, relative to that size: its last record extends beyond it. */
const RESERVE_FACTOR = 9 / 8;
/** Number of the file that no checkpoint needs, so that it can be used right after a restart. */
const SPARE = 0;

export interface RaftDiskOptions {
  readonly folder: LogFolder;
  /** Names of the log's files begin with this, a number follows. */
  readonly prefix: string;
  /** For tests. */
  readonly segmentBytes?: number;
}

/**
 * A replica's term, vote and log on disk. Every `write` is one record and one flush. The state that the log's entries make is
 * stored elsewhere, now and then, together with a checkpoint that says what of the log is still needed:
 *
 * 1. `write` after `write`. 2. When `wantsCheckpoint`: store `checkpoint()` and the state in one transaction, then call
 * `checkpointed`: files that are not needed any more are used again. 3. After a crash `open` with the last checkpoint: the log
 * brings back all that came after it.
 *
 * One call at a time. Errors: DER_NOSPACE (the call may be repeated), DER_IO.
 */
export class RaftDisk {
  /** In order; the last one is being written. */
  private segments: Segment[] = [];
  /** Files that hold nothing of the log, once the next checkpoint is stored. */
  private unused: string[] = [];
  /** Files that hold nothing of the log. */
  private spare: string | undefined;
  private hardState: RaftHardState;
  private base: RaftBase;
  private sequence: number;
  private lastIndex: number;
  /** What `open` found, until more is written. */
  private found: readonly RaftEntry[] | undefined = [];
  private isCheckpointWanted = false;

  /** The log of a new replica: nothing is on disk before the first `write`. */
  constructor(
    private readonly options: RaftDiskOptions,
    private readonly start: RaftCheckpoint,
  ) {
    this.hardState = { term: start.hardState.term, vote: start.hardState.vote };
    this.base = start.base;
    this.lastIndex = start.base.index;
    this.sequence = start.sequence;
  }

  /**
   * Reads the log. A record that a crash tore counts for nothing. DER_IO when something is missing or damaged that was on stable
   * storage, DER_DF_INCOMPT for a log of an unknown version; nothing is changed then.
   */
  static async open(options: RaftDiskOptions, start: RaftCheckpoint): Promise<RaftDisk> {
    const disk = new RaftDisk(options, start);
    const names = (await options.folder.list()).filter((name) => disk.numberOf(name) !== undefined);
    try {
      if (start.segment > 0) await disk.read(new Set(names));
    } catch (error) {
      await disk.close();
      throw error;
    }
    const live = new Set(disk.segments.map(({ number }) => disk.nameOf(number)));
    disk.spare = names.find((name) => name === disk.nameOf(SPARE));
    disk.unused = names.filter((name) => !live.has(name) && name !== disk.spare);
    return disk;
  }

  /** A log that begins with these entries, for a replica that kept them elsewhere; see `checkpointFirst`. */
  static async withLog(options: RaftDiskOptions, start: RaftCheckpoint, entries: readonly RaftEntry[]): Promise<RaftDisk> {
    const disk = new RaftDisk(options, start);
    if (entries.length > 0) await disk.extend(disk.hardState, entries);
    return disk;
  }

  /** A checkpoint should be stored now, before the last write is acknowledged. */
  get wantsCheckpoint(): boolean {
    return this.isCheckpointWanted || this.canRecycleSpare;
  }

  /** @param applied last entry that the stored state holds. Before the first `write`. */
  load(applied: number): RaftStored {
    assert(this.found, 'a log is loaded before it is written');
    if (applied > this.lastIndex)
      throw new DaosError('IO', `the log ends at entry ${this.lastIndex}, but entry ${applied} has been applied`);
    return { hardState: this.hardState, base: this.base, entries: this.found, applied };
  }

  /** Resolves when all of it is on stable storage. What is written again takes the place of what was there. */
  async write({ base, ...record }: RaftWrite): Promise<void> {
    const present = this.segments.at(-1);
    const segment = present && present.bytes < this.segmentBytes ? present : await this.beginOrStay(present);
    await segment.append(recordEncode(this.place, record));
    this.found = undefined;
    this.sequence++;
    this.hardState = record.hardState ?? this.hardState;
    if (record.truncateFrom !== undefined) this.lastIndex = Math.min(this.lastIndex, record.truncateFrom - 1);
    this.lastIndex = record.entries.at(-1)?.index ?? this.lastIndex;
    segment.lastIndex = this.lastIndex;
    this.base = base ?? this.base;
  }

  /** To be stored with a state that is not older than the base of the last `write`. */
  checkpoint(): RaftCheckpoint {
    const { base, hardState } = this;
    // What a file held when the next one began is not needed when the base is behind it.
    const first = this.segments.find((segment, i) => segment.lastIndex > base.index || i === this.segments.length - 1);
    return {
      hardState: { term: hardState.term, ...(hardState.vote === undefined ? {} : { vote: hardState.vote }) },
      base: { ...base, members: [...base.members] },
      segment: first?.number ?? 0,
      sequence: first?.sequence ?? this.sequence,
      last: this.sequence - 1,
      salt: this.start.salt,
    };
  }

  /** A checkpoint is on stable storage: what it does not need is given up, but one file, which saves making the next one. */
  async checkpointed({ segment }: RaftCheckpoint): Promise<void> {
    this.isCheckpointWanted = false;
    const needless = this.segments.filter(({ number }) => number < segment);
    this.segments = this.segments.filter(({ number }) => number >= segment);
    for (const old of needless) await old.close();
    for (const name of [...needless.map(({ number }) => this.nameOf(number)), ...this.unused.splice(0)]) {
      if (this.spare === undefined) await this.options.folder.rename(name, this.nameOf(SPARE));
      else await this.options.folder.remove(name);
      this.spare = this.nameOf(SPARE);
    }
    await this.prepareSpare();
  }

  /**
   * Begins an empty log behind a snapshot. It counts when the checkpoint that this resolves to is stored with the snapshot; then
   * call `checkpointed`.
   */
  async reset(base: RaftBase): Promise<RaftCheckpoint> {
    const segment = await this.begin();
    await segment.append(recordEncode(this.place, { hardState: this.hardState, truncateFrom: undefined, entries: [] }));
    this.sequence++;
    this.found = [];
    this.base = base;
    this.lastIndex = segment.lastIndex = base.index;
    return { ...this.checkpoint(), segment: segment.number, sequence: segment.sequence };
  }

  /**
   * Forced recovery of a minority: the group is this replica alone from a new last entry on. All that its log holds will be
   * committed, also what was not. Safe only when no other replica of the group ever runs again.
   */
  async dictate(self: RaftId): Promise<void> {
    const { hardState, base, entries } = this.load(0);
    const last = entries.at(-1) ?? base;
    const entry: RaftEntry = { index: last.index + 1, term: last.term, kind: 'members', data: membersEncode([self]) };
    await this.extend({ term: hardState.term + 1, vote: self }, [entry]);
  }

  async close(): Promise<void> {
    for (const segment of this.segments.splice(0)) await segment.close();
  }

  private async extend(hardState: RaftHardState, entries: readonly RaftEntry[]): Promise<void> {
    const before = this.found ?? [];
    await this.write({ hardState, truncateFrom: undefined, entries, base: undefined });
    this.found = [...before, ...entries];
  }

  private get segmentBytes(): number {
    return this.options.segmentBytes ?? SEGMENT_BYTES;
  }

  private get reserveBytes(): number {
    return Math.ceil(this.segmentBytes * RESERVE_FACTOR);
  }

  /** The next file will be needed soon, there is none, and a checkpoint would release one: so the log goes on while the disk is full. */
  private get canRecycleSpare(): boolean {
    const [oldest, present] = [this.segments[0], this.segments.at(-1)];
    if (this.spare !== undefined || !this.options.folder.makeSpare || !oldest || !present) return false;
    if (present.bytes < this.segmentBytes / 2) return false;
    return this.unused.length > 0 || (oldest !== present && oldest.lastIndex <= this.base.index);
  }

  private get place(): { readonly salt: number; readonly sequence: number } {
    return { salt: this.start.salt, sequence: this.sequence };
  }

  private nameOf(number: number): string {
    return `${this.options.prefix}${number}`;
  }

  private numberOf(name: string): number | undefined {
    const { prefix } = this.options;
    return name.startsWith(prefix) ? parseUnsigned(name.slice(prefix.length)) : undefined;
  }

  /** On a full disk the present file gets longer, as far as it has blocks. */
  private async beginOrStay(present: Segment | undefined): Promise<Segment> {
    // the checkpoint after this write releases a file that has blocks
    if (present && this.canRecycleSpare) return present;
    try {
      return await this.begin();
    } catch (error) {
      if (present && isDaosError(error, 'NOSPACE')) return present;
      throw error;
    }
  }

  /** The next file has its blocks before the disk may be full. */
  private async prepareSpare(): Promise<void> {
    const { folder } = this.options;
    if (this.spare !== undefined || !folder.makeSpare) return;
    try {
      await folder.makeSpare(this.nameOf(SPARE), this.reserveBytes);
      this.spare = this.nameOf(SPARE);
    } catch (error) {
      if (!isDaosError(error, 'NOSPACE')) throw error;
      // The next checkpoint tries again. After a restart, this file would pass for a spare with blocks.
      await folder.remove(this.nameOf(SPARE));
    }
  }

  /** The file that is being written gets all its blocks, too, unless the disk is full already. */
  private async reserve({ number }: Segment): Promise<void> {
    try {
      await this.options.folder.reserve?.(this.nameOf(number), this.reserveBytes);
    } catch (error) {
      if (!isDaosError(error, 'NOSPACE')) throw error;
    }
  }

  /** Goes on in another file. What is written there is acknowledged after a checkpoint only. */
  private async begin(): Promise<Segment> {
    const present = this.segments.at(-1);
    if (present?.bytes === 0) return present;
    const number = (present?.number ?? this.start.segment) + 1;
    const { spare } = this;
    this.spare = undefined;
    if (spare !== undefined) await this.options.folder.rename(spare, this.nameOf(number));
    this.unused = this.unused.filter((name) => name !== this.nameOf(number));
    const segment = await this.openSegment(number, spare === undefined);
    try {
      await this.reserve(segment);
      await this.options.folder.syncNames();
    } catch (error) {
      await segment.close();
      throw error;
    }
    this.segments.push(segment);
    this.isCheckpointWanted = true;
    return segment;
  }

  private async openSegment(number: number, isNew: boolean): Promise<Segment> {
    const file = await this.options.folder.open(this.nameOf(number), { isNew });
    return new Segment(number, this.sequence, file, await file.size(), this.segmentBytes);
  }

  private async read(names: ReadonlySet<string>): Promise<void> {
    const entries: RaftEntry[] = [];
    for (let number = this.start.segment; names.has(this.nameOf(number)); number++) {
      const segment = await this.openSegment(number, false);
      this.segments.push(segment);
      const content = await segment.read(this.start.salt);
      if (content.isDamaged) throw this.damaged(number, content.end);
      for (const record of content.records) {
        this.hardState = record.hardState ?? this.hardState;
        this.replay(record, entries);
      }
      this.sequence += content.records.length;
      segment.lastIndex = this.lastIndex;
      await segment.secure(content);
    }
    // One that a crash came upon when it was begun holds nothing.
    while (this.segments.at(-1)?.bytes === 0) await this.segments.pop()?.close();
    const last = this.segments.at(-1);
    if (!last || this.sequence <= this.start.last) throw this.damaged(last?.number ?? this.start.segment, last?.bytes ?? 0);
    await this.reserve(last);
    await this.options.folder.syncNames();
    this.found = entries;
  }

  private replay(record: RaftRecord, entries: RaftEntry[]): void {
    const { index } = this.base;
    const from = record.truncateFrom ?? record.entries[0]?.index;
    if (from !== undefined) entries.splice(Math.max(0, from - index - 1));
    for (const entry of record.entries) {
      if (entry.index <= index) continue;
      if (entry.index !== index + 1 + entries.length) throw new DaosError('IO', `entry ${entry.index} of the log follows a gap`);
      entries.push(entry);
    }
    this.lastIndex = index + entries.length;
  }

  private damaged(number: number, at: number): DaosError {
    return new DaosError('IO', `the log is corrupt: ${this.nameOf(number)} at byte ${at}. Remove this replica and add it again.`);
  }
}
