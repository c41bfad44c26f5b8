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
    this.failures.set(container, "the pool's rebuild has not stopped yet");
    const work = (): Promise<void> => this.persist(container, stable, signal);
    const done: Promise<void> = (this.service.pool.rebuild?.withoutCopying?.(work, signal) ?? work())
      .catch((error: unknown) => {
        if (!signal.aborted) throw error;
      })
      .finally(() => this.running.get(container)?.done === done && this.running.delete(container));
    this.running.set(container, { stable, done });
    return done;
  }

  private async persist(container: Uuid, stable: Epoch, signal: AbortSignal): Promise<void> {
    this.failures.delete(container);
    while (!signal.aborted) {
      try {
        await this.attempt(container, stable, signal);
        return void this.failures.delete(container);
      } catch (error) {
        if (!isDaosError(error)) throw error;
        if (this.failures.get(container) !== error.message)
          log.warn(`cannot undo the rollback or restore of container ${container} yet: ${error.message}`);
        this.failures.set(container, error.message);
        await pause(RETRY_MS, signal);
      }
    }
  }

  /** Steps 2 to 4. */
  private async attempt(container: Uuid, stable: Epoch, signal: AbortSignal): Promise<void> {
    const { service } = this;
    const { pool, host } = service;
    const isPending = (tx: RdbTx): boolean => this.isPending(tx, container, stable);
    if (!(await pool.read(isPending))) return;
    const targets = pool.map.servingTargets();
    await Promise.all(targets.map((target) => host.quiesce(target, pool.uuid, container)));
    const range = { lo: stable + 1n, hi: pool.host.hlc.get() };
    assert(range.hi > stable, "a leader's clock is ahead of all snapshots");
    // After the choice of the range: had another leader completed the undo, the range would include later writes.
    if (!(await pool.read(isPending))) return;
    await Promise.all(targets.map((target) => this.discard(target, container, range, signal)));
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

  private async discard(target: PoolTarget, container: Uuid, range: EpochRange, signal: AbortSignal): Promise<void> {
    const { pool, host } = this.service;
    while (!(await host.discard(target, pool.uuid, container, range))) {
      if (signal.aborted) throw new DaosError('NOTLEADER', 'the leader changed while a rollback was undone');
      this.failures.delete(container);
    }
  }
}
