import { LeaseLevel } from '@daos/client';
import { isDaosError } from '@daos/common';
import { COSTLY_ASSERTS, assert } from '@daos/gurt';

import { COMMIT_EPOCH } from '../../entry.js';
import { DfsError, RolledBack, errorOfCall } from '../../error.js';
import { Node, type Failure, type Holder } from '../cache/node.js';
import { timesOf } from '../cache/stat_of.js';
import type { Context } from '../context.js';
import { requireCurrent } from '../generations.js';
import { persist } from '../store/persist.js';
import { Conflict, type Commit } from '../store/store.js';
import type { Unstored } from '../types.js';
import { Batch } from './batch.js';
import type { Change } from './change.js';
import { Draft } from './draft.js';
import { GroupCommit } from './group_commit.js';
import { wasStored } from './outcome.js';
import { StagedCommit } from './staged_commit.js';
import { Step } from './step.js';

/** A batch is sealed after this long, which leaves half of the promised second for its commit. */
const OPEN_MS = 500;
const BATCH_BYTES_MAX = 8 << 20;
const BATCH_WEIGHT_MAX = 1024;
/** Of all batches. Beyond that, operations wait. */
export const BUFFERED_BYTES_MAX = 24 << 20;
const BUFFERED_WEIGHT_MAX = 4 * BATCH_WEIGHT_MAX;
/** Each attempt but the first follows the end of a session on some target, or the refusal of a shared commit. */
const COMMIT_ATTEMPTS_MAX = 8;

/**
 * Commits batches. In `async` mode all operations join one batch, and each batch needs the one before, so the store always has a prefix of
 * them. Otherwise an operation joins the batch of what it touches, so that files fail on their own, even if they share a commit.
 *
 * A commit is repeated without a deadline while its failure would discard a change whose call has returned; see `canPass`.
 *
 * A batch with leases never waits for one without: that may be waiting for a lease of a client that is waiting for this one.
 */
export class Journal {
  /** The last loss of buffered changes, of any node. */
  failure: Failure | undefined;
  /** Oldest first. */
  private readonly pending = new Set<Batch>();
  private last: Batch | undefined;
  private lostCount = 0;
  private readonly groups: GroupCommit;

  constructor(private readonly context: Context) {
    this.groups = new GroupCommit(context);
  }

  /** Batches have lost their leases. They may have to wait for other clients, so nothing that holds a lease may queue behind them. */
  get isReplaying(): boolean {
    return this.lostCount > 0;
  }

  /** What a change has to wait for before it can be applied; undefined if nothing. */
  obstacleTo(change: Change, isLeased: boolean): Promise<unknown> | undefined {
    const touched = batchesOf(change);
    const blocking = isLeased ? touched.filter(({ isChecked }) => isChecked) : touched;
    if (blocking.length > 0) return this.settle(blocking);
    let [bytes, weight] = [0, 0];
    for (const batch of this.pending) [bytes, weight] = [bytes + batch.bytes, weight + batch.weight];
    const [oldest] = this.pending;
    return oldest && (bytes >= BUFFERED_BYTES_MAX || weight >= BUFFERED_WEIGHT_MAX) ? this.settle([oldest]) : undefined;
  }

  /** Applies a change to the cache, and returns its batch. */
  apply(change: Change, isLeased: boolean): Batch {
    const batch = isLeased ? this.join(change) : this.newBatch(true);
    assert(batch.state === 'open' && batch.isChecked !== isLeased, 'a change joins an open batch, and one without leases is alone');
    if (COSTLY_ASSERTS)
      assert(
        batchesOf(change).every(({ isChecked }) => isLeased && !isChecked),
        'only changes with leases build on buffered ones',
      );
    this.pending.add(batch);
    batch.add(change.apply(isLeased));
    if (isLeased) {
      this.context.cache.leases.space.spend(change.space);
      batch.debts.push(change.space);
    }
    if (batch.bytes >= BATCH_BYTES_MAX || batch.weight >= BATCH_WEIGHT_MAX) this.seal(batch);
    else if (isLeased && !change.isDurable) batch.timer ??= this.context.options.clock.setTimer(OPEN_MS, () => this.seal(batch));
    return batch;
  }

  /** Resolves when the batch is durable. */
  async commit(batch: Batch): Promise<void> {
    await this.settle([batch]);
    if (batch.error) throw batch.error;
  }

  /** Resolves when the buffered changes of a node have ended. A failure is left in `node.failure`. */
  flush(node: Node): Promise<unknown> {
    return this.gather([...node.batches, ...(node.directory?.batches ?? []), ...(node.home.batch ? [node.home.batch] : [])]);
  }

