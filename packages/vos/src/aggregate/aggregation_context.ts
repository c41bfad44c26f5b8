import { DaosError, type Epoch, type EpochRange } from '@daos/common';

import type { Container } from '../container_state.js';
import type { DtxView } from '../dtx/view.js';
import type { AkeyHead, KeyPath } from '../layout/head.js';
import type { LogState } from '../ilog/log_state.js';
import type { MergeWindow } from '../contract/aggregate_options.js';
import type { ValueRecord } from '../value/value_record.js';
import type { Pacer } from './pacer.js';
import type { AggregateCounts } from './statistics.js';
import type { Path } from './path.js';

/** Flags of an aggregation. Bits as in DAOS. */
export const AggregateFlag = {
  /** Also looks at what an earlier aggregation is done with. */
  FORCE_SCAN: 1,
  /** Merges extents also where little is gained. */
  FORCE_MERGE: 2,
  /** Not in DAOS: the change log keeps the keys that this removes, because the range may be undone (`vosUndo`). */
  KEEP_CHANGES: 4,
} as const;

/** What all parts of one aggregation or discard share. */
export interface AggregationContext {
  readonly container: Container;
  readonly range: EpochRange;
  readonly view: DtxView;
  readonly pacer: Pacer;
  readonly flags: number;
  readonly window: MergeWindow;
  readonly outcome: Outcome;
  readonly counts: AggregateCounts;
  /** See `AggregateOptions`. */
  readonly defersRewrites?: boolean;
  /** Selects values that a discard leaves. */
  readonly spares?: ((keys: KeyPath, record: ValueRecord) => boolean) | undefined;
}

/** What an aggregation could not do. */
export interface Outcome {
  /** Something belongs to an open transaction, or changed all the time. */
  isBusy: boolean;
  /** Merged data found no space. */
  isOutOfSpace: boolean;
  /** Sources whose checksum does not match their data. */
  checksumErrors: number;
  /** Merges that were stopped, since readers see something else than was read. */
  readonly contradictions: string[];
}

/** An akey that is still there, and what is in force at the end of the range. */
export interface AkeyNow {
  readonly head: AkeyHead;
  readonly state: LogState;
}

/** Looks an akey up again after others had the thread. Undefined: it is gone. */
export function akeyNow({ range, view }: AggregationContext, path: Path): AkeyNow | undefined {
  const head = path.current();
  return head && { head: head as AkeyHead, state: path.stateAt(range.hi, view) };
}

/** The punch in force somewhere at the end of the range, as it was at one moment. */
export interface PunchStamp {
  readonly epoch: Epoch;
  readonly minor: number;
  /** An open transaction has a newer one: whether that counts is not known yet. */
  readonly isUndecided: boolean;
}

export function stampOf({ punch, hasUndecidedPunch }: LogState): PunchStamp {
  return { epoch: punch.epoch, minor: punch.minor, isUndecided: hasUndecidedPunch };
}

export function isSamePunch(a: PunchStamp, b: PunchStamp): boolean {
  return a.epoch === b.epoch && a.minor === b.minor && a.isUndecided === b.isUndecided;
}

/** DER_DATA_LOSS when what the path leads to was marked corrupt. */
export function checkNotCorruptAt(what: string, path: Path): void {
  if (path.current()?.log.isCorrupted) {
    throw new DaosError('DATA_LOSS', `${what} was marked as corrupt: discard or delete it`);
  }
}

export function isIn({ lo, hi }: EpochRange, epoch: Epoch): boolean {
  return epoch >= lo && epoch <= hi;
}
