import type { Container } from '@daos/client';
import { abortRewrite, beginRewrite, checkChangeLog, endRewrite, listChanges } from '@daos/client/internal';
import { isDaosError, type Epoch, type ObjectId } from '@daos/common';
import { ContextError, describeError, rootCause } from '@daos/control';
import { checkSnapshots } from '@daos/dfs/internal';

import { exportChanges } from '../export/export_changes.js';
import { FailureScope } from '../failure_scope.js';
import { superblockOf, type ObjectRecord, type Progress } from '../records.js';
import { explain, refusal } from '../refusal.js';
import { ObjectWriter } from './object_writer.js';
import { undoName } from './snapshot_names.js';

export interface RollbackOptions {
  /** Goes ahead beside other handles that may write. Otherwise they fail it with DER_BUSY. */
  readonly force: boolean;
  readonly signal: AbortSignal;
  readonly notice: (text: string) => void;
  readonly progress: Progress;
}

/**
 * Gives all objects the state of a snapshot, atomically. Returns a snapshot of the state before. With the snapshot of an interrupted
 * rollback or restore, it undoes that, needs no space, and returns the same snapshot.
 */
export async function rollbackContainer(container: Container, snapshot: Epoch, options: RollbackOptions): Promise<Epoch> {
  const undone = await abortRewrite(container, snapshot, options).catch(explain);
  if (undone !== undefined) return undone;
  const rewrite = await Rewrite.begin(container, 'rollback', options.force ? 'evict' : 'refuse');
  try {
    await rewrite.revert(snapshot, options.signal, options.progress);
  } catch (error) {
    await rewrite.abort(options.notice);
    throw withSpaceAdvice(error, 'the data of the snapshot');
  }
  await rewrite.commit();
  return rewrite.stable;
}

/** Adds to a lack of space why a rewrite needs so much. Other errors are returned as they are. */
export function withSpaceAdvice(error: unknown, data: string): unknown {
  const cause = rootCause(error);
  if (!isDaosError(cause, 'NOSPACE', 'QUOTA_LIMIT')) return error;
  const subject = `${data} does not fit (what it replaces is kept until the end, in a snapshot)`;
  if (cause.der === 'QUOTA_LIMIT') return refusal(cause.der, `${subject}; with the part that was written, ${cause.detail}`);
  return refusal(cause.der, `${subject}, so the pool or its disks need more free space: ${cause.detail}`);
}

/** Modifications of a container that other clients see all at once or never. Until then they read the snapshot `stable`. */
export class Rewrite {
  private constructor(
    readonly container: Container,
    readonly superblock: ObjectId | undefined,
    readonly stable: Epoch,
    /** An interrupted rewrite has left its modifications. */
    readonly isResumed: boolean,
  ) {}

  static async begin(container: Container, operation: 'rollback' | 'restore', otherWriters: 'refuse' | 'evict' | 'keep'): Promise<Rewrite> {
    const props = await container.getProps(['layout_type', 'root_oids']);
    const superblock = superblockOf(Object.fromEntries(props.map(({ name, value }) => [name, value])));
    // Without a change log on every target, nothing could be undone.
    await checkChangeLog(container);
    const { stable, isResumed } = await beginRewrite(container, undoName(operation), otherWriters).catch(async (error: unknown) => {
      // It may have stopped the other writers already. If this fails too, closing the handle or health's advice ends that.
      await abortRewrite(container, 0n).catch(() => undefined);
      return explain(error);
    });
    return new Rewrite(container, superblock, stable, isResumed);
  }

  /** Idempotent: whatever an earlier attempt has written is among the changes since the snapshot. */
  async revert(to: Epoch, parent: AbortSignal, totals: Progress = { objects: 0, bytes: 0 }): Promise<void> {
    const { container, superblock } = this;
    const scope = new FailureScope(parent);
    const { signal } = scope;
    const writer = new ObjectWriter(container, scope, { progress: totals, isOwnData: true });
    const work = async (): Promise<void> => {
      const changed = await listChanges(container, to, undefined, signal);
      await exportChanges(container, (record) => writer.add(record as ObjectRecord), {
        changed,
        from: undefined,
        to,
        superblock,
        signal,
        totals,
      });
      await writer.finish(superblock);
      await checkSnapshots(container, [to], signal).catch(explain);
    };
    await scope.run(work).finally(() => writer.settled());
  }

  /** With a name, it also takes a snapshot of the result. After a failure it aborts, unless the commit has taken effect. */
  async commit(name?: string): Promise<void> {
    const { container, stable } = this;
    try {
      await endRewrite(container, name);
    } catch (error) {
      const undone = await abortRewrite(container, stable).catch(() => undefined);
      if (undone === undefined) throw new ContextError('the last step has failed, or its reply was lost; repeat the command', error);
      await dropSnapshot(container, stable, () => undefined);
      explain(error);
    }
  }

  /** Undoes the modifications, and reports if it cannot. The caller has no request in flight. */
  async abort(notice: (text: string) => void): Promise<void> {
    const { container, stable } = this;
    try {
      await abortRewrite(container, stable).catch(explain);
    } catch (error) {
      // The servers or another command may end this rewrite. A rollback to `stable` would then remove newer data.
      const remedy = 'this shows whether it is, and the command that ends that: daos health check';
      return notice(`the undo was not confirmed (${describeError(error)}), so the container may still be read-only; ${remedy}`);
    }
    await dropSnapshot(container, stable, notice);
  }
}

/** Destroys a snapshot that is no longer needed. A failure only costs space. */
export function dropSnapshot(container: Container, epoch: Epoch, notice: (text: string) => void): Promise<void> {
  return container.destroySnapshot(epoch).catch((error: unknown) => {
    notice(`snapshot 0x${epoch.toString(16)} is left over (${describeError(error)}); remove it with: daos container destroy-snap`);
  });
}
