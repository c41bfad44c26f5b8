import type { ArrayLink, Tx } from '@daos/client';

import type { DfsDirectory } from './handles/directory.js';
import type { FoundEntry } from './entry.js';
import { DfsError } from './error.js';
import type { FileSystem } from './file_system.js';
import type { Way } from './folder_cache.js';
import { PATH_BYTES_MAX, SYMLINK_DEPTH_MAX, isDirectory, isSymlink } from './layout.js';
import { endsWithSlash, isDot, isDotDot, pathComponents, pathText, splitComponents, toBytes, type PathLike } from './name.js';
import { BrokenLinks, checkLinks, unleased, whileLinksHold, type Link } from './namespace/link.js';
import { findEntry } from './namespace/lookup.js';

const SLASH = 0x2f;
/** No character of a text takes more bytes. */
const CHARACTER_BYTES_MAX = 3;
const NOTHING: readonly never[] = [];

export interface WalkOptions {
  /** What is wanted of the last name: itself, the entry that has it, that or what it leads to as a symlink, or the folder there. */
  readonly end: 'name' | 'entry' | 'target' | 'folder';
  /** Where nothing need be: at the end, or from any name of the path on. */
  readonly missing?: 'end' | 'any' | undefined;
  /** What is read of a small file at the end, together with its entry. */
  readonly link?: ArrayLink | undefined;
}

export const ENTRY: WalkOptions = { end: 'entry' };
export const TARGET: WalkOptions = { end: 'target' };

/** What a path leads to: a name in a directory, or a directory itself (`name` undefined) for the root and a final `.` or `..`. */
export interface Leaf {
  readonly folder: DfsDirectory;
  readonly name: Buffer | undefined;
  /** The name was not looked up, and a slash follows it. */
  readonly mustBeDirectory?: boolean;
  /** The name's entry, when the walk has read it. */
  readonly found?: FoundEntry;
  /** The folder at the end, when that was wanted. */
  readonly opened?: DfsDirectory;
  /** Names behind `name`, where the path goes on but nothing is there. */
  readonly rest: readonly Buffer[];
  /** All that has to hold for the path to lead here. */
  readonly links: readonly Link[];
}

/** One call on its way along a path. */
interface Walk extends WalkOptions {
  readonly syscall: string;
  /** For messages. */
  readonly path: string;
  /** Where it begins. */
  readonly from: DfsDirectory;
  readonly components: readonly Buffer[];
  /** The text that leads to the folder of the last component, when that is still to be found. */
  readonly folderText: string | undefined;
  readonly tx: Tx | undefined;
  readonly links: Link[];
  /** Links that came from the cache. */
  readonly guesses: Link[];
}

/** What one component leads to; undefined: there is none. */
type Step = { readonly folder: DfsDirectory } | { readonly target: Buffer } | { readonly found: FoundEntry } | undefined;

/**
 * Finds what paths lead to. Folders on the way come from the cache or cost one fetch each. So where a path leads is a guess until its links
 * are checked: beside what is read (`read`), or in the commit of a change that relies on them (`walk`).
 */
export class PathWalker {
  private readonly start: Way;

  constructor(
    private readonly fs: FileSystem,
    private readonly root: DfsDirectory,
  ) {
    this.start = { folder: root, links: NOTHING };
  }

  /** Reads what a path leads to, all as of one moment. */
  read<T>(path: PathLike, syscall: string, options: WalkOptions, use: (leaf: Leaf, tx: Tx) => Promise<T>): Promise<T> {
    return this.fs.steadily(path, syscall, () => this.fs.read((tx) => this.readIn(tx, path, syscall, options, use)));
  }

  /**
   * The ends of paths, for a change that expects the links to them. ENOENT or ENOTDIR where one leads nowhere, ELOOP for a circle of
   * symlinks.
   */
  async walk<const P extends readonly PathLike[]>(
    paths: P,
    syscall: string,
    options: WalkOptions,
  ): Promise<{ readonly [I in keyof P]: Leaf }> {
    try {
      const [path = '/', ...others] = paths;
      const first = this.follow(this.newWalk(path, syscall, options, undefined));
      const leaves =
        others.length === 0
          ? [await first]
          : await Promise.all([first, ...others.map(async (other) => this.follow(this.newWalk(other, syscall, options, undefined)))]);
      return leaves as { readonly [I in keyof P]: Leaf };
    } catch (error) {
      if (!(error instanceof DfsError)) throw error;
    }
    // No commit will check a refusal: it is looked for again, as of one moment.
    await this.fs.read(async (tx) => {
      for (const path of paths) await this.readIn(tx, path, syscall, options, () => Promise.resolve());
    });
    throw new BrokenLinks([]);
  }

