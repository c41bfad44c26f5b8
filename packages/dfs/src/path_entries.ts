import type { Tx } from '@daos/client';
import type { ObjectId } from '@daos/common';

import type { FoundEntry } from './entry.js';
import { DfsError, type ErrnoName } from './error.js';
import type { FileSystem } from './file_system.js';
import type { DfsDirectory } from './handles/directory.js';
import type { FileAccess } from './handles/file.js';
import type { DfsHandle } from './handles/handle.js';
import { pathText, type PathLike } from './name.js';
import type { Spot } from './namespace/change.js';
import { checkLinks, type Link } from './namespace/link.js';
import { FileLink, findEntry } from './namespace/lookup.js';
import { ENTRY, type Leaf, type PathWalker, type WalkOptions } from './path_walk.js';
import type { DfsStat } from './stat.js';

/** A name in a folder that a path leads to. */
export interface PathSpot {
  readonly folder: DfsDirectory;
  readonly spot: Spot;
}

/** What has that name. The root has none (`name` undefined). */
export interface Found {
  readonly folder: DfsDirectory;
  readonly name: Buffer | undefined;
  readonly found: FoundEntry;
}

/** Reads and changes what paths lead to, in such a way that they still lead there at that moment. */
export class PathEntries {
  constructor(
    private readonly fs: FileSystem,
    private readonly walker: PathWalker,
  ) {}

  /** The entry that a path names, as of one moment. The root has one, too. */
  find(path: PathLike, syscall: string, end: WalkOptions): Promise<Found> {
    return this.walker.read(path, syscall, end, (leaf, tx) => foundIn(leaf, syscall, path, tx));
  }

  stat(path: PathLike, follow: boolean): Promise<{ readonly oid: ObjectId; readonly stat: DfsStat }> {
    return this.walker.read(path, 'stat', { end: follow ? 'target' : 'entry', link: FileLink.STAT }, async (leaf, tx) => {
      const { folder, name } = leaf;
      const found = leaf.found ?? (await foundIn(leaf, 'stat', path, tx)).found;
      return { oid: found.inode.oid, stat: await (name ? folder.statFound(name, found, tx) : folder.statFrom(found.inode, tx)) };
    });
  }

  /** EINVAL when the path names no symlink. */
  async readlink(path: PathLike): Promise<Buffer> {
    const { target } = (await this.find(path, 'readlink', ENTRY)).found;
    if (!target) throw new DfsError('EINVAL', 'readlink', pathText(path), 'not a symlink');
    this.fs.metrics?.count('READLINK');
    return target;
  }

  /** Reads what a path leads to, as of one moment. */
  read<T>(
    path: PathLike,
    syscall: string,
    end: WalkOptions,
    use: (handle: DfsHandle, tx: Tx, found: FoundEntry) => Promise<T>,
  ): Promise<T> {
    return this.walker.read(path, syscall, end, async (leaf, tx) => {
      const found = await foundIn(leaf, syscall, path, tx);
      return use(handleOf(found, syscall, 'r'), tx, found.found);
    });
  }

  /** Looks for the names anew as often as it takes to find their folders where they are. `onRoot`: the answer to a path without a name. */
  async changeNames<T, const P extends readonly PathLike[]>(
    syscall: string,
    onRoot: ErrnoName,
    paths: P,
    make: (places: { readonly [I in keyof P]: PathSpot }) => Promise<T>,
  ): Promise<T> {
    const [first = '/'] = paths;
    this.fs.requireWritable(syscall, pathText(first));
    return this.fs.steadily(first, syscall, async () => {
      const leaves: readonly Leaf[] = await this.walker.walk(paths, syscall, { end: 'name' });
      let places: PathSpot[];
      try {
        places = leaves.map((leaf, i) => {
          if (!leaf.name) throw new DfsError(onRoot, syscall, pathText(paths[i] ?? first), 'the path is the root, or ends in "." or ".."');
          return spotOf(leaf, leaf.name, syscall);
        });
      } catch (error) {
        // No commit will verify the cached directories that this error depends on.
        for (const { links } of leaves) await checkLinks(undefined, links);
        throw error;
      }
      return make(places as { readonly [I in keyof P]: PathSpot });
    });
  }

  /** Changes what a path leads to, as long as it leads there. */
  async change<T>(
    path: PathLike,
    syscall: string,
    end: WalkOptions,
    make: (handle: DfsHandle, links: readonly Link[]) => Promise<T>,
  ): Promise<T> {
    this.fs.requireWritable(syscall, pathText(path));
    return this.fs.steadily(path, syscall, async () => {
      const [leaf] = await this.walker.walk([path], syscall, end);
      const handle = leaf.name ? handleOf(await foundIn(leaf, syscall, path), syscall, 'rw') : leaf.folder;
      return make(handle, leaf.links.length > 0 ? leaf.links : [handle.link]);
    });
  }
}

export function spotOf({ folder, links, mustBeDirectory }: Leaf, name: Buffer, syscall: string): PathSpot {
  const spot = folder.spot(folder.entryPlace(name, syscall), links);
  return { folder, spot: mustBeDirectory ? { ...spot, mustBeDirectory } : spot };
}

async function foundIn({ folder, name, found }: Leaf, syscall: string, path: PathLike, tx?: Tx): Promise<Found> {
  const entry = name ? found : await findEntry({}, folder.place.folder, folder.place.name, tx);
  if (!entry) throw new DfsError('ENOENT', syscall, pathText(path));
  return { folder, name, found: entry };
}

function handleOf({ folder, name, found }: Found, syscall: string, access: FileAccess): DfsHandle {
  return name ? folder.anyHandleOf(folder.entryPlace(name, syscall), found, access) : folder;
}
