import { DaosError } from '@daos/common';
import type { CreatedEntry, EntryBody } from '@daos/dfs';
import { Semaphore, forEachLimit } from '@daos/gurt';

import { isSameFile, type Identity } from '../identity.js';
import { BATCH_ENTRIES_MAX } from './batch/batch_queue.js';
import { Batches, finalFailure } from './batch/batches.js';
import { CopyError, SourceGone, attempt, errnoError, isHopeless } from './copy_error.js';
import { DfsFolder, creationMode } from './dfs_folder.js';
import { FileCopier } from './file_copier.js';
import { SELF, pathOf, type SourceFile, type SourceFolder, type TreeFolder, type TreeNode } from './folder.js';
import { HardLinks } from './hard_links.js';
import { Metadata, type MetadataOptions } from './metadata.js';
import { attemptRead, currentEntry, discardDirectory, isSameInode, ofSource, type SourceEntry } from './replacement.js';

/** Files under way at once. Small files spend their time waiting for servers; this many hide it. */
const FILES_IN_FLIGHT = 64;
/** Each attempt to copy a path but the first follows a replacement of its entry. */
const ATTEMPTS_MAX = 32;
const TALLIED = ['directories', 'files', 'links', 'bytes', 'vanished'] as const;
type Tallied = (typeof TALLIED)[number];

/** What is at the target, and what is not. */
export interface CopyStats {
  directories: number;
  files: number;
  links: number;
  bytes: number;
  /** Entries and attributes that the target cannot store. */
  unsupported: number;
  /** Entries whose owner or group could not be preserved. */
  ownersLost: number;
  /** Entries that were gone from the source when it was their turn. */
  vanished: number;
  /** Entries that could not be copied; a folder counts as one. */
  failed: number;
}

export interface CopyOptions extends Omit<MetadataOptions, 'onOwnerLost'> {
  readonly signal: AbortSignal;
  /** Called for everything that could not be copied. */
  readonly onFailure: (failure: CopyError) => void;
}

/** A target directory that waits for its contents before it gets its final mode and times. */
interface Finish {
  readonly folder: TreeFolder;
  readonly source: SourceFolder;
  /** This copy has created it, so it holds nothing that could be overwritten. */
  readonly isNew: boolean;
  readonly step: Step;
  /** Undefined for a directory that belongs to the caller. */
  readonly own: { readonly metadata: Metadata; readonly created: CreatedEntry | undefined } | undefined;
  /** What it and its contents have added to the statistics. */
  readonly tally: Partial<Record<Tallied, number>>;
  /** The source was removed before its listing had ended. */
  isGone?: true;
  isEmpty: boolean;
  /** Children under way, and one for the listing itself. */
  open: number;
}

/** An entry to copy: where it is and where it goes to. */
interface Step extends SourceEntry {
  readonly to: TreeFolder;
  readonly name: Buffer;
  readonly parent: Finish | undefined;
  /** Only the contents of `from` are copied, into `to`. */
  readonly isContents?: true;
  readonly failedAttempts?: number;
}

/** A source directory that is open, and whose target is yet to be created or opened. */
interface Entering {
  readonly step: Step;
  readonly existing: TreeNode | undefined;
  readonly metadata: Metadata;
  readonly source: SourceFolder;
}

/** Whether an entry is finished, or waits for a batch or another attempt to finish it. */
type Progress = 'done' | 'deferred';

/**
 * Copies trees. One instance makes one copy. What fails is told and left out; the rest is copied. An attempt copies one inode. If that is
 * gone too early, its name is looked up again when the other work is done, and its directory stays incomplete until then.
 */
export class Copier {
  readonly stats: CopyStats = { directories: 0, files: 0, links: 0, bytes: 0, unsupported: 0, ownersLost: 0, vanished: 0, failed: 0 };
  /** The first entry that could not be copied. */
  failure: CopyError | undefined;
  private readonly slots = new Semaphore(FILES_IN_FLIGHT);
  private readonly files: FileCopier;
  private readonly batches = new Batches(() => this.stopped);
  private readonly hardLinks = new HardLinks();
  private readonly metadata: MetadataOptions;
  private readonly running = new Set<Promise<void>>();
  /** Entries whose inode was gone. */
  private readonly retries: Step[] = [];
  /** Nothing else would succeed either. */
  private isHopeless = false;
  /** Identity of the folder that the copy goes to. */
  private made: Identity | undefined;