  private async readIn<T>(
    tx: Tx,
    path: PathLike,
    syscall: string,
    options: WalkOptions,
    use: (leaf: Leaf, tx: Tx) => Promise<T>,
  ): Promise<T> {
    const walk = this.newWalk(path, syscall, options, tx);
    const leaf = await this.follow(walk).catch(async (error: unknown) => {
      if (error instanceof DfsError) await checkLinks(tx, unleased(tx, walk.guesses));
      throw error;
    });
    const doubted = unleased(tx, walk.guesses);
    return doubted.length === 0 ? use(leaf, tx) : whileLinksHold(tx, doubted, () => use(leaf, tx));
  }

  private async follow(walk: Walk): Promise<Leaf> {
    const { links, end, missing } = walk;
    let pending = walk.components;
    /** So many of the last ones stand in the path itself, not in a symlink. */
    let own = pending.length;
    let folder = walk.from;
    let mustBeDirectory = endsWithSlash(walk.path);
    for (let depth = 0; ;) {
      const [name] = pending;
      const rest = pending.length > 1 ? pending.slice(1) : NOTHING;
      if (!name) return { folder, name, opened: folder, rest, links };
      if (isDot(name) || isDotDot(name)) {
        if (isDotDot(name)) folder = folder.parent ?? this.root;
        pending = rest;
        continue;
      }
      const isLast = rest.length === 0;
      if (isLast && own > 0 && walk.folderText !== undefined) this.fs.folders.ways.set(walk.folderText, { folder, links: [...links] });
      if (isLast && (end === 'name' || (mustBeDirectory && missing === 'end'))) return { folder, name, mustBeDirectory, rest, links };
      const step = await this.enter(walk, folder, name, isLast, mustBeDirectory);
      if (!step) {
        if (missing === 'any' ? pending.length <= own : missing && isLast) return { folder, name, rest, links };
        throw new DfsError('ENOENT', walk.syscall, walk.path);
      }
      if ('target' in step) {
        if (++depth > SYMLINK_DEPTH_MAX) throw new DfsError('ELOOP', walk.syscall, walk.path);
        if (step.target[0] === SLASH) folder = this.root;
        mustBeDirectory ||= isLast && endsWithSlash(step.target);
        pending = [...splitComponents(step.target), ...rest];
        own = Math.min(own, rest.length);
      } else if ('found' in step) {
        return { folder, name, found: step.found, rest, links };
      } else if (isLast) {
        return { folder, name, opened: step.folder, rest, links };
      } else {
        folder = step.folder;
        pending = rest;
      }
    }
  }

  private newWalk(path: PathLike, syscall: string, options: WalkOptions, tx: Tx | undefined): Walk {
    const text = pathText(path);
    const { end, missing, link } = options;
    // of a path as bytes, the text need not tell all
    const slash = typeof path === 'string' && path.length <= PATH_BYTES_MAX / CHARACTER_BYTES_MAX ? path.lastIndexOf('/') : -1;
    const last = text.slice(slash + 1);
    const folderText = slash < 0 || last === '' || last === '.' || last === '..' ? undefined : text.slice(0, slash);
    const way = folderText === undefined ? undefined : folderText === '' ? this.start : this.fs.folders.ways.get(folderText);
    if (!way) {
      const components = pathComponents(path, syscall);
      return { end, missing, link, syscall, path: text, from: this.root, components, folderText, tx, links: [], guesses: [] };
    }
    const components = [Buffer.from(last)];
    const links = [...way.links];
    return { end, missing, link, syscall, path: text, from: way.folder, components, folderText: undefined, tx, links, guesses: [...links] };
  }

  /** Goes to what one component names. */
  private async enter(walk: Walk, folder: DfsDirectory, name: Buffer, isLast: boolean, mustBeDirectory: boolean): Promise<Step> {
    const wantsFolder = !isLast || walk.end === 'folder';
    const known = wantsFolder ? this.fs.folders.get(folder, name) : undefined;
    if (known) {
      walk.links.push(known.link);
      walk.guesses.push(known.link);
      return { folder: known };
    }
    const place = folder.entryPlace(name, walk.syscall);
    const found = await findEntry(this.fs, folder.object, name, walk.tx, wantsFolder ? undefined : walk.link);
    if (!found) return undefined;
    const { inode, target } = found;
    if (wantsFolder && isDirectory(inode)) {
      const opened = folder.child(place, inode);
      this.fs.folders.set(opened);
      walk.links.push(opened.link);
      return { folder: opened };
    }
    walk.links.push(found);
    if (isSymlink(inode) && (wantsFolder || mustBeDirectory || walk.end === 'target')) return { target: toBytes(target ?? '') };
    if (!wantsFolder && (!mustBeDirectory || isDirectory(inode))) return { found };
    const code = isLast || walk.missing === 'any' ? 'ENOTDIR' : 'ENOENT';
    throw new DfsError(code, walk.syscall, walk.path, `${place.path} is not a directory`, { linuxCode: 'ENOTDIR' });
  }
}
