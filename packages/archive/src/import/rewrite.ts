import type { Container } from '@daos/client';
import { beginRewrite, checkChangeLog, endRewrite, listChanges, settleRewrite } from '@daos/client/internal';
import type { Epoch, ObjectId } from '@daos/common';
import { ContextError, describeError } from '@daos/control';
import { checkSnapshots } from '@daos/dfs/internal';

import { exportChanges } from '../export/export_changes.js';
import { FailureScope } from '../failure_scope.js';
import { superblockOf, type ObjectRecord, type Progress } from '../records.js';
import { explain } from '../refusal.js';
import { ObjectWriter } from './object_writer.js';
import { undoName } from './snapshot_names.js';

export interface RollbackOptions {
  /** Evicts the other handles that may write. Otherwise they fail it with DER_BUSY. */
  readonly force: boolean;
  readonly signal: AbortSignal;
  readonly notice: (text: string) => void;
  readonly progress: Progress;
}

/** Gives all objects the state of a snapshot, atomically. Returns a snapshot of the state before. */
export async function rollbackContainer(container: Container, snapshot: Epoch, options: RollbackOptions): Promise<Epoch> {
  const rewrite = await Rewrite.begin(container, 'rollback', options.force ? 'evict' : 'refuse');
  try {
    await rewrite.revert(snapshot, options.signal, options.progress);
  } catch (error) {
    await rewrite.abort(options.notice);
    throw error;
  }
  await rewrite.commit();
  return rewrite.stable;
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
    const { stable, isResumed } = await beginRewrite(container, undoName(operation), otherWriters).catch(explain);
    return new Rewrite(container, superblock, stable, isResumed);
  }

  /** Idempotent: whatever an earlier attempt has written is among the changes since the snapshot. */
  async revert(to: Epoch, parent: AbortSignal, totals: Progress = { objects: 0, bytes: 0 }): Promise<void> {
    const { container, superblock } = this;
    const scope = new FailureScope(parent);
    const { signal } = scope;
    const writer = new ObjectWriter(container, scope, totals);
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

  /** With a name, it also takes a snapshot of the result. Do not abort after a failure: the commit may still take effect. */
  commit(name?: string): Promise<void> {
    return endRewrite(this.container, name).catch((error: unknown) => {
      throw new ContextError('the last step has failed, or its reply was lost; repeat the command', error);
    });
  }

  /** Undoes the modifications, and reports if it cannot. The caller has no request in flight. */
  async abort(notice: (text: string) => void): Promise<void> {
    const { container, stable } = this;
    try {
      await settleRewrite(container);
      await this.revert(stable, new AbortController().signal);
      await this.commit();
    } catch (error) {
      const remedy = `repeat the command, or run: daos container rollback POOL ${container.label ?? container.uuid} --epc 0x${stable.toString(16)}`;
      return notice(`the container shows its earlier state, and stays read-only (${describeError(error)}); ${remedy}`);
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