  /** For `fsync`: as `flush`, and in `async` mode also of all earlier changes. */
  sync(node: Node): Promise<unknown> {
    node.batches.at(-1)?.synced.push(node);
    return this.preceding() ?? this.flush(node);
  }

  flushAll(): Promise<unknown> {
    return this.gather([...this.pending]);
  }

  /** Before a modification that bypasses the batches: resolves when those that precede it have ended. Undefined when there are none. */
  preceding(node?: Node): Promise<unknown> | undefined {
    if (this.context.options.durability === 'async') return this.pending.size > 0 ? this.flushAll() : undefined;
    return node && node.batches.length > 0 ? this.flush(node) : undefined;
  }

  /** Commits what was buffered under a lease. */
  recalled(subject: Node | Holder, isLost: boolean): Promise<unknown> | undefined {
    const all = subject instanceof Node ? [...subject.batches, ...(subject.directory?.batches ?? [])] : subject.batches;
    const batches = all.filter(({ isChecked }) => !isChecked);
    if (isLost) for (const batch of batches) this.lose(batch);
    if (COSTLY_ASSERTS)
      assert(
        this.bufferedFor(subject).every((batch) => batches.includes(batch)),
        'a recall commits all changes under its lease',
      );
    for (const batch of batches) this.seal(batch);
    return batches.length === 0 ? undefined : Promise.all(batches.map((batch) => batch.endedOrStalled()));
  }

  /** The changes whose calls have returned, and that are not known to be stored. */
  unstored(): Unstored[] {
    return acknowledgedIn(this.pending).map(({ node, call }) => ({ path: node.path, call }));
  }

  /** Records that a change of a node is lost after its call has returned. */
  lost(node: Node, call: string, cause: unknown): void {
    const { path } = node;
    const error = errorOfLoss(cause, call, path);
    [node.failure, this.failure] = [
      { error, isReported: false },
      { error, isReported: false },
    ];
    this.context.options.metrics?.discarded();
    this.context.options.onLoss({ path, call, error: String(error) });
  }

  private bufferedFor(subject: Node | Holder): Batch[] {
    const holder = subject instanceof Node ? subject.directory : subject;
    const touches = ({ nodes, dentries }: Batch): boolean =>
      (subject instanceof Node && nodes.has(subject)) || [...dentries.keys()].some((dentry) => dentry.holder === holder);
    return [...this.pending].filter((batch) => !batch.isChecked && touches(batch));
  }

  private settle(batches: readonly Batch[]): Promise<unknown> {
    for (const batch of batches) this.seal(batch);
    return Promise.all(batches.map(({ done }) => done));
  }

  /** As `settle`, but a batch that could not be sent yet stays open until it can, so that the calls that come meanwhile share its commit. */
  private gather(batches: readonly Batch[]): Promise<unknown> {
    for (const batch of batches) {
      const before = batch.state === 'open' ? [...batch.needs].filter(({ state }) => state !== 'ended') : [];
      if (before.length === 0) this.seal(batch);
      else void Promise.all(before.map(({ done }) => done)).then(() => this.seal(batch));
    }
    return Promise.all(batches.map(({ done }) => done));
  }

  private newBatch(isChecked: boolean): Batch {
    return new Batch(isChecked, this.context.generations.current);
  }

  private join(change: Change): Batch {
    if (this.context.options.durability === 'async') {
      const { last } = this;
      if (last?.state === 'open') return last;
      this.last = this.newBatch(false);
      if (last?.state === 'sealed') this.last.needs.add(last);
      return this.last;
    }
    const touched = batchesOf(change);
    const batch = change.nodes.map(({ batches }) => batches.at(-1)).find((own) => own?.state === 'open') ?? this.newBatch(false);
    for (const other of touched) {
      if (other === batch) continue;
      this.seal(other);
      batch.needs.add(other);
    }
    return batch;
  }

