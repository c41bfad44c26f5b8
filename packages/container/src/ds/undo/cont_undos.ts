import { DaosError, UUID_NIL, isDaosError, pause, type Epoch, type EpochRange, type PoolTarget, type Uuid } from '@daos/common';
import { isExcluded, isServing } from '@daos/common/internal';
import { assert, getLogger } from '@daos/gurt';
import type { RdbTx } from '@daos/rdb';

import type { UndoStatus } from '../../types.js';
import type { ContService } from '../cont_service.js';
import { checkWrites, openHandle, type HandleRef } from '../ops/open_handle.js';
import { waitAtMost } from '../quota/wait_at_most.js';
import { findHandle } from '../records.js';
import { isAborted, ownerIsRunning, rewriteOf, storeRewrite, type Rewrite } from '../snapshot/rewrite.js';
import { restoreAttribute } from './attributes.js';
import { forgetMissedUndo, missedUndos, storeMissedUndos } from './missed.js';

/** A request waits this long for the end. Then its client asks again. */
const REPLY_WAIT_MS = 2000;
const RETRY_MS = 1000;
const log = getLogger('cont');

export interface AbortRequest {
  /** Identifies the rewrite. 0: the one that the handle owns. */
  readonly stable: Epoch;
  /** Evicts an owner that is another handle. */
  readonly force: boolean;
}

/**
 * Undoes aborted rewrites by discarding their epochs, which needs no free space.
 *
 * 1. The rewrite loses its owner, durably. No handle writes any more, and the leader carries out the other steps until they succeed.
 * 2. Rebuild stops copying, and the targets finish their writes and stop aggregating. Nothing is newer than the range then.
 * 3. The targets discard the range, and the attributes get their earlier values.
 * 4. One commit ends the rewrite, and records the range for the excluded targets. They discard it before their reintegration, and do
 *    not aggregate until then (`aggregationHistory`).
 *
 * A target on a faulty device fails step 3, and its exclusion may have to wait for a rebuild. So rebuild resumes until that target is
 * excluded or works again, and each run begins with the discards of step 3 (`beforeCopying`).
 */
export class ContUndos {
  private readonly running = new Map<Uuid, { readonly stable: Epoch; readonly done: Promise<void> }>();
  /** Why the last attempt has failed, until a target reports progress. */
  private readonly failures = new Map<Uuid, string>();
  private term = new AbortController();

  constructor(private readonly service: ContService) {}

  start(): void {
    const { service } = this;
    this.term = new AbortController();
    service.pool
      .read((tx) => service.living(tx).forEach((container) => void this.resume(container, rewriteOf(tx, container))))
      .catch((error: unknown) => log.debug(`pool ${service.pool.uuid}: cannot look for aborted rollbacks: ${String(error)}`));
  }

  stop(): void {
    this.term.abort();
    this.running.clear();
    this.failures.clear();
  }

  /** Step 1, and a short wait. Idempotent. DER_BUSY, DER_NO_PERM. */
  async abort(ref: HandleRef, request: AbortRequest): Promise<UndoStatus> {
    const { service } = this;
    const { pool } = service;
    const { container } = ref;
    let rewrite = await pool.read((tx) => this.find(tx, ref, request));
    if (rewrite && !isAborted(rewrite)) {
      rewrite = await service.rewriteGate.change(container, () => pool.change((tx) => this.disown(tx, ref, request)));
    }
    const stable = rewrite?.stable ?? 0n;
    await waitAtMost(this.resume(container, rewrite), REPLY_WAIT_MS);
    return { stable, isPending: await pool.read((tx) => this.isPending(tx, container, stable)), failure: this.failures.get(container) };
  }

  /** Has excluded targets discard what was undone without them. */
  async catchUp(targets: readonly PoolTarget[]): Promise<void> {
    const { service } = this;
    const all = await service.pool.read((tx) =>
      service.living(tx).flatMap((container) => missedUndos(tx, container).map((missed) => ({ container, ...missed }))),
    );
    for (const { container, targetId, lo, hi } of all) {
      const target = targets.find(({ id }) => id === targetId);
      if (!target) continue;
      await service.host.quiesce(target, service.pool.uuid, container);
      await this.discard(target, container, { lo, hi }, this.term.signal);
      await service.pool.change(async (tx) => forgetMissedUndo(tx, container, targetId));
    }
  }