  constructor(private readonly options: CopyOptions) {
    this.files = new FileCopier(FILES_IN_FLIGHT, options.signal);
    const onUnsupported = (path: string, what: string): void => {
      this.stats.unsupported++;
      options.onUnsupported(path, what);
    };
    this.metadata = { ...options, onUnsupported, onOwnerLost: () => this.stats.ownersLost++ };
  }

  /**
   * Copies `node` of `from` to `name` in `to`: a file, a symlink, or a folder with all that it holds. Resolves once nothing
   * is under way any more; `stats` tells how it went. Rejects with the signal's reason.
   */
  async copy(from: SourceFolder, node: TreeNode, to: TreeFolder, name: Buffer): Promise<void> {
    const step = { from, node, to, name, parent: undefined };
    this.made = undefined;
    if (node.kind === 'directory') await this.walk([], [step]);
    else await this.start(step, () => this.copyLeaf(step));
    await this.settle();
  }

  /** Copies everything in a directory into the existing folder `to`. */
  async copyContents(directory: SourceFolder, to: TreeFolder): Promise<void> {
    const source = await currentEntry(directory, SELF, true);
    if (!source) throw new CopyError('Failed to stat', directory.path, errnoError('ENOENT'));
    this.made = (await to.node(SELF))?.identity();
    await this.walk([], [{ ...source, to, name: SELF, parent: undefined, isContents: true }]);
    await this.settle();
  }

  /** Records and reports an entry that could not be copied. */
  fail(failure: CopyError): void {
    this.stats.failed++;
    this.failure ??= failure;
    this.options.onFailure(failure);
    if (isHopeless(failure.status)) this.isHopeless = true;
  }

  /** Whether nothing new is to be begun. */
  private get stopped(): boolean {
    return this.isHopeless || this.options.signal.aborted;
  }

  private async settle(): Promise<void> {
    const directories: Step[] = [];
    for (;;) {
      if (this.running.size > 0) await Promise.all(this.running);
      else if (!this.batches.isIdle) await this.batches.drain();
      else if (directories.length > 0) await this.walk([], directories.splice(0));
      else if (this.retries.length === 0) break;
      else {
        for (const step of this.retries.splice(0)) {
          await this.batches.ready();
          await this.start(step, () => this.retry(step, directories));
        }
      }
    }
    this.options.signal.throwIfAborted();
  }

  /** Copies what has the entry's name now, or adds it to `directories`. */
  private async retry(failed: Step, directories: Step[]): Promise<Progress> {
    const { from, node, parent, failedAttempts } = failed;
    const current = await currentEntry(from, node.name, !parent);
    if (!current) {
      this.add(parent, 'vanished');
      return 'done';
    }
    if (failedAttempts === ATTEMPTS_MAX) {
      const detail = `it was replaced during each of ${ATTEMPTS_MAX} attempts; copy it from a snapshot, or pause its writer`;
      throw new CopyError('Failed to copy', pathOf(from, node.name), new DaosError('BUSY', detail));
    }
    const step = { ...failed, ...current };
    if (step.node.kind !== 'directory') return this.copyLeaf(step);
    directories.push(step);
    return 'deferred';
  }

  /** The result of work on an entry; undefined when it failed, which is noted. */
  private async tried<T>(step: Step, work: () => Promise<T>): Promise<T | 'deferred' | undefined> {
    try {
      return await work();
    } catch (error) {
      if (this.options.signal.aborted) return undefined;
      if (error instanceof SourceGone) {
        this.retries.push({ ...step, failedAttempts: (step.failedAttempts ?? 0) + 1 });
        return 'deferred';
      }
      this.fail(error instanceof CopyError ? error : new CopyError('Failed to copy', undefined, error));
      return undefined;
    }
  }

  /**
   * Lists directories one after the other while their files are being copied. The subdirectories that are found wait in `found` until they
   * fill a batch or nothing else is left to list.
   */
  private async walk(stack: Finish[], found: Step[]): Promise<void> {
    while (!this.stopped) {
      if (stack.length === 0) await this.enterAll(found.splice(0), stack);
      const finish = stack.pop();
      if (!finish) return;
      await this.tried(finish.step, () => this.list(finish, stack, found));
      await this.leave(finish);
    }
  }