  private seal(batch: Batch): void {
    const { leases } = this.context.cache;
    // Noticing a new pool map or handle recalls the leases, which seals the batch. That must not happen half way through.
    leases.hasLostSince(leases.losses);
    if (batch.state !== 'open') return;
    batch.timer?.cancel();
    if (!batch.isChecked) this.pinTimes(batch);
    batch.state = 'sealed';
    const draft = (batch.draft = (batch.steps.length === 1 && batch.steps[0]?.draft) || new Draft(batch));
    // Two commits in a directory are ordered if one has to keep the mtime that the other leaves.
    const neighbors = [...batch.holders.keys()].flatMap((holder) =>
      holder.batches.filter((other) => !batch.setsMtimeOf(holder) || !other.setsMtimeOf(holder)),
    );
    const earlier = [...batch.needs, ...neighbors.filter((other) => other !== batch && other.state === 'sealed' && !other.isChecked)];
    assert(batch.isChecked || !earlier.some(({ isChecked }) => isChecked), 'a batch with leases never waits for one without');
    batch.earlier = earlier;
    if (earlier.some(({ isStalled, state }) => isStalled && state !== 'ended')) this.stall(batch);
    void this.send(batch, draft);
  }

  /**
   * Stores the times that `stat` has shown for modified content, where that costs no further participant or the call has long returned.
   * Otherwise mtime is the time of the commit.
   */
  private pinTimes(batch: Batch): void {
    const { cache, options } = this.context;
    const directories = [...batch.holders].flatMap(([{ owner }, counts]) => (owner && counts ? [owner] : []));
    for (const node of [...directories, ...batch.nodes.keys()]) {
      const { home, state, modifiedNs } = node;
      if (modifiedNs === undefined || state !== 'linked' || home.node !== node) continue;
      const { lease, owner } = home.holder;
      const mayJoin = (): boolean =>
        options.durability === 'async' &&
        !batch.isSyncing(node) &&
        !home.batch?.isChecked &&
        cache.isLeased(home.at, lease) &&
        cache.leases.holds(lease, LeaseLevel.EXCLUSIVE) &&
        (!owner || cache.isLeased(owner.contentAt, lease));
      if (!batch.dentries.has(home) && !mayJoin()) continue;
      const step = new Step(undefined, true);
      step.patch(node, { ...timesOf(node), objectHlc: COMMIT_EPOCH });
      node.modifiedNs = undefined;
      batch.add(step);
    }
  }

  private async send(batch: Batch, draft: Draft): Promise<void> {
    // A turn for the caller, who may be in the middle of an operation.
    await Promise.resolve();
    this.stage(batch, draft);
    await Promise.all(batch.earlier.map(({ done }) => done));
    if (batch.state === 'ended') return;
    for (const { error } of batch.needs) assert(!error, 'a batch is dropped with those that it builds on');
    assert(this.context.options.durability !== 'async' || this.isOldest(batch), 'in async mode the store has a prefix of the batches');
    try {
      await this.storeBatch(batch, draft);
      this.succeeded(batch);
    } catch (error) {
      this.fail(batch, error as Error);
    }
  }

  /** Starts the commit of a batch that has to wait for others. A large one also gains by itself: no leader has to relay its data. */
  private stage(batch: Batch, draft: Draft): void {
    const before = batch.earlier.filter(({ state }) => state !== 'ended');
    if (batch.state === 'ended' || draft.files.length === 0 || (before.length === 0 && batch.bytes < BATCH_BYTES_MAX)) return;
    const lacksMtime = (holder: Holder): boolean => !batch.setsMtimeOf(holder) && before.some((other) => other.setsMtimeOf(holder));
    if ([...batch.holders.keys()].some(lacksMtime)) return;
    const commit = this.commitOf(batch, draft);
    if (StagedCommit.accepts(commit)) batch.staged = new StagedCommit(this.context.store, commit);
  }

  private commitOf(batch: Batch, draft: Draft): Commit {
    const commit = draft.toCommit(batch);
    return { ...commit, isWithinBounds: commit.isLeased && draft.isWithinBounds(this.context.store) };
  }

  /** Among the batches with leases. */
  private isOldest(batch: Batch): boolean {
    for (const other of this.pending) if (!other.isChecked) return batch.isChecked || other === batch;
    return true;
  }

  private async storeBatch(batch: Batch, draft: Draft): Promise<void> {
    const isDivisible = batch.steps.length > 1 || batch.steps.some(({ step }) => isDispensable(step));
    try {
      await this.store(batch, draft, isDivisible);
    } catch (error) {
      if (!isDivisible || !isRefusal(error)) throw error;
      await this.storeSteps(batch);
    }
  }

  /** After a refusal of the whole batch, commits its operations one by one, up to the one that is refused. */
  private async storeSteps(batch: Batch): Promise<void> {
    this.lose(batch);
    for (const dentry of batch.dentries.keys()) dentry.at = 0;
    for (const { step, draft } of [...batch.steps]) {
      try {
        await this.store(batch, draft, step.isOptional);
      } catch (error) {
        if (!isDispensable(step) || !isRefusal(error)) throw error;
        if (step.acknowledged !== undefined) for (const node of step.nodes.keys()) this.lost(node, step.acknowledged, error);
      }
      batch.steps.shift();
    }
  }