  /**
   * Has the sources of a rebuild agree, by discarding the epochs of all aborted rewrites. The detached indexes of faulty targets are open
   * now: they take part, and decide the transactions that are in the way. Returns the highest discarded epoch, or 0. DER_CANCELED.
   */
  async beforeCopying(signal: AbortSignal): Promise<Epoch> {
    const { service } = this;
    const all = await service.pool.read((tx) => service.living(tx).map((container) => ({ container, rewrite: rewriteOf(tx, container) })));
    const unlessFaulty = async (target: PoolTarget, error: unknown): Promise<void> => {
      if (!isDaosError(error, 'NVME_IO') || (await service.host.faultyTargets([target])).length === 0) throw error;
    };
    let latest = 0n;
    for (const { container, rewrite } of all) {
      if (!rewrite || !isAborted(rewrite)) continue;
      for (;;) {
        if (signal.aborted) throw new DaosError('CANCELED', 'the rebuild run was stopped');
        try {
          const range = await this.discardAll(service.pool.map.servingTargets(), container, rewrite.stable, signal, unlessFaulty);
          latest = range?.hi ?? latest;
          break;
        } catch (error) {
          if (!signal.aborted) this.noteFailure(container, error);
          await pause(RETRY_MS, signal);
        }
      }
    }
    return latest;
  }

  private find(tx: RdbTx, ref: HandleRef, { stable }: AbortRequest): Rewrite | undefined {
    checkWrites(openHandle(this.service, tx, ref), 'roll back', ref);
    const rewrite = rewriteOf(tx, ref.container);
    return (stable === 0n ? rewrite?.owner === ref.handle : rewrite?.stable === stable) ? rewrite : undefined;
  }

  private async disown(tx: RdbTx, ref: HandleRef, request: AbortRequest): Promise<Rewrite | undefined> {
    const rewrite = this.find(tx, ref, request);
    if (!rewrite) return undefined;
    const { owner, stable } = rewrite;
    const record = owner !== ref.handle && findHandle(tx, owner);
    if (record && !request.force) throw ownerIsRunning();
    if (record) await this.service.closeHandles(tx, [{ uuid: owner, record }]);
    const aborted = stable > 0n ? { owner: UUID_NIL, stable } : undefined;
    storeRewrite(this.service, tx, ref.container, aborted);
    return aborted;
  }

  private isPending(tx: RdbTx, container: Uuid, stable: Epoch): boolean {
    const rewrite = this.service.living(tx).includes(container) ? rewriteOf(tx, container) : undefined;
    return rewrite?.stable === stable && isAborted(rewrite);
  }

  /** Resolves when the undo is complete, or this term is over. */
  private async resume(container: Uuid, rewrite: Rewrite | undefined): Promise<void> {
    if (!rewrite || !isAborted(rewrite)) return;
    const { stable } = rewrite;
    const known = this.running.get(container);
    if (known?.stable === stable) return known.done;
    const { signal } = this.term;
    const done: Promise<void> = this.complete(container, stable, signal)
      .catch((error: unknown) => {
        if (!signal.aborted) throw error;
      })
      .finally(() => this.running.get(container)?.done === done && this.running.delete(container));
    this.running.set(container, { stable, done });
    return done;
  }

  private async complete(container: Uuid, stable: Epoch, signal: AbortSignal): Promise<void> {
    let faulty: readonly PoolTarget[] = [];
    const work = async (): Promise<void> => void (faulty = await this.persist(container, stable, signal));
    do {
      this.failures.set(container, "the pool's rebuild has not stopped yet");
      await (this.service.pool.rebuild?.withoutCopying?.(work, signal) ?? work());
      await this.waitForFaulty(container, faulty, signal);
    } while (faulty.length > 0 && !signal.aborted);
  }

  /** Repeats the attempt until it succeeds, or until targets on faulty devices prevent that. Returns those. */
  private async persist(container: Uuid, stable: Epoch, signal: AbortSignal): Promise<readonly PoolTarget[]> {
    this.failures.delete(container);
    while (!signal.aborted) {
      try {
        await this.attempt(container, stable, signal);
        this.failures.delete(container);
        break;
      } catch (error) {
        this.noteFailure(container, error);
      }
      await pause(RETRY_MS, signal);
      const faulty = signal.aborted ? undefined : await this.faultyAmong(this.service.pool.map.servingTargets());
      if (faulty?.length) return faulty;
    }
    return [];
  }

