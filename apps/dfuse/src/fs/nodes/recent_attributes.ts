import type { DfsStat } from '@daos/dfs';

import type { Node } from './node_table.js';

/** So many reads after a write may each cost a request. Together they take a little less than a look and a new read, which end the requests. */
export const READS_AFTER_WRITE_MAX = 64;
const SET_ID_BITS = 0o6000;

/** What `RecentAttributes` keeps of a node. */
type Watched = Pick<Node, 'recent' | 'recentAt' | 'beforeWrites' | 'folder'>;

/** A look at attributes, from when it begins. */
export interface Look {
  readonly moment: number;
  /** So long the kernel may rely on what it finds, as `performance.now()` tells the time. */
  readonly untilMs: number;
}

export interface RecentStat {
  readonly stat: DfsStat;
  readonly untilMs: number;
}

/** The attributes that the kernel was last told, with the size that writes through its cache have given the file since. */
export interface StatBeforeWrites extends RecentStat {
  readsLeft: number;
}

/**
 * The kernel wants all attributes again after each change of a mode or an owner, and those of a folder after each name that it has made or removed
 * there. The change itself says what is new. The rest may be as the kernel was last told, for as long as it would have relied on that: what other
 * mounts do is seen no later than otherwise. Whoever changes a node in another way, or has the kernel forget it, calls `outdate` afterwards.
 */
export class RecentAttributes {
  /** Counts what has happened to the attributes of any node. */
  private clock = 0;

  constructor(
    private readonly validMs: number,
    private readonly nowMs = (): number => performance.now(),
  ) {}

  /** Before the store is asked, or before a change whose result is made of `known`. */
  begin(known?: RecentStat): Look {
    return { moment: this.clock, untilMs: known?.untilMs ?? this.nowMs() + this.validMs };
  }

  /** Undefined: the store has to be asked. */
  of({ recent, folder }: Watched): RecentStat | undefined {
    if (!recent || recent.untilMs <= this.nowMs()) return undefined;
    const stat = recent.stat.afterChange(folder?.lastOwnChange ?? 0n);
    return stat === recent.stat ? recent : { stat, untilMs: recent.untilMs };
  }

  /**
   * What the kernel may be told when it only asks whether its cache of a file still holds: at a new time of modification it would drop all of that,
   * though it has put the writes there itself. No program may see these times. Undefined: the store has to be asked.
   */
  forRead({ beforeWrites }: Watched): DfsStat | undefined {
    return beforeWrites && beforeWrites.untilMs > this.nowMs() && beforeWrites.readsLeft-- > 0 ? beforeWrites.stat : undefined;
  }

  /** As `outdate`, after a write up to `end` whose bytes the kernel has in its cache. */
  writtenThroughCache(node: Watched, end: bigint): void {
    const known = node.recent ?? node.beforeWrites;
    this.outdate(node);
    // the kernel takes set-id bits away by the mode that it is told
    if (!known || (known.stat.mode & SET_ID_BITS) !== 0) return;
    const stat = end > known.stat.size ? known.stat.withSize(end) : known.stat;
    node.beforeWrites = { stat, untilMs: known.untilMs, readsLeft: READS_AFTER_WRITE_MAX };
  }

  /** Keeps what a look has found, unless something else has come between: the kernel passes such an answer over, too. */
  found(node: Watched, stat: DfsStat, { moment, untilMs }: Look): void {
    node.beforeWrites = undefined;
    if (node.recentAt > moment) return;
    // the kernel counts names itself, also those that the mount does not know as the file's
    node.recent = stat.nlink === 1 ? { stat, untilMs } : undefined;
    node.recentAt = ++this.clock;
  }

  /** As `found`, of the result of a change: nothing older stays. */
  changed(node: Watched, stat: DfsStat, look: Look): void {
    if (node.recentAt > look.moment) this.outdate(node);
    else this.found(node, stat, look);
  }

  outdate(node: Watched): void {
    node.recent = undefined;
    node.beforeWrites = undefined;
    node.recentAt = ++this.clock;
  }

  /** Runs a change whose result is not known; one that fails may have been made all the same. */
  async outdatedBy<T>(node: Watched, change: Promise<T>): Promise<T> {
    try {
      return await change;
    } finally {
      this.outdate(node);
    }
  }

  /** For how long the kernel may rely on what a look has found. */
  leftMs({ untilMs }: Look | RecentStat): number {
    return Math.max(0, Math.floor(untilMs - this.nowMs()));
  }
}
