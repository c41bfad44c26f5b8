import type { Leader } from './leader.js';
import type { RaftLog } from './log.js';
import { LAG_BYTES_MAX, LAG_FACTOR, type RaftParams } from './params.js';
import type { RaftBase, RaftEntry, RaftHardState, RaftWrite } from './types.js';

/** The next write of a replica: what has changed since the last one. Entries are appended and truncated through here. */
export class PendingWrite {
  private hardChanged = false;
  private truncatedFrom: number | undefined;
  private unwrittenFrom: number | undefined;

  constructor(
    private readonly log: RaftLog,
    private readonly params: RaftParams,
  ) {}

  /** Term or vote has changed. */
  noteHardState(): void {
    this.hardChanged = true;
  }

  append(entry: RaftEntry): void {
    this.log.append(entry);
    this.unwrittenFrom = Math.min(this.unwrittenFrom ?? Infinity, entry.index);
  }

  truncateFrom(index: number): void {
    this.log.truncateFrom(index);
    this.truncatedFrom = Math.min(this.truncatedFrom ?? Infinity, index);
    if (this.unwrittenFrom !== undefined && this.unwrittenFrom >= index) this.unwrittenFrom = undefined;
  }

  /** Undefined when nothing has changed. `leadership`: of this replica, if it leads. */
  take(hard: RaftHardState, leadership: Leader | undefined, nowMs: number): RaftWrite | undefined {
    const hardState = this.hardChanged ? hard : undefined;
    const entries = this.unwrittenFrom === undefined ? [] : this.log.slice(this.unwrittenFrom, Infinity, Infinity);
    const truncateFrom = this.truncatedFrom;
    if (!hardState && entries.length === 0 && truncateFrom === undefined) return undefined;
    this.hardChanged = false;
    this.unwrittenFrom = this.truncatedFrom = undefined;
    return { hardState, truncateFrom, entries, base: this.compact(leadership, nowMs) };
  }

  /** Cuts the older half of what is applied, but leaves a follower that lags what it needs, within limits. */
  private compact(leadership: Leader | undefined, nowMs: number): RaftBase | undefined {
    const { log, params } = this;
    const kept = log.applied - log.base.index;
    if (kept < params.compactThreshold) return undefined;
    let index = log.base.index + Math.floor(kept / 2);
    const isLong = kept >= params.compactThreshold * LAG_FACTOR || log.bytes >= LAG_BYTES_MAX;
    if (leadership && !isLong) index = Math.min(index, leadership.neededFrom(nowMs));
    if (index - log.base.index < params.compactThreshold / 4) return undefined;
    log.cutTo(index);
    return log.base;
  }
}
