import type { Daos } from '@daos/client';
import { DaosError } from '@daos/common';
import { InterruptedError, type VerbContext } from '@daos/control/cli';
import { encodeByteText } from '@daos/gurt';

import { isDaosUri } from '../../daos_uri.js';
import { followsLast, lastName, namesDirectory, pathBelow, resolvePlace, splitPath } from '../../place.js';
import { withDaos } from '../../session.js';
import { StatusLine } from '../../status_line.js';
import { isSameFile, type Identity } from '../identity.js';
import { snapOption } from '../mounts.js';
import { Census } from './census.js';
import { optionsLike } from './container_model.js';
import { Copier, type CopyStats } from './copier.js';
import { attempt, CopyError, errnoError, isHopeless } from './copy_error.js';
import { SELF, type FolderEntry, type TreeFolder, type TreeNode } from './folder.js';
import type { Preserved } from './metadata.js';
import { progressLine } from './progress.js';
import { containerPlaceOf, daosEnd, localEnd, type DaosEndOptions, type TreeEnd } from './tree_end.js';

export interface CopyRequest {
  /** Paths on this host or `daos://pool/container[/path]`; with several, the target must be a directory. */
  readonly sources: readonly string[];
  readonly dst: string;
  readonly preserved: Preserved;
  /** As `cp -R`: a source that is a symlink or a special file is copied as such. */
  readonly isRecursive: boolean;
  readonly ignoreUnsupported: boolean;
  /** Whether a missing target container is created. */
  readonly mayCreate: boolean;
  /** Receives the properties of a source container. With a source on this host, it provides those of the target container. */
  readonly propsFile?: string | undefined;
}

/** How a copy went. */
export interface CopyReport {
  readonly stats: CopyStats;
  /** The first thing that could not be copied. */
  readonly failure: CopyError | undefined;
  readonly source: TreeEnd;
  readonly target: TreeEnd;
  /** The target is a directory that has received the copy under the source's name. */
  readonly isInside: boolean;
}

/** A source as it was found. `name` is what the copy is called in an existing directory; `.` stands for the source's contents. */
interface Source {
  readonly from: TreeFolder;
  readonly node: TreeNode;
  readonly name: string;
}

/**
 * Copies; progress and failures of single entries go to stderr as they come. Rejects with a `CopyError` or `ConnectError` when
 * the copy cannot begin, and with an `InterruptedError` after Ctrl-C.
 */
export async function runCopy(context: VerbContext, request: CopyRequest): Promise<CopyReport> {
  const isLocal = [...request.sources, request.dst].every((text) => !containerPlaceOf(text));
  if (isLocal && snapOption(context) === undefined) return new CopyRun(context, request, undefined).run();
  return withDaos(context, (daos) => new CopyRun(context, request, daos).run());
}

class CopyRun {
  private readonly copier: Copier;
  private readonly census: Census;
  /** The sources that were copied into the target directory, by name. */
  private readonly copied = new Map<string, Identity>();
  private isInside = false;
  private progress: StatusLine | undefined;
  private source: TreeEnd | undefined;
  private target: TreeEnd | undefined;

  constructor(
    private readonly context: VerbContext,
    private readonly request: CopyRequest,
    private readonly daos: Daos | undefined,
  ) {
    this.copier = new Copier({
      signal: context.signal,
      preserved: request.preserved,
      copiesXattrs: [...request.sources, request.dst].every((text) => containerPlaceOf(text)),
      onUnsupported: (path, what) => {
        if (!request.ignoreUnsupported) this.report('error', `${what} not supported on destination: '${path}'`);
      },
      onNotice: (path, what) => this.report('notice', `${what} not copied: '${path}'`),
      onFailure: (failure) => this.report('error', failure.message),
    });
    this.census = new Census(context.signal);
  }

