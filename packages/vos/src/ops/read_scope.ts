import { DaosError, isDaosError, type Epoch, type UnitOid } from '@daos/common';

import type { Container } from '../container_state.js';
import type { DtxHandle } from '../dtx/handle.js';
import { Intent, type DtxView } from '../dtx/view.js';
import type { LogState } from '../ilog/log_state.js';
import type { Head, ObjectHead } from '../layout/head.js';
import type { TimestampSet } from '../ts/timestamp_set.js';
import { TsLevel, tsKeyHash } from '../ts/ts_level.js';
import { checkNotCorrupt } from './check_corrupt.js';

/** How one read stands to transactions: what it sees, and what it leaves for writers to find out. */
export class ReadScope {
  view: DtxView;
  epoch: Epoch = 0n;
  bound: Epoch = 0n;
  private set: TimestampSet | undefined;

  constructor(private readonly container: Container) {
    this.view = container.dtx.view(Intent.READ);
  }

  get isTracked(): boolean {
    return this.set !== undefined;
  }

  begin(epoch: Epoch, handle: DtxHandle | undefined): void {
    const { dtx, no } = this.container;
    this.epoch = epoch;
    this.bound = epoch;
    this.view = dtx.view(handle?.isMigration ? Intent.MIGRATION : Intent.READ, handle);
    this.set = undefined;
    if (!handle) return;
    if (epoch !== handle.epoch) throw new DaosError('INVAL', `epoch ${epoch} does not match the transaction's epoch ${handle.epoch}`);
    this.bound = handle.bound;
    if (!handle.id) return;
    if (epoch < this.container.unchangedFrom) {
      throw new DaosError(handle.isOfPast ? 'EP_OLD' : 'TX_RESTART', `the data at epoch ${epoch} may have been aggregated`);
    }
    this.set = this.container.timestampSet(handle.id);
    this.set.add(TsLevel.CONTAINER, no, no);
  }

  /** The object on the path; without `head` it does not exist. */
  touchObject(head: ObjectHead | undefined, oid: UnitOid): void {
    this.set?.add(TsLevel.OBJECT, head?.no, head?.hash ?? this.container.heads.objectHash(this.container.no, oid));
  }

  /** A key below what was touched last on the level above. */
  touchKey(level: TsLevel, head: Head | undefined, key: Uint8Array): void {
    this.set?.add(level, head?.no, tsKeyHash(key));
  }

  /** Entities of this level are read as a whole. */
  reads(level: TsLevel): void {
    this.set?.markRead(level);
  }

  /** DER_TX_RESTART when a write that may be older than the read is not seen by it. */
  checkCertain(): void {
    if (this.set?.checkUncertainty(this.epoch, this.bound)) throw this.uncertain();
  }

  /** Reads a level's log into `state`, which was reset to its parent. True when it exists. DER_DATA_LOSS. */
  sees(head: Head | undefined, state: LogState): boolean {
    if (!head) return false;
    checkNotCorrupt(head);
    head.log.parse(this.epoch, this.bound, this.view, state);
    if (state.create !== 0n) return true;
    if (state.uncertainCreate !== 0n) throw this.uncertain();
    return false;
  }

  succeed(): void {
    const { set } = this;
    if (!set) return;
    set.updateReads(this.epoch);
    set.end();
    this.set = undefined;
  }

  /** What the caller has to be told. */
  fail(error: unknown): unknown {
    const { set } = this;
    if (!set) return error;
    let answer = error;
    if (isDaosError(error, 'NONEXIST', 'INPROGRESS') && set.checkUncertainty(this.epoch, this.bound)) answer = this.uncertain();
    else if (isDaosError(error, 'NONEXIST')) set.updateReads(this.epoch);
    set.end();
    this.set = undefined;
    return answer;
  }

  private uncertain(): DaosError {
    return new DaosError('TX_RESTART', `epoch uncertainty: a write up to epoch ${this.bound} may be older than ${this.epoch}`);
  }
}
