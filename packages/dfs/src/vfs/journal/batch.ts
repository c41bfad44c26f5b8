import type { SpaceNeeds } from '@daos/client';
import type { Timer } from '@daos/gurt';

import type { Dentry, Holder, Node } from '../cache/node.js';
import type { Generation } from '../generations.js';
import { Draft } from './draft.js';
import { Extents } from './extents.js';
import type { StagedCommit } from './staged_commit.js';
import type { DentryChange, FileChange, Footprint, NodeChange, RecordChange, Step } from './step.js';

/**
 * Operations that become one commit. They are applied to the cache at once. The batch merges their footprints, so that any number of changes
 * of one entry cost one write, and also keeps each as a step of its own, for the case that only some of them can be stored.
 *
 * 1. `open`: operations join it.
 * 2. `sealed`: its commit has been made from the cache, and is sent once the batches before it have ended.
 * 3. `ended`: it is durable, or `error` says why its remaining steps were rolled back.
 */
export class Batch implements Footprint {
  state: 'open' | 'sealed' | 'ended' = 'open';
  /** Those that are not stored yet, in order. */
  readonly steps: { readonly step: Step; readonly draft: Draft }[] = [];
  readonly dentries = new Map<Dentry, DentryChange>();
  readonly nodes = new Map<Node, NodeChange>();
  readonly anchored = new Set<Node>();
  /** The holders whose entries it changes, and whether it adds or removes any there. */
  readonly holders = new Map<Holder, boolean>();
  /** Batches whose changes it builds on: it fails with them. */
  readonly needs = new Set<Batch>();
  /** The files whose `fsync` is waiting for it. */
  readonly synced: Node[] = [];
  /** Set when it is sealed. */
  draft: Draft | undefined;
  staged: StagedCommit | undefined;
  /** What it has spent of the space grants. */
  readonly debts: SpaceNeeds[] = [];
  /** A lease that it relies on was lost, so the store has to check its conditions. */
  isLost = false;
  /** The batches that have to end before it is sent. */
  earlier: readonly Batch[] = [];
  /** Its commit, or an earlier one, has failed and waits for the servers or for free space. Recalls do not wait for it. */
  isStalled = false;
  private stallWaiters: (() => void)[] | undefined;
  bytes = 0;
  /** Roughly its operations in the transaction. */
  weight = 0;
  timer: Timer | undefined;
  error: Error | undefined;
  /** Never rejects. */
  readonly done: Promise<void>;
  end: () => void = () => undefined;

  /** `isChecked`: one operation that has no exclusive leases, or no space granted. Nobody may see its changes before it has ended. */
  constructor(
    readonly isChecked: boolean,
    readonly generation: Generation,
  ) {
    this.done = new Promise((resolve) => (this.end = resolve));
  }

  /** Whether its commit sets the mtime of a directory, whatever that was before. */
  setsMtimeOf({ owner }: Holder): boolean {
    return !this.isChecked && owner !== undefined && this.draft?.modified.get(owner) === true;
  }

  /** Whether an `fsync` is waiting for its change of a file, or of that file's name in a directory. */
  isSyncing(node: Node): boolean {
    return this.synced.some((file) => file === node || (file.home.holder.owner === node && this.dentries.get(file.home)?.isReplaced));
  }

  stall(): void {
    this.isStalled = true;
    for (const wake of this.stallWaiters ?? []) wake();
  }

  async endedOrStalled(): Promise<void> {
    if (!this.isStalled) await Promise.race([this.done, new Promise<void>((resolve) => (this.stallWaiters ??= []).push(resolve))]);
  }

  /** Call it right after the step has changed the cache. */
  add(step: Step): void {
    this.steps.push({ step, draft: new Draft(step) });
    this.bytes += step.bytes;
    this.weight += step.weight;
    for (const node of step.anchored) this.anchored.add(node);
    for (const [dentry, change] of step.dentries) this.addDentry(dentry, change);
    for (const [node, { record, file }] of step.nodes) {
      let own = this.nodes.get(node);
      if (!own) {
        this.nodes.set(node, (own = {}));
        node.batches = [...node.batches, this];
        this.weight++;
      }
      if (record) mergeRecord((own.record ??= { ...record, fields: new Set(), xattrNames: new Set() }), record);
      if (file) this.weight += mergeFile((own.file ??= { ...file, extents: new Extents() }), file);
    }
  }

  private addDentry(dentry: Dentry, change: DentryChange): void {
    const { holder } = dentry;
    const known = this.dentries.get(dentry);
    if (!known) this.weight++;
    this.dentries.set(dentry, { ...(known ?? change), isReplaced: change.isReplaced || known?.isReplaced === true });
    dentry.batch = this;
    if (!this.holders.has(holder)) holder.batches = [...holder.batches, this];
    this.holders.set(holder, change.isReplaced || this.holders.get(holder) === true);
  }
}

function mergeRecord(into: RecordChange, { fields, xattrNames, readsXattrs }: RecordChange): void {
  for (const field of fields) into.fields.add(field);
  for (const name of xattrNames) into.xattrNames.add(name);
  into.readsXattrs ||= readsXattrs;
}

/** Returns by how many extents it has grown. */
function mergeFile(into: FileChange, { extents, isTruncated, isAppendOnly }: FileChange): number {
  if (isTruncated) [into.extents, into.isTruncated] = [new Extents(), true];
  into.isAppendOnly &&= isAppendOnly;
  const before = into.extents.count;
  into.extents.add(extents);
  return into.extents.count - before;
}