  /** Resolves when each of the targets is excluded or works again. A rank that does not reply changes nothing. */
  private async waitForFaulty(container: Uuid, targets: readonly PoolTarget[], signal: AbortSignal): Promise<void> {
    const failure = this.failures.get(container) ?? 'a device is faulty';
    for (let left = targets; left.length > 0 && !signal.aborted;) {
      // The progress of `beforeCopying` does not bring the end nearer.
      if (!this.failures.has(container)) this.failures.set(container, failure);
      const serving = left.filter(({ id }) => isServing(this.service.pool.map.targetById(id)));
      left = (await this.faultyAmong(serving)) ?? serving;
      if (left.length > 0) await pause(RETRY_MS, signal);
    }
  }

  /** Undefined if a rank does not reply. */
  private async faultyAmong(targets: readonly PoolTarget[]): Promise<readonly PoolTarget[] | undefined> {
    try {
      return await this.service.host.faultyTargets(targets);
    } catch (error) {
      if (!isDaosError(error)) throw error;
      return undefined;
    }
  }

  private noteFailure(container: Uuid, error: unknown): void {
    if (!isDaosError(error)) throw error;
    if (this.failures.get(container) !== error.message)
      log.warn(`cannot undo the rollback or restore of container ${container} yet: ${error.message}`);
    this.failures.set(container, error.message);
  }

  /** Steps 2 to 4. */
  private async attempt(container: Uuid, stable: Epoch, signal: AbortSignal): Promise<void> {
    const { service } = this;
    const { pool } = service;
    const isPending = (tx: RdbTx): boolean => this.isPending(tx, container, stable);
    if (!(await pool.read(isPending))) return;
    const targets = pool.map.servingTargets();
    const range = await this.discardAll(targets, container, stable, signal);
    if (!range) return;
    while (await pool.change(async (tx) => isPending(tx) && restoreAttribute(tx, container, stable)));
    const end = async (tx: RdbTx): Promise<void> => {
      if (!isPending(tx)) return;
      const done = new Set(targets.map(({ id }) => id));
      const others = pool.map.targets.filter(({ id }) => !done.has(id));
      if (signal.aborted || others.some(isServing)) throw new DaosError('AGAIN', 'the pool has changed meanwhile');
      const missing = others.filter(isExcluded).map(({ id }) => id);
      storeMissedUndos(tx, container, missing, range);
      storeRewrite(service, tx, container, undefined);
    };
    await pool.reintegrationLock.write(() => service.rewriteGate.change(container, () => pool.change(end)));
  }

  /** Returns the discarded range, or undefined if the undo is no longer pending. `onFailure` may let it go on without a target. */
  private async discardAll(
    targets: readonly PoolTarget[],
    container: Uuid,
    stable: Epoch,
    signal: AbortSignal,
    onFailure: (target: PoolTarget, error: unknown) => Promise<void> = (_target, error) => Promise.reject(error),
  ): Promise<EpochRange | undefined> {
    const { pool, host } = this.service;
    const onEach = (step: (target: PoolTarget) => Promise<void>): Promise<unknown> =>
      Promise.all(targets.map((target) => step(target).catch((error: unknown) => onFailure(target, error))));
    await onEach((target) => host.quiesce(target, pool.uuid, container));
    const range = { lo: stable + 1n, hi: pool.host.hlc.get() };
    assert(range.hi > stable, "a leader's clock is ahead of all snapshots");
    // After the choice of the range: had another leader completed the undo, the range would include later writes.
    if (!(await pool.read((tx) => this.isPending(tx, container, stable)))) return undefined;
    await onEach((target) => this.discard(target, container, range, signal));
    return range;
  }

  private async discard(target: PoolTarget, container: Uuid, range: EpochRange, signal: AbortSignal): Promise<void> {
    const { pool, host } = this.service;
    while (!(await host.discard(target, pool.uuid, container, range))) {
      if (signal.aborted) throw new DaosError('NOTLEADER', 'the leader changed while a rollback was undone');
      this.failures.delete(container);
    }
  }
}
