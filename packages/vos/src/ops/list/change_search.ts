import { IodType, type Epoch } from '@daos/common';

import type { IncarnationLog } from '../../ilog/incarnation_log.js';
import { LogState } from '../../ilog/log_state.js';
import { EMPTY, compareBytes, viewOf } from '../../layout/bytes.js';
import { AkeyHead, DkeyHead, KeyRecord, ObjectHead } from '../../layout/head.js';
import { IndexKey } from '../../layout/index_key.js';
import { Space } from '../../layout/spaces.js';
import type { Umem, UmemEntry } from '../../umem/umem.js';

/** Rows that are read in one go, of keys or of an array's extents. */
const PAGE_ROWS = 64;

/** Listings of one container that may stand within an entry. */
const PAUSED_MAX = 256;

/** How a reader looks at what a search meets. `P`: a place among the extents of an array. */
export interface ChangeReader<P> {
  /** First epoch of the range. */
  readonly lo: Epoch;
  /** Reads a log into `state`, which was reset to what lies above. True when what it belongs to counts. */
  enters(log: IncarnationLog, state: LogState): boolean;
  /** Whether a version of the range counts. */
  hasSingle(head: AkeyHead, state: LogState): boolean;
  /** Whether one of about so many extents of the range counts, and where the next ones are. */
  lookAtExtents(
    head: AkeyHead,
    state: LogState,
    from: P | undefined,
    rows: number,
  ): { readonly isFound: boolean; readonly next: P | undefined };
}

/** How much more may be looked at in one go, in rows of the index. */
export interface RowBudget {
  rows: number;
}

/** Rows of one level that are still to be looked at. */
interface Level<P> {
  readonly to: Uint8Array;
  readonly above: LogState | undefined;
  /** First key that was not looked at, as of the last read. */
  from: Uint8Array;
  page: readonly UmemEntry[];
  at: number;
  /** Place among the extents of the akey at this key. */
  within: { readonly key: Uint8Array; readonly place: P } | undefined;
}

/**
 * Looks for something that was written in a range of epochs, in an object, dkey or akey or below it; the first thing
 * found ends the search. It can be stopped after any number of rows and go on later, whatever has changed meanwhile:
 * between two runs it knows only keys.
 */
export class ChangeSearch<P> {
  private readonly levels: Level<P>[] = [];
  private readonly from = new IndexKey();
  private readonly to = new IndexKey();

  /** Searches what is filed under a key of the index. `above`: what is in force at its parent. */
  constructor(
    private readonly umem: Umem,
    key: Uint8Array,
    above: LogState | undefined,
  ) {
    this.push(this.from.assign(key).copy(), behind(this.to, key), above && new LogState().assign(above));
  }

  /** Goes on until the answer is known, or the budget is used up: undefined. What changed must be in the index. */
  run(reader: ChangeReader<P>, budget: RowBudget): boolean | undefined {
    try {
      for (let level = this.levels.at(-1); level; level = this.levels.at(-1)) {
        if (budget.rows <= 0) return undefined;
        const row = this.rowOf(level);
        if (!row) this.levels.pop();
        else if (this.visit(level, row, reader, budget)) return true;
      }
      return false;
    } finally {
      for (const level of this.levels) this.letGo(level);
    }
  }

  /** True when something was found. */
  private visit(level: Level<P>, { key, value }: UmemEntry, reader: ChangeReader<P>, budget: RowBudget): boolean {
    budget.rows--;
    const state = new LogState().reset(level.above);
    switch (key[0]) {
      case Space.OBJECT: {
        level.at++;
        const object = ObjectHead.decode(0, EMPTY, 0, EMPTY, value, this.umem);
        if (object.maxWrite >= reader.lo && reader.enters(object.log, state)) this.descend(Space.DKEY, object.no, state);
        return false;
      }
      case Space.DKEY: {
        level.at++;
        const no = KeyRecord.no(viewOf(value));
        if (no !== 0 && reader.enters(DkeyHead.logOf(value, this.umem), state)) this.descend(Space.AKEY, no, state);
        return false;
      }
      default:
        return this.visitAkey(level, { key, value }, state, reader, budget);
    }
  }

  private visitAkey(level: Level<P>, { key, value }: UmemEntry, state: LogState, reader: ChangeReader<P>, budget: RowBudget): boolean {
    const head = AkeyHead.decode(0, EMPTY, 0, EMPTY, value, this.umem);
    const { within } = level;
    level.within = undefined;
    level.at++;
    if (head.no === 0 || head.maxEpoch < reader.lo || !reader.enters(head.log, state)) return false;
    if (head.kind === IodType.SINGLE) return reader.hasSingle(head, state);
    if (head.kind !== IodType.ARRAY) return false;
    const from = within && compareBytes(within.key, key) === 0 ? within.place : undefined;
    const { isFound, next } = reader.lookAtExtents(head, state, from, PAGE_ROWS);
    if (isFound || next === undefined) return isFound;
    budget.rows -= PAGE_ROWS;
    level.within = { key, place: next };
    level.at--;
    return false;
  }

  private descend(space: number, parentNo: number, above: LogState): void {
    const from = this.from.space(space).u48(parentNo).copy();
    this.push(from, this.to.assign(from).toPrefixEnd().copy(), above);
  }

  private push(from: Uint8Array, to: Uint8Array, above: LogState | undefined): void {
    this.levels.push({ from, to, above, page: [], at: 0, within: undefined });
  }

  private rowOf(level: Level<P>): UmemEntry | undefined {
    if (level.at === level.page.length) {
      this.letGo(level);
      const range = { from: this.from.assign(level.from), to: this.to.assign(level.to), limit: PAGE_ROWS };
      level.page = [...this.umem.range(range)];
    }
    return level.page[level.at];
  }

  /** What was read ahead counts only until others have their turn. */
  private letGo(level: Level<P>): void {
    const next = level.page[level.at];
    const last = level.page.at(-1);
    if (next) level.from = next.key;
    else if (last) level.from = behind(this.from, last.key);
    level.page = [];
    level.at = 0;
  }
}

/**
 * Searches that go on with the next page of their listing, by the number in its anchor. The oldest is given up when there
 * are too many: its listing searches below that entry anew.
 */
export class PausedSearches {
  private readonly searches = new Map<number, { readonly name: string; readonly search: ChangeSearch<bigint> }>();
  private next = 0;

  /** The number to `take` the search by. `name`: what it searches, and in which range. */
  put(name: string, search: ChangeSearch<bigint>): number {
    this.next = (this.next + 1) >>> 0;
    this.searches.set(this.next, { name, search });
    const [oldest] = this.searches.keys();
    if (oldest !== undefined && this.searches.size > PAUSED_MAX) this.searches.delete(oldest);
    return this.next;
  }

  take(number: number | undefined, name: string): ChangeSearch<bigint> | undefined {
    const found = number === undefined ? undefined : this.searches.get(number);
    if (number === undefined || found?.name !== name) return undefined;
    this.searches.delete(number);
    return found.search;
  }
}

/** The next key that there can be. */
function behind(key: IndexKey, bytes: Uint8Array): Uint8Array {
  return key.assign(bytes).u8(0).copy();
}