  /** `takesRefusal`: the caller loses nothing by one, so it does not wait for free space. */
  private async store(batch: Batch, draft: Draft, takesRefusal: boolean): Promise<void> {
    assert(batch.state === 'sealed', 'no change joins a batch that is being committed');
    if (draft.isEmpty) return;
    const isWanted = (error: unknown): boolean => !(takesRefusal && isRefusal(error)) && this.isOwed(batch);
    await persist(this.context.options, () => this.attempt(batch, draft), { isWanted, onDelay: () => this.stall(batch) });
  }

  /** When it fails, the draft is not stored, unless nothing `isOwed` for the batch. */
  private async attempt(batch: Batch, draft: Draft): Promise<void> {
    const { context } = this;
    const { store, cache } = context;
    for (let attempts = 1; ; attempts++) {
      for (const [node, { file }] of draft.footprint.nodes) if (file) await context.confirm(node);
      requireCurrent(batch.generation, 'write');
      try {
        const commit = this.commitOf(batch, draft);
        const committed = await (batch.staged?.finish(commit) ??
          (attempts === 1 ? this.groups.commit(batch, commit) : store.commit(commit)));
        if (!committed) continue;
        const { epoch, hasKeptTimes } = committed;
        for (const [node, counts] of draft.modified) {
          cache.stored(node, epoch, counts || !hasKeptTimes);
          if (!node.directory) node.contentFloor = cache.tick();
        }
        return;
      } catch (error) {
        requireCurrent(batch.generation, 'write');
        if (isDaosError(error, 'EP_OLD')) {
          // The cache must not rely on what the commit may have changed.
          this.lose(batch);
          await cache.leases.reopen();
          if (!this.isOwed(batch)) throw error;
          const isStored = await persist(context.options, () => wasStored(context, draft), { onDelay: () => this.stall(batch) });
          if (isStored && !batch.generation?.aborted) return;
        } else if (!isDaosError(error, 'EP_RO') || attempts >= COMMIT_ATTEMPTS_MAX) throw error;
      }
      this.lose(batch);
      await cache.leases.verify();
    }
  }

  /** Whether a failure of the batch would discard a change whose call has returned. */
  private isOwed(batch: Batch): boolean {
    return acknowledgedIn([batch]).length > 0 || acknowledgedIn(this.withDependents(batch)).length > 0;
  }

  private withDependents(batch: Batch): Set<Batch> {
    const all = new Set([batch]);
    for (const one of all) for (const later of this.pending) if (later.needs.has(one)) all.add(later);
    return all;
  }

  private lose(batch: Batch): void {
    if (batch.isLost || batch.isChecked || batch.state === 'ended') return;
    batch.isLost = true;
    this.lostCount++;
    this.groups.release();
  }

  /** Other clients go on without the batch and those that wait for it: they may be the ones that free the space. */
  private stall(batch: Batch): void {
    const stalling = new Set([batch]);
    for (const one of stalling) {
      if (one.isStalled) continue;
      this.lose(one);
      one.stall();
      for (const later of this.pending) if (later.earlier.includes(one)) stalling.add(later);
    }
  }

  private succeeded(batch: Batch): void {
    for (const { step } of batch.steps) if (step.buffer && !batch.isLost) this.context.buffers.give(step.buffer);
    for (const node of batch.nodes.keys()) {
      const lastToPin = node.batches.findLast((one) => one.nodes.get(node)?.record?.fields.has('objectHlc'));
      if (lastToPin === batch) node.inode = { ...node.inode, objectHlc: node.content.epoch };
    }
    this.end(batch);
  }

  /** Reports the changes that are lost with a batch, in the order of their calls, and rolls them back. */
  private fail(batch: Batch, error: Error): void {
    for (const { node, call } of acknowledgedIn(this.withDependents(batch))) this.lost(node, call, error);
    this.drop(batch, error);
  }

