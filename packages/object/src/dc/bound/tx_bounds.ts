import { Retry, isDaosError, objectIdToKey } from '@daos/common';
import { assert } from '@daos/gurt';

import { BOUND_DKEY, FIRST_BOUND, NO_BOUND, boundFor } from '../../bound.js';
import { TxOpKind } from '../../rpc.js';
import { forEachBounded } from '../bounded.js';
import type { DcObject } from '../object.js';
import type { ObjOptions } from '../retry.js';
import { likelySmall } from '../small/epochs.js';
import type { TxOperation } from '../tx/operation.js';
import type { TxRecord } from '../tx/record.js';
import { boundUpdate, fetchBound, firstBoundExpectation, modifiedChunk } from './record.js';

/** What a transaction does to one bounded array. */
interface Use {
  readonly obj: DcObject;
  /** The highest chunk that it modifies, after its last punch of the object. */
  chunk: bigint;
  /** The highest chunk that it modifies before that punch. */
  punchedChunk: bigint;
  punch: TxOperation | undefined;
}

/** Completes a transaction for its commit: punches reach the groups within the bounds, and bounds cover what is modified. */
export class TxBounds {
  private readonly uses = new Map<bigint, Use>();

  constructor(
    private readonly record: TxRecord,
    /** The stored bounds are known to cover all writes. */
    private readonly isWithinBounds = false,
  ) {}

  /** Records a modification of a bounded array. */
  add(operation: TxOperation): void {
    const { obj, dkey, kind } = operation;
    assert(obj.isBounded, 'only a bounded array gets a bound');
    const isPunch = kind === TxOpKind.PUNCH_OBJECT;
    const chunk = dkey && dkey !== BOUND_DKEY ? modifiedChunk(obj, dkey) : FIRST_BOUND;
    this.record.add(operation);
    if (chunk === FIRST_BOUND && !isPunch) return;
    const key = objectIdToKey(obj.oid);
    const use = this.uses.get(key) ?? { obj, chunk, punchedChunk: FIRST_BOUND, punch: undefined };
    this.uses.set(key, use);
    if (isPunch) [use.punch, use.punchedChunk, use.chunk] = [operation, higher(use.punchedChunk, use.chunk), FIRST_BOUND];
    else use.chunk = higher(use.chunk, chunk);
  }

  get isEmpty(): boolean {
    return this.uses.size === 0;
  }

  /** `options` has the transaction. `mayGuess`: the commit verifies that an array is small where that is likely, which saves a read. */
  async settle(options: ObjOptions, mayGuess: boolean): Promise<void> {
    const { record } = this;
    const uses = [...this.uses.values()];
    this.uses.clear();
    const isAssumed = (punch: TxOperation): boolean => mayGuess && punch.isLikelySmall === true;
    const unknown = uses.flatMap(({ obj, punch }) => (punch && punch.groups.length < obj.groupCount && !isAssumed(punch) ? [obj] : []));
    // Outside the transaction, many arrays share a request.
    const small = unknown.length > 1 && options.tx ? await likelySmall(unknown, options.tx.limited(options)) : undefined;
    const widened = new Map<TxOperation, readonly number[]>();
    await forEachBounded(uses.length, async (i) => {
      const { obj, chunk, punchedChunk, punch } = uses[i] as Use;
      assert(punch !== undefined || chunk > FIRST_BOUND, 'a write to the first chunk reads no bound');
      if (punch && punch.groups.length < obj.groupCount) {
        const isGuessed = isAssumed(punch) || small?.has(obj) === true;
        if (isGuessed) record.add(firstBoundExpectation(obj));
        widened.set(punch, obj.groupsWithin(higher(punchedChunk, isGuessed ? FIRST_BOUND : await boundToPunch(obj, options))));
      }
      if (!punch && this.isWithinBounds) return;
      const bound = punch ? FIRST_BOUND : await fetchBound(obj.reopened(), options);
      if (chunk > bound) record.add(boundUpdate(obj, boundFor(chunk, obj.objectClass.groupCount)));
    });
    record.regroup(widened);
  }
}

/** What cannot be read any more can still be removed. */
async function boundToPunch(obj: DcObject, options: ObjOptions): Promise<bigint> {
  try {
    return await fetchBound(obj.reopened(), options);
  } catch (error) {
    if (Retry.isDamaged(error) || isDaosError(error, 'RF', 'NO_PERM')) return NO_BOUND;
    throw error;
  }
}

function higher(a: bigint, b: bigint): bigint {
  return a > b ? a : b;
}
