import { EPOCH_MAX } from '@daos/common';
import type { Clock } from '@daos/gurt';

import { ROSTER_MARKS_MAX, type ObjRosterLeased } from '../../rpc.js';
import { Tenure, type Granted } from './tenure.js';

/** Most folders are full before their leases would have paid. */
export const MARKS_MIN = 16;

export type RosterAnswer = Pick<ObjRosterLeased, 'ms' | 'isShared'>;

/** Asks the target of the object for a lease, with the marks where it has to check them. Undefined: no answer that counts. */
export type AskForRoster = (marks: readonly number[] | undefined) => Promise<RosterAnswer | undefined>;

/** The marks of all dkeys that one client may have written to an object. While it is leased, the object has no others. */
export class Roster {
  /** It will not be leased any more. */
  isOver = false;
  private readonly marks = new Set<number>();
  private readonly tenure: Tenure;
  /** The target has checked it, and has seen each modification since. */
  private isWatched = false;

  constructor(
    clock: Pick<Clock, 'monotonicMs' | 'setTimer'>,
    private readonly askTarget: AskForRoster,
  ) {
    // its keeper never waits for it, so it is not given back
    this.tenure = new Tenure(clock, { newHolder: () => 0n, ask: () => this.ask(), giveBack: () => Promise.resolve() });
  }

  get size(): number {
    return this.marks.size;
  }

  /** Before a modification of the dkey is sent. It stays, whatever becomes of that. */
  add(mark: number): void {
    this.marks.add(mark);
  }

  /** True when the object has no dkey with this mark now; false: ask. */
  lacks(mark: number): boolean {
    return this.marks.size >= MARKS_MIN && !this.marks.has(mark) && this.tenure.covers(0n);
  }

  /** Another target may hold the object by now. */
  forgetLease(): void {
    this.isWatched = false;
    this.tenure.forget();
  }

  private async ask(): Promise<Granted | undefined> {
    this.isOver ||= !this.isWatched && this.marks.size > ROSTER_MARKS_MAX;
    if (this.isOver) return undefined;
    const answer = await this.askTarget(this.isWatched ? undefined : [...this.marks]);
    if (!answer) return undefined;
    this.isOver = answer.isShared;
    this.isWatched = answer.ms > 0;
    return this.isWatched ? { from: 0n, until: EPOCH_MAX, ms: answer.ms } : undefined;
  }
}