  private async list(finish: Finish, stack: Finish[], found: Step[]): Promise<void> {
    const { source, folder } = finish;
    const nodes = source.nodes({ willRead: true })[Symbol.asyncIterator]();
    for (;;) {
      const next = await attemptRead('Failed to read directory', source.path, () => nodes.next()).catch((error: unknown) => {
        if (!(error instanceof SourceGone)) throw error;
        finish.isGone = true;
      });
      if (!next || next.done || this.stopped) break;
      const node = next.value;
      const step: Step = { from: source, node, to: folder, name: node.name, parent: finish };
      finish.open++;
      finish.isEmpty = false;
      await this.batches.ready();
      if (node.kind !== 'directory') await this.start(step, () => this.copyLeaf(step));
      else if (found.push(step) === BATCH_ENTRIES_MAX) await this.enterAll(found.splice(0), stack);
    }
    await nodes.return?.();
  }

  /** Creates or opens the targets of source directories, the new ones of a container in one commit, and pushes them on the stack. */
  private async enterAll(steps: readonly Step[], stack: Finish[]): Promise<void> {
    const push = async (step: Step, enter: () => Promise<Finish | 'deferred'>): Promise<void> => {
      const entered = this.stopped ? undefined : await this.tried(step, enter);
      if (!entered) await this.leave(step.parent);
      else if (entered !== 'deferred') stack.push(entered);
    };
    const batch = new Batches(() => this.stopped);
    await forEachLimit(steps, FILES_IN_FLIGHT, (step) =>
      push(step, async () => {
        const { from, node, to, name } = step;
        if (step.isContents) return this.entered({ folder: to, source: from, step, isNew: false, own: undefined });
        const existing = await this.existingTarget(step);
        const metadata = await ofSource('Failed to stat', from, node, () => Metadata.read(from, node, this.metadata));
        const source = await ofSource('Failed to open directory', from, node, () => from.openFolder(node));
        const enter = (created?: CreatedEntry): Promise<Finish> => this.enter({ step, existing, metadata, source }, created);
        if (existing) return enter();
        const isDeferred = batch.create(to, name, { kind: 'directory' }, creationMode(metadata.initialMode(existing), metadata.policy), {
          onCommitted: (created) => push(step, () => enter(created)),
          onFailed: async (error) => {
            if (this.mayRepeat('Failed to create directory', step, error)) await push(step, enter);
          },
        });
        return isDeferred ? 'deferred' : enter();
      }),
    );
    await batch.drain();
  }

  private async enter({ step, existing, metadata, source }: Entering, created: CreatedEntry | undefined): Promise<Finish> {
    const { to, name, parent } = step;
    const path = pathOf(to, name);
    const folder =
      created && to instanceof DfsFolder
        ? to.openCreated(created)
        : await attempt('Failed to create directory', path, () => to.makeFolder(name, metadata.initialMode(existing), metadata.policy));
    if (!parent) this.made = await attempt('Failed to stat', path, async () => (await to.node(name))?.identity());
    return this.entered({ folder, source, step, isNew: existing === undefined, own: { metadata, created } });
  }

  private entered(directory: Omit<Finish, 'tally' | 'isEmpty' | 'open'>): Finish {
    const finish = { ...directory, tally: {}, isEmpty: true, open: 1 };
    this.add(finish, 'directories');
    return finish;
  }

  /** One child of a directory is done; the last one completes the directory, and so on upwards. */
  private async leave(finish: Finish | undefined): Promise<void> {
    for (let at = finish; at !== undefined && !this.stopped && --at.open === 0; at = at.step.parent) {
      const full = at;
      if ((await this.tried(full.step, () => this.complete(full))) === 'deferred') return;
    }
  }

  /**
   * The listing of a directory that is being removed lacks entries, so a copy counts only if the directory has not been replaced. That of a
   * directory without a successor is kept.
   */
  private async discardIfReplaced({ step, isNew, isGone, tally }: Finish): Promise<void> {
    const { from, node, to, name, parent } = step;
    const current = await currentEntry(from, node.name, !parent);
    if (!current) return this.add(parent, 'vanished', isGone ? 1 : 0);
    if (!isGone && isSameInode(node, current.node)) return;
    this.hardLinks.forgetBelow(pathOf(to, name));
    if (isNew) await attempt('Failed to replace', pathOf(to, name), () => discardDirectory(to, name));
    if (isNew && !parent) this.made = undefined;
    for (const field of TALLIED) this.add(parent, field, -(tally[field] ?? 0));
    throw new SourceGone(pathOf(from, node.name));
  }

