import { DaosError } from '@daos/common';
import { Semaphore } from '@daos/gurt';

import { isSameFile, type Identity } from '../identity.js';
import { CopyError, SourceGone, attempt, errnoError, isHopeless } from './copy_error.js';
import { FileCopier } from './file_copier.js';
import { pathOf, SELF, type TreeFolder, type TreeNode } from './folder.js';
import { HardLinks } from './hard_links.js';
import { Metadata, type MetadataOptions } from './metadata.js';

/** Files under way at once. Small files spend their time waiting for servers; this many hide it. */
const FILES_IN_FLIGHT = 64;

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
  readonly source: TreeFolder;
  readonly parent: Finish | undefined;
  /** This copy has created it, so it holds nothing that could be overwritten. */
  readonly isNew: boolean;
  readonly complete: ((isEmpty: boolean) => Promise<void>) | undefined;
  isEmpty: boolean;
  /** Children under way, and one for the listing itself. */
  open: number;
}

/** An entry to copy: where it is and where it goes to. */
interface Step {
  readonly from: TreeFolder;
  readonly node: TreeNode;
  readonly to: TreeFolder;
  readonly name: Buffer;
  readonly parent: Finish | undefined;
}

/** Copies trees. One instance makes one copy. What fails is told and left out; the rest is copied. */
export class Copier {
  readonly stats: CopyStats = { directories: 0, files: 0, links: 0, bytes: 0, unsupported: 0, ownersLost: 0, vanished: 0, failed: 0 };
  /** The first entry that could not be copied. */
  failure: CopyError | undefined;
  private readonly slots = new Semaphore(FILES_IN_FLIGHT);
  private readonly files: FileCopier;
  private readonly hardLinks = new HardLinks();
  private readonly metadata: MetadataOptions;
  private readonly running = new Set<Promise<void>>();
  /** Nothing else would succeed either. */
  private isHopeless = false;
  /** Identity of the folder that the copy goes to. */
  private made: Identity | undefined;