  async run(): Promise<CopyReport> {
    const { sources, dst } = this.request;
    try {
      if (sources.length > 1) await this.copySeveral();
      else for (const text of sources) await this.copySource(text);
    } catch (error) {
      if (this.context.signal.aborted) throw interrupted(this.copier.stats, dst);
      throw error;
    } finally {
      this.progress?.stop();
      if (this.source) await closeQuietly(this.source);
      if (this.target) await closeQuietly(this.target);
    }
    if (!this.source || !this.target) throw this.copier.failure ?? new Error('no source was given');
    return { stats: this.copier.stats, failure: this.copier.failure, source: this.source, target: this.target, isInside: this.isInside };
  }

  /** A source that fails does not keep the others from being copied. */
  private async copySeveral(): Promise<void> {
    const target = (this.target = await this.open(this.request.dst, { role: 'destination' }));
    if (!(await target.isFolder(target.path))) {
      throw new CopyError('With several sources, the target must be an existing directory:', target.path, new DaosError('NOTDIR'));
    }
    for (const text of this.request.sources) {
      await this.copySource(text).catch((error: unknown) => {
        if (!(error instanceof CopyError) || isHopeless(error.status)) throw error;
        this.copier.fail(error);
      });
    }
  }

  private async copySource(text: string): Promise<void> {
    if (this.source) await closeQuietly(this.source);
    const end = (this.source = await this.open(text, { role: 'source' }));
    // A missing source must not leave a new container behind.
    const source = await this.findSource(end, text);
    const target = (this.target ??= await this.openTarget(end));
    const to = await this.findTarget(source, target);
    if (source.node.kind === 'directory') await refuseInside(source.node, target, to.folder);
    if (this.isInside && this.isRepeated(source, to)) return;
    await this.showProgress(source);
    // An existing directory takes the attributes of `source/.` as with `cp -a`, but not those of a container's root.
    const isSpelledOut = lastName(text) === '.' && this.request.preserved === 'all';
    if (to.name.equals(SELF) && !isSpelledOut && target.createdContainer === undefined) {
      return this.copier.copyContents(await source.from.openFolder(source.node), to.folder);
    }
    await this.copier.copy(source.from, source.node, to.folder, to.name);
    const { stats } = this.copier;
    if (stats.vanished === 1 && stats.directories + stats.files + stats.links + stats.failed === 0) throw missing(end.path);
  }

  private async openTarget({ container }: TreeEnd): Promise<TreeEnd> {
    const { context } = this;
    const { dst, propsFile } = this.request;
    if (container) {
      if (propsFile !== undefined) await (await import('./props_file.js')).savePropsFile(context, container, propsFile);
      return this.open(dst, { role: 'destination', model: () => optionsLike(container, context.signal) });
    }
    if (propsFile === undefined) return this.open(dst, { role: 'destination' });
    const options = await (await import('./props_file.js')).loadPropsFile(context, propsFile);
    const target = await this.open(dst, { role: 'destination', model: () => Promise.resolve(options) });
    if (target.createdContainer === undefined) this.report('notice', `${propsFile} was not applied: the target container already exists`);
    return target;
  }

  private async open(text: string, options: Pick<DaosEndOptions, 'role' | 'model'>): Promise<TreeEnd> {
    const snap = options.role === 'source' ? snapOption(this.context) : undefined;
    const place = snap === undefined ? containerPlaceOf(text) : resolvePlace(text, 'entry');
    if (!place || !this.daos) return attempt('Failed to stat', text, async () => localEnd(text));
    return daosEnd(this.daos, place, { ...options, snap, signal: this.context.signal, mayCreate: this.request.mayCreate });
  }

