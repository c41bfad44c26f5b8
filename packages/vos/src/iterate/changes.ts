import type { Epoch } from '@daos/common';

import type { IncarnationLog } from '../ilog/incarnation_log.js';
import type { LogState } from '../ilog/log_state.js';
import type { AkeyHead } from '../layout/head.js';
import type { ChangeReader } from '../ops/list/change_search.js';
import type { ExtentRef } from '../value/extent/extent_ref.js';
import type { IterContext } from './context.js';

interface Version {
  readonly epoch: Epoch;
  readonly minor: number;
  readonly owner: number;
}

/** Which objects and keys something was written below in the range of an iteration, as that shows it. */
export class IterChanges implements ChangeReader<ExtentRef> {
  constructor(private readonly context: IterContext) {}

  get lo(): Epoch {
    return this.context.range.lo;
  }

  enters(log: IncarnationLog, state: LogState): boolean {
    const { range, bound, view, showsPunched, showsUncommitted } = this.context;
    log.parse(range.hi, bound, view, state);
    return state.create !== 0n || showsPunched || (showsUncommitted && state.uncommitted !== 0n);
  }

  hasSingle(head: AkeyHead, state: LogState): boolean {
    const { range, store } = this.context;
    for (const record of store.singles.versions(head, range.lo, range.hi)) {
      if (this.counts(record, state)) return true;
      // what is older is hidden, too
      if (this.isHidden(record, state)) return false;
    }
    return false;
  }

  lookAtExtents(
    head: AkeyHead,
    state: LogState,
    from: ExtentRef | undefined,
    rows: number,
  ): { isFound: boolean; next: ExtentRef | undefined } {
    const { range: epr, store } = this.context;
    const { entries, next } = store.extents.records(head, { epr, from, limit: rows, examinedMax: rows, isResumable: true });
    return { isFound: entries.some(({ record }) => this.counts(record, state)), next };
  }

  private counts(record: Version, state: LogState): boolean {
    return this.context.see(record) && !this.isHidden(record, state);
  }

  private isHidden({ epoch, minor }: Version, { punch }: LogState): boolean {
    return !this.context.showsPunched && punch.hides(epoch, minor);
  }
}
