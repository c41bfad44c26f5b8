import type { DaosError } from '@daos/common';
import { assert } from '@daos/gurt';

import type { IndexFailure } from '../failure.js';
import type { Batch } from '../log/batch.js';

/** The state of a `CommitPipeline`. `batch` has the modifications that are not submitted yet; `error` is why new ones are rejected. */
export type CommitState =
  /** All modifications are submitted. Their records may be in flight. */
  | { readonly phase: 'idle'; readonly batch?: undefined; readonly error?: undefined }
  | { readonly phase: 'collecting'; readonly batch: Batch; readonly error?: undefined }
  /** The batch's end callbacks run. This lasts for one synchronous call. With an error, the batch is about to be rejected. */
  | { readonly phase: 'closing'; readonly batch: Batch; readonly error: DaosError | undefined }
  /** The disk is full. What was modified stays, and is submitted when there is free space. */
  | { readonly phase: 'stalled'; readonly batch: Batch | undefined; readonly error: DaosError }
  /** A read has found a corrupt row. The pipeline fails when the modification that may be running has returned. */
  | { readonly phase: 'corrupt'; readonly batch: Batch | undefined; readonly error: DaosError }
  /** Failed, or shut down. Reads go on, and see all that was modified. */
  | { readonly phase: 'stopped'; readonly batch?: undefined; readonly error: IndexFailure };

type Phase = CommitState['phase'];

const NEXT_PHASES: Readonly<Record<Phase, readonly Phase[]>> = {
  idle: ['collecting', 'stalled', 'corrupt', 'stopped'],
  collecting: ['closing', 'stalled', 'corrupt'],
  closing: ['idle', 'collecting', 'closing', 'stopped'],
  stalled: ['idle', 'collecting', 'closing', 'stalled', 'corrupt', 'stopped'],
  corrupt: ['closing', 'stopped'],
  stopped: [],
};

export function assertTransition(from: CommitState, to: CommitState): void {
  assert(NEXT_PHASES[from.phase].includes(to.phase), `a commit pipeline does not go from ${from.phase} to ${to.phase}`);
  assert(!from.batch || to.batch === from.batch || (from.phase === 'closing' && !to.batch), 'a batch leaves only after it was closed');
  assert(!from.error || to.error || from.phase === 'stalled', 'only a full disk is a reason for rejection that passes');
}