  constructor(private readonly options: CopyOptions) {
    this.files = new FileCopier(FILES_IN_FLIGHT, options.signal, (count) => (this.stats.bytes += count));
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
  async copy(from: TreeFolder, node: TreeNode, to: TreeFolder, name: Buffer): Promise<void> {
    const step = { from, node, to, name, parent: undefined };
    this.made = undefined;
    if (node.kind === 'directory') {
      const entered = await this.tried(() => this.enter(step));
      if (entered) await this.walk([entered]);
    } else await this.start(step);
    await this.settle();
  }

  /** Copies everything in `from` into the existing folder `to`. */
  async copyContents(from: TreeFolder, to: TreeFolder): Promise<void> {
    this.stats.directories++;
    this.made = (await to.node(SELF))?.identity();
    // Both belong to the caller, so nothing is left to do when it is full.
    const open = Number.MAX_SAFE_INTEGER;
    await this.walk([{ folder: to, source: from, parent: undefined, isNew: false, complete: undefined, isEmpty: true, open }]);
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
    while (this.running.size > 0) await Promise.all(this.running);
    this.options.signal.throwIfAborted();
  }

  /** The result of a step; undefined when it failed, which is noted. */
  private async tried<T>(step: () => Promise<T>): Promise<T | undefined> {
    try {
      return await step();
    } catch (error) {
      if (this.options.signal.aborted) return undefined;
      if (error instanceof SourceGone) {
        this.stats.vanished++;
        return undefined;
      }
      this.fail(error instanceof CopyError ? error : new CopyError('Failed to copy', undefined, error));
      return undefined;
    }
  }

  /** Lists folders one after the other, depth first, while their files are being copied. */
  private async walk(stack: Finish[]): Promise<void> {
    for (let at = stack.pop(); at !== undefined; at = stack.pop()) {
      const finish = at;
      await this.tried(() => this.list(finish, stack));
      if (this.stopped) return;
      await this.leave(finish);
    }
  }

  private async list(finish: Finish, stack: Finish[]): Promise<void> {
    const { source, folder } = finish;
    const nodes = source.nodes()[Symbol.asyncIterator]();
    for (;;) {
      const next = await attempt('Failed to read directory', source.path, () => nodes.next()).catch((error: CopyError) => {
        throw error.status.der === 'NONEXIST' ? new SourceGone(source.path) : error;
      });
      if (next.done || this.stopped) break;
      const node = next.value;
      const step: Step = { from: source, node, to: folder, name: node.name, parent: finish };
      finish.open++;
      finish.isEmpty = false;
      if (node.kind !== 'directory') {
        await this.start(step);
        continue;
      }
      const entered = await this.tried(() => this.enter(step));
      if (entered) stack.push(entered);
      else finish.open--;
    }
    await nodes.return?.();
  }

  /** Creates or opens the target of a source directory. */
  private async enter(step: Step): Promise<Finish> {
    const { from, node, to, name, parent } = step;
    const path = pathOf(to, name);
    const existing = await this.existingTarget(step);
    const metadata = await ofSource('Failed to stat', from, node, () => Metadata.read(from, node, this.metadata));
    const source = await ofSource('Failed to open directory', from, node, () => from.openFolder(node));
    const folder = await attempt('Failed to create directory', path, () =>
      to.makeFolder(name, metadata.initialMode(existing), metadata.policy),
    );
    this.stats.directories++;
    if (!parent) this.made = await attempt('Failed to stat', path, async () => (await to.node(name))?.identity());
    const isNew = existing === undefined;
    const complete = (isEmpty: boolean): Promise<void> =>
      attempt('Failed to set attributes of', path, () => metadata.apply(to, name, { isNew, isEmpty }));
    return { folder, source, parent, isNew, complete, isEmpty: true, open: 1 };
  }

  /** One child of a folder is done; the last one completes the folder, and so on upwards. */
  private async leave(finish: Finish): Promise<void> {
    for (let at: Finish | undefined = finish; at !== undefined && --at.open === 0; at = at.parent) {
      const { complete, folder, source, isEmpty } = at;
      await this.tried(async () => {
        await complete?.(isEmpty);
        await Promise.all([folder.close(), source.close()]);
      });
    }
  }

  /** Starts to copy a file, link or special file, when there is a place. */
  private async start(step: Step): Promise<void> {
    await this.slots.acquire();
    if (this.stopped) {
      this.slots.release();
      return;
    }
    const task = this.tried(() => this.copyLeaf(step))
      .then(() => (step.parent && !this.stopped ? this.leave(step.parent) : undefined))
      .finally(() => {
        this.running.delete(task);
        this.slots.release();
      });
    this.running.add(task);
  }

  private copyLeaf(step: Step): Promise<void> {
    const { node, to, name } = step;
    const copy = (): Promise<void> => this.copyEntry(step);
    if (this.options.preserved !== 'all') return copy();
    return this.hardLinks.copyOrLink(node, { folder: to, name }, copy, async (first) => {
      const path = pathOf(to, name);
      if (await this.existingTarget(step)) await attempt('Failed to replace', path, () => to.remove(name));
      if (await attempt('Failed to create hard link', path, () => to.makeHardLink(name, first))) return this.count(node);
      this.metadata.onUnsupported(pathOf(step.from, node.name), 'hard link');
      return copy();
    });
  }

  private async copyEntry(step: Step): Promise<void> {
    const { from, node, to, name } = step;
    const path = pathOf(to, name);
    const existing = await this.existingTarget(step);
    const metadata = await ofSource('Failed to stat', from, node, () => Metadata.read(from, node, this.metadata));
    const [mode, { policy }] = [metadata.initialMode(existing), metadata];
    const makeWay = async (): Promise<void> => {
      if (existing && this.isReplaced(existing, node)) await attempt('Failed to replace', path, () => to.remove(name));
    };
    if (node.kind === 'file') {
      const source = await ofSource('Failed to open', from, node, () => from.openSource(node));
      try {
        await makeWay();
        await this.files.copy({ source, sourcePath: pathOf(from, node.name), listedSize: node.size, to, name, mode, policy });
      } finally {
        await source.close();
      }
    } else if (node.kind === 'symlink') {
      const target = await ofSource('Failed to read link', from, node, () => from.readLink(node));
      await makeWay();
      await attempt('Failed to create link', path, () => to.makeLink(name, target));
    } else {
      await makeWay();
      const isMade = await attempt('Failed to create', path, () => to.makeSpecial(name, node, mode, policy));
      if (!isMade) return this.metadata.onUnsupported(pathOf(from, node.name), 'special file');
    }
    await attempt('Failed to set attributes of', path, () => metadata.apply(to, name, { isNew: !existing, isEmpty: false }));
    this.count(node);
  }

  private count({ kind }: TreeNode): void {
    if (kind === 'symlink') this.stats.links++;
    else this.stats.files++;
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

/** Runs a step that needs an entry of the source: when it fails because the entry is gone, that is told as such. */
async function ofSource<T>(what: string, from: TreeFolder, node: TreeNode, step: () => Promise<T>): Promise<T> {
  try {
    return await step();
  } catch (error) {
    const path = pathOf(from, node.name);
    const failure = new CopyError(what, path, error);
    const isThere = isHopeless(failure.status) || (await from.node(node.name).catch(() => node)) !== undefined;
    throw isThere ? failure : new SourceGone(path);
  }
}
