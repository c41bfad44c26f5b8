import type { Epoch, ObjectId } from '@daos/common';

import type { SliceOptions } from '../aggregate/pacer.js';
import type { EcStripe } from './values.js';

/** How much of an array is looked at together. */
export interface MergeWindow {
  /** Merged extents are at most this large. */
  readonly bytes: number;
  /** As many records at most become one. */
  readonly pieces: number;
}

export interface AggregateOptions extends SliceOptions {
  /** How the arrays of an object with erasure code are cut: others need some of their past. */
  readonly stripeOf?: (oid: ObjectId) => EcStripe | undefined;
  /** `AggregateFlag` bits. */
  readonly flags?: number;
  /** How much of an array is merged together. */
  readonly window?: MergeWindow;
  /** Leaves large extents in place while little of them is covered, and records their keys for `compacts`. */
  readonly defersRewrites?: boolean;
  /**
   * With `valuesOnly`: visits the keys with deferred rewrites instead of the changed ones. Call it for each interval between snapshots. The
   * call with `isLast` forgets the keys.
   */
  readonly compacts?: { readonly isLast: boolean };
  /**
   * Values alone go, or are merged: keys and punches stay, since they are being compared with those of another replica. The highest aggregated
   * epoch stays where it is. What was not modified after `since` needs no work.
   */
  readonly valuesOnly?: { readonly since: Epoch };
}
