import type { DaosError } from '@daos/common';

/** What happens to an index in the background. Times in milliseconds. */
export type UmemEvent =
  | {
      readonly type: 'replayed';
      /** Log records that were brought into LMDB, and their bytes in the log files. */
      readonly records: number;
      readonly logBytes: number;
      /** Modifications in the records. */
      readonly entries: number;
      /** True when the replay ended before the log did, at a record whose data never arrived. */
      readonly isCut: boolean;
      readonly ms: number;
    }
  | { readonly type: 'logSwitched'; readonly generation: number; readonly bytesBefore: number }
  | { readonly type: 'checkpointBegun'; readonly entries: number; readonly bytes: number }
  | { readonly type: 'checkpointDone'; readonly entries: number; readonly bytes: number; readonly ms: number }
  /** The disk is full: the index takes no updates until there is room. */
  | { readonly type: 'full'; readonly error: DaosError }
  /** A record of the index is corrupt. Reported once, after `failed`. */
  | { readonly type: 'corrupt'; readonly error: DaosError }
  /** The index takes no more modifications. */
  | { readonly type: 'failed'; readonly error: DaosError };

export type UmemListener = (event: UmemEvent) => void;

/** A record of the log that is written: durable, unless the index is opened without that. */
export interface LogWrite {
  readonly bytes: number;
  readonly ms: number;
  /** Records that were on their way with it when it set out, itself among them. */
  readonly queued: number;
  /** Callers that waited for it. */
  readonly waiters: number;
}

export type LogWriteListener = (write: LogWrite) => void;