  /** Rolls back the batch, after those that need it. */
  private drop(batch: Batch, error: Error): void {
    const { cache, kernel, pages } = this.context;
    for (const later of [...this.pending].reverse()) if (later.needs.has(batch) && later.state !== 'ended') this.drop(later, error);
    batch.timer?.cancel();
    // Only an operation that waits for its own commit can plan again.
    batch.error = error instanceof Conflict && !batch.isChecked ? new DfsError('EIO', 'write', '', error.message, { cause: error }) : error;
    for (const { step } of batch.steps.reverse()) rollBack(step);
    for (const dentry of batch.dentries.keys()) {
      [dentry.at, dentry.holder.completeAt, dentry.holder.evictedAt] = [0, 0, cache.tick()];
      if (!batch.isChecked) void kernel.expire(dentry);
    }
    for (const [node, { file }] of batch.nodes) {
      if (file) cache.invalidateContent(node);
      if (!batch.isChecked) void Promise.all([kernel.expire(node), file && node.lookups > 0 && pages.drop(node)]);
    }
    if (!(error instanceof Conflict)) for (const { owner } of batch.holders.keys()) if (owner) cache.invalidateContent(owner);
    this.end(batch);
  }

  private end(batch: Batch): void {
    const { cache, streams } = this.context;
    assert(this.pending.delete(batch), 'a batch ends once');
    batch.state = 'ended';
    if (batch.isLost) this.lostCount--;
    assert(this.pending.size >= this.lostCount, 'only pending batches count as lost');
    assert(batch.error || [...batch.needs].every(({ state }) => state === 'ended'), 'a batch is committed after those that it builds on');
    batch.needs.clear();
    batch.earlier = [];
    batch.staged?.cancel();
    batch.staged = undefined;
    for (const debt of batch.debts) cache.leases.space.repay(debt);
    const floor = cache.tick();
    for (const dentry of batch.dentries.keys()) {
      dentry.floor = floor;
      if (dentry.batch !== batch) continue;
      dentry.batch = [...dentry.holder.batches].findLast((other) => other !== batch && other.dentries.has(dentry));
      cache.loosened(dentry);
    }
    for (const holder of batch.holders.keys()) {
      holder.batches = holder.batches.filter((other) => other !== batch);
      if (holder.owner && !holder.batches.some((other) => other.holders.get(holder))) holder.owner.modifiedNs = undefined;
    }
    for (const node of batch.nodes.keys()) {
      node.batches = node.batches.filter((other) => other !== batch);
      if (!node.directory && !node.hasBufferedContent && !streams.has(node)) node.modifiedNs = undefined;
      cache.release(node);
    }
    batch.end();
  }
}

function errorOfLoss(cause: unknown, call: string, path: string): unknown {
  if (cause instanceof RolledBack) return new DfsError('EIO', call, path, 'the container was rolled back or restored', { cause });
  if (!(cause instanceof Conflict)) return errorOfCall(cause, call, path);
  return new DfsError('EIO', call, path, 'a lease was lost, and another client has made a conflicting change since', { cause });
}

/** The store has refused what a commit contains, so it may accept a part of it. */
function isRefusal(error: unknown): boolean {
  if (error instanceof RolledBack) return false;
  return error instanceof Conflict || (error instanceof DfsError && !error.cause) || isDaosError(error, 'NOSPACE', 'QUOTA_LIMIT');
}

/** Later changes are stored without it. Other clients free the orphans of an expired session, which no linked file depends on. */
function isDispensable({ isOptional, isNameless, acknowledged, nodes }: Step): boolean {
  return isOptional || (isNameless && acknowledged !== undefined && [...nodes.keys()].every(({ state }) => state !== 'linked'));
}

/** The changes that are not stored yet although their calls have returned, in the order of the calls. */
function acknowledgedIn(batches: Iterable<Batch>): { readonly node: Node; readonly call: string }[] {
  const steps = [...batches].flatMap((batch) => batch.steps);
  return steps.flatMap(({ step: { acknowledged: call, nodes } }) =>
    call === undefined ? [] : [...nodes.keys()].map((node) => ({ node, call })),
  );
}

function rollBack({ dentries, nodes }: Step): void {
  for (const [dentry, { node, isReference }] of dentries) [dentry.node, dentry.isReference] = [node, isReference];
  for (const [node, { record }] of nodes) {
    if (record)
      Object.assign(node, { state: record.state ?? 'freed', inode: record.inode, home: record.home, xattrs: record.xattrs, xattrsAt: 0 });
  }
}

/** The batches that have changed what a change touches. */
function batchesOf({ dentries, nodes, predecessors, anchored }: Change): Batch[] {
  const batches = new Set<Batch>();
  for (const { batch } of dentries) if (batch) batches.add(batch);
  for (const { home } of anchored) if (home.batch) batches.add(home.batch);
  for (const { batches: own } of [...nodes, ...predecessors]) for (const batch of own) batches.add(batch);
  return [...batches];
}