  private async complete(finish: Finish): Promise<Progress> {
    const { step, own, folder, source, isNew, isEmpty } = finish;
    if (own) await Promise.all([folder.close(), source.close()]);
    await this.discardIfReplaced(finish);
    if (!own) return 'done';
    const { metadata, created } = own;
    const apply = (): Promise<Progress> => this.applyMetadata(step, metadata, { isNew, isEmpty });
    const attributes = created && metadata.preservedAttributes(created.inode.mode);
    if (!attributes) return apply();
    this.batches.update(created, attributes, {
      onCommitted: () => {
        metadata.reportOmitted(isEmpty);
        return this.leave(step.parent);
      },
      onFailed: (error) => this.repeat('Failed to set attributes of', step, error, apply),
    });
    return 'deferred';
  }

  /** Starts work on an entry once a slot is free. */
  private async start(step: Step, work: () => Promise<Progress>): Promise<void> {
    await this.slots.acquire();
    if (this.stopped) {
      this.slots.release();
      return;
    }
    const task = this.tried(step, work)
      .then((progress) => (progress === 'deferred' ? undefined : this.leave(step.parent)))
      .finally(() => {
        this.running.delete(task);
        this.slots.release();
      });
    this.running.add(task);
  }

  /** Repeats on its own what has failed as part of a batch. */
  private async repeat(what: string, step: Step, batchError: unknown, work: () => Promise<Progress>): Promise<void> {
    if (this.mayRepeat(what, step, batchError)) await this.start(step, work);
  }

  /** If not, the entry is reported as failed. */
  private mayRepeat(what: string, { to, name }: Step, batchError: unknown): boolean {
    const failure = finalFailure(what, pathOf(to, name), batchError);
    if (failure && !this.options.signal.aborted) this.fail(failure);
    return !failure;
  }

  private async copyLeaf(step: Step): Promise<Progress> {
    const { node, to, name } = step;
    if (this.options.preserved !== 'all' || !node.hardLinks) return this.copyEntry(step, 'batched');
    // The other links wait for the first copy, so that must not wait for a batch to fill.
    const copy = async (): Promise<void> => void (await this.copyEntry(step, 'alone'));
    await this.hardLinks.copyOrLink(node, { folder: to, name }, copy, async (first) => {
      const path = pathOf(to, name);
      if (await this.existingTarget(step)) await attempt('Failed to replace', path, () => to.remove(name));
      if (await attempt('Failed to create hard link', path, () => to.makeHardLink(name, first))) return this.count(step);
      this.metadata.onUnsupported(pathOf(step.from, node.name), 'hard link');
      return copy();
    });
    return 'done';
  }

  private async copyEntry(step: Step, commit: 'batched' | 'alone'): Promise<Progress> {
    const { from, node } = step;
    const metadata = await ofSource('Failed to stat', from, node, () => Metadata.read(from, node, this.metadata));
    // Opened before any request to the target, during which it could be replaced.
    const source = node.kind === 'file' ? await ofSource('Failed to open', from, node, () => from.openSource(node)) : undefined;
    try {
      return await this.store(step, metadata, source, commit);
    } finally {
      // Everything has been read, and a batch may already hold the file.
      await source?.close().catch(() => undefined);
    }
  }

  private async store(step: Step, metadata: Metadata, source: SourceFile | undefined, commit: 'batched' | 'alone'): Promise<Progress> {
    const { from, node, to, name } = step;
    const path = pathOf(to, name);
    const existing = await this.existingTarget(step);
    const [mode, { policy }] = [metadata.initialMode(existing), metadata];
    const makeWay = async (): Promise<void> => {
      if (existing && this.isReplaced(existing, node)) await attempt('Failed to replace', path, () => to.remove(name));
    };
    const batch = { isJoined: false };
    const defer = (body: EntryBody): boolean => (batch.isJoined = commit === 'batched' && !existing && this.defer(step, metadata, body));
    if (source) {
      await makeWay();
      const file = { source, sourcePath: pathOf(from, node.name), listedSize: node.size, to, name, mode, policy };
      const onBytes = (count: number): void => this.add(step.parent, 'bytes', count);
      await this.files.copy({ ...file, onBytes, defer: (content) => defer({ kind: 'file', content }) });
    } else if (node.kind === 'symlink') {
      const target = await ofSource('Failed to read link', from, node, () => from.readLink(node));
      await makeWay();
      if (!defer({ kind: 'symlink', target })) await attempt('Failed to create link', path, () => to.makeLink(name, target));
    } else {
      await makeWay();
      const isMade = await attempt('Failed to create', path, () => to.makeSpecial(name, node, mode, policy));
      if (!isMade) {
        this.metadata.onUnsupported(pathOf(from, node.name), 'special file');
        return 'done';
      }
    }
    return batch.isJoined ? 'deferred' : this.applyMetadata(step, metadata, { isNew: !existing, isEmpty: false });
  }