  private findSource(end: TreeEnd, text: string): Promise<Source> {
    const { isRecursive } = this.request;
    return attempt('Failed to stat', end.path, async () => {
      const { folder, name } = splitPath(followsLast(text, isRecursive ? 'entry' : 'target') ? await end.follow(end.path) : end.path);
      const [parent, last] = [await end.folder(folder), encodeByteText(name)];
      const { from, node } = (await parent.resolve?.(last)) ?? { from: parent, node: await parent.node(last) };
      if (!node) throw missing(end.path);
      if (namesDirectory(text) && node.kind !== 'directory') throw errnoError('ENOTDIR');
      if (node.kind === 'special' && !isRecursive) {
        throw new CopyError('Not a regular file (-r copies the node; "-" as the source reads a stream):', end.path, errnoError('EINVAL'));
      }
      return { from, node, name: isDaosUri(text) && end.path === '/' ? '.' : lastName(text) };
    });
  }

  /** An existing directory receives the copy; any other target is the copy's own name. */
  private async findTarget({ node, name: sourceName }: Source, target: TreeEnd): Promise<FolderEntry> {
    const isFolder = await target.isFolder(target.path);
    this.isInside = isFolder && sourceName !== '.';
    const named = isFolder ? pathBelow(await target.follow(target.path), sourceName) : target.path;
    if (!isFolder && node.kind !== 'directory' && namesDirectory(this.request.dst)) {
      throw new CopyError('Failed to create', named, errnoError('ENOTDIR'));
    }
    // As with cp, a file is written through a symlink that the command names, unless that dangles.
    const path = node.kind === 'file' ? await attempt('Failed to stat', named, () => target.follow(named)) : named;
    const parts = splitPath(path);
    const folder = await attempt('Failed to stat', parts.folder, () => target.folder(parts.folder));
    const name = encodeByteText(parts.name);
    if (path !== named && !(await folder.node(name)))
      throw new CopyError('Not writing through dangling symlink', named, errnoError('EEXIST'));
    return { folder, name };
  }

  /** True for a source that was named twice. Fails for another one of the same name, which would overwrite the first copy. */
  private isRepeated({ node, name }: Source, to: FolderEntry): boolean {
    const earlier = this.copied.get(name);
    if (isSameFile(earlier, node.identity())) return true;
    if (earlier && node.kind !== 'directory') {
      throw new CopyError('Will not overwrite just-created', pathBelow(to.folder.path, name), errnoError('EEXIST'));
    }
    this.copied.set(name, node.identity());
    return false;
  }

  /** On a terminal, also counts what there is to copy. */
  private async showProgress({ from, node }: Source): Promise<void> {
    this.progress ??= await StatusLine.start(
      this.context,
      (seconds) => `Copying: ${progressLine(this.copier.stats, this.census, seconds)}`,
    );
    if (!this.progress) return;
    void this.census.count(from, node).then(
      () => (this.census.isComplete = this.request.sources.length === 1),
      () => undefined,
    );
  }

  private report(level: 'error' | 'notice', text: string): void {
    this.progress?.makeWay();
    this.context.io[level](text);
  }
}

/** Refuses to copy a directory into itself: it must be neither `folder` nor above it. */
async function refuseInside(source: TreeNode, target: TreeEnd, folder: TreeFolder): Promise<void> {
  const identity = source.identity();
  let below: Identity | undefined;
  for (let { path } = folder; ; path = pathBelow(path, '..')) {
    // The copy cannot descend through a directory that may not be searched either.
    const found = await target
      .folder(path)
      .then((at) => at.node(SELF))
      .catch(() => undefined);
    const current = found?.identity();
    if (!current || isSameFile(current, below)) return;
    if (isSameFile(current, identity)) {
      throw new CopyError(
        'Source and destination are the same, or the destination is inside the source:',
        target.path,
        new DaosError('INVAL'),
      );
    }
    below = current;
  }
}

function missing(path: string): CopyError {
  return new CopyError('Failed to stat', path, new DaosError('NONEXIST'));
}

function interrupted(stats: CopyStats, dst: string): InterruptedError {
  return new InterruptedError(`copy interrupted after ${stats.files} files and ${stats.bytes} bytes; ${dst} is incomplete`);
}

async function closeQuietly(end: TreeEnd): Promise<void> {
  try {
    await end.close();
  } catch {
    // All data were stored when their writes returned.
  }
}