  /** Queues a new file or symlink with its metadata. False when it cannot be part of a batch. */
  private defer(step: Step, metadata: Metadata, body: EntryBody): boolean {
    const attributes = metadata.ofNewLeaf;
    if (!attributes) return false;
    const { mtimeNs } = attributes;
    const bytes = body.kind === 'file' ? body.content.length : 0;
    const finish = (): Promise<void> => {
      metadata.reportOmitted(false);
      this.count(step);
      return this.leave(step.parent);
    };
    const apply = (): Promise<Progress> => this.applyMetadata(step, metadata, { isNew: true, isEmpty: false });
    const what = body.kind === 'file' ? 'File write failed:' : 'Failed to create link';
    return this.batches.create(step.to, step.name, body, attributes, {
      onCommitted: async (created) => {
        this.add(step.parent, 'bytes', bytes);
        if (mtimeNs === undefined || bytes === 0) return finish();
        const onFailed = (error: unknown): Promise<void> => this.repeat('Failed to set attributes of', step, error, apply);
        this.batches.update(created, { mtimeNs }, { onCommitted: finish, onFailed });
      },
      onFailed: (error) => this.repeat(what, step, error, () => this.copyEntry(step, 'alone')),
    });
  }

  private async applyMetadata(step: Step, metadata: Metadata, state: { isNew: boolean; isEmpty: boolean }): Promise<Progress> {
    const { node, to, name } = step;
    await attempt('Failed to set attributes of', pathOf(to, name), () => metadata.apply(to, name, state));
    if (node.kind !== 'directory') this.count(step);
    return 'done';
  }

  private count({ node, parent }: Step): void {
    this.add(parent, node.kind === 'symlink' ? 'links' : 'files');
  }

  private add(directory: Finish | undefined, field: Tallied, count = 1): void {
    this.stats[field] += count;
    for (let at = directory; at; at = at.step.parent) at.tally[field] = (at.tally[field] ?? 0) + count;
  }

  /**
   * Whether an existing entry is removed rather than written to. A symlink in the target could lead anywhere. Where hard links are
   * preserved, those of an earlier copy need not hold any more.
   */
  private isReplaced(existing: TreeNode, source: TreeNode): boolean {
    return source.kind !== 'file' || existing.kind === 'symlink' || (this.options.preserved === 'all' && existing.hardLinks !== undefined);
  }

  /**
   * The entry that the copy is going to overwrite. Fails if that is the source, which would be truncated before it is read, or the file
   * that a source symlink leads to; and if a directory is about to receive its own copy, which would never end.
   */
  private existingTarget({ from, node, to, name, parent }: Step): Promise<TreeNode | undefined> {
    const same = (): CopyError => new CopyError('Source and destination are the same:', pathOf(from, node.name), new DaosError('INVAL'));
    return attempt('Failed to stat', pathOf(to, name), async () => {
      if (node.kind === 'directory' && isSameFile(node.identity(), this.made)) throw same();
      const existing = parent?.isNew ? undefined : await to.node(name);
      if (!existing) return undefined;
      const identity = existing.identity();
      if (isSameFile(identity, node.identity())) throw same();
      if (node.kind === 'symlink' && isSameFile(identity, await from.referent(node.name))) throw same();
      if ((existing.kind === 'directory') === (node.kind === 'directory')) return existing;
      throw new CopyError('Failed to create', pathOf(to, name), errnoError(existing.kind === 'directory' ? 'EISDIR' : 'ENOTDIR'));
    });
  }
}
