import { objectIdEquals } from '@daos/common';
import { forEachLimit } from '@daos/gurt';

import { DfsError, dfsCall, notRegularFile } from './error.js';
import type { FileSystem } from './file_system.js';
import { DfsFile } from './handles/file.js';
import { isFile } from './layout.js';
import { pathText, type PathLike } from './name.js';
import { createFile, fitsCommit, storeFile, type OpenOptions } from './names/create.js';
import { BrokenLinks, type Link } from './namespace/link.js';
import { Fields, FileLink, isEntry, lookUpAcross } from './namespace/lookup.js';
import { spotOf, type PathEntries } from './path_entries.js';
import { ENTRY, TARGET, type PathWalker } from './path_walk.js';

/** Only paths through directories that are not cached take requests. */
const WALKS_IN_FLIGHT = 16;

/** The last name of a path, and the links that lead to its directory. */
interface PathEnd extends Pick<Link, 'folder' | 'name'> {
  readonly links: readonly Link[];
}

export interface PathOpenOptions extends OpenOptions {
  /** Default true. False: a symlink at the end of the path is an error, as with `O_NOFOLLOW`. */
  readonly follow?: boolean;
}

/** Opens, creates and reads regular files by path. */
export class PathFiles {
  constructor(
    private readonly fs: FileSystem,
    private readonly walker: PathWalker,
    private readonly entries: PathEntries,
  ) {}

  async open(path: PathLike, options: PathOpenOptions): Promise<DfsFile> {
    if (options.create) return this.openOrCreate(path, options);
    const { folder, name, found } = await this.entries.find(path, 'open', options.follow === false ? ENTRY : TARGET);
    return folder.openFound(required(name, path), found, options);
  }

  /** Creates a file that appears with its content. EEXIST; EFBIG if that takes more than one commit. */
  createSmall(path: PathLike, content: Uint8Array, options: OpenOptions): Promise<void> {
    return this.entries.changeNames('open', 'EEXIST', [path], async ([{ spot }]) => {
      const chunkSize = options.chunkSize ?? spot.parent.chunkSize;
      if (!fitsCommit(this.fs, { chunkSize }, content))
        throw new DfsError('EFBIG', 'open', spot.path, 'the content does not fit one commit');
      await storeFile(this.fs, spot, content, { ...options, exclusive: true });
    });
  }

  /** The content of a file as of one moment; undefined when it is too large for that. */
  async readSmall(path: PathLike): Promise<Buffer | undefined> {
    const content = await this.entries.read(path, 'open', { end: 'target', link: FileLink.CONTENT }, async (handle, tx, { small }) => {
      if (handle instanceof DfsFile) return small?.content ?? handle.readWhole(tx, small?.size);
      throw notRegularFile(handle.inode, 'open', pathText(path));
    });
    return this.counted(content);
  }

  /**
   * The content of regular files of up to 64 KiB, with one request per target, which also verifies the cached directories of the paths.
   * Files that are stored apart from their entries share a second round trip. Each entry and file is read at a moment of its own.
   * Undefined for a path that has to be read on its own, which also reports what is wrong with it.
   */
  async readManySmall(paths: readonly PathLike[]): Promise<(Buffer | undefined)[]> {
    const ends: (PathEnd | undefined)[] = [];
    await forEachLimit(paths.entries(), WALKS_IN_FLIGHT, async ([i, path]) => (ends[i] = await this.endOf(path)));
    const files = ends.filter((end) => end !== undefined);
    const links = [...new Set(files.flatMap((end) => end.links))];
    const places = [...files, ...links];
    const outcomes = await dfsCall('open', pathText(paths[0] ?? '/'), () => lookUpAcross(this.fs, places, Fields.INODE, FileLink.CONTENT));
    const entries = new Map(outcomes.map((outcome, i) => [places[i], isEntry(outcome) ? outcome : undefined]));
    const holds = (link: Link): boolean => {
      const entry = entries.get(link);
      return entry !== undefined && objectIdEquals(entry.oid, link.oid);
    };
    return ends.map((end) => {
      const entry = end?.links.every(holds) ? entries.get(end) : undefined;
      const small = entry && isFile(entry.inode) ? entry.small : undefined;
      // A file that was removed after its entry was read looks emptied.
      return this.counted(small?.size === 0n && small.maxEpoch !== 0n ? undefined : small?.content);
    });
  }

  private endOf(path: PathLike): Promise<PathEnd | undefined> {
    return dfsCall('open', pathText(path), async () => {
      try {
        const [{ folder, name, links, mustBeDirectory }] = await this.walker.walk([path], 'open', { end: 'name' });
        return name && !mustBeDirectory ? { folder: folder.object, name: folder.entryPlace(name, 'open').name, links } : undefined;
      } catch (error) {
        if (error instanceof DfsError || error instanceof BrokenLinks) return undefined;
        throw error;
      }
    });
  }

  private counted(content: Buffer | undefined): Buffer | undefined {
    if (!content) return undefined;
    for (const op of ['OPEN', 'GETSIZE'] as const) this.fs.metrics?.count(op);
    this.fs.metrics?.transferred('READ', content.length);
    return content;
  }

  private openOrCreate(path: PathLike, options: PathOpenOptions): Promise<DfsFile> {
    return this.entries.changeNames('open', options.exclusive ? 'EEXIST' : 'EISDIR', [path], async ([{ folder, spot }]) => {
      const made = await createFile(this.fs, spot, options);
      if (made instanceof DfsFile) return made;
      if (!made.target || options.follow === false) return folder.openFound(spot.name, made, options);
      // A symlink has the name: its target is opened, or created.
      const behind = await this.walker.read(path, 'open', { end: 'target', missing: 'end' }, (end) => Promise.resolve(end));
      const name = required(behind.name, path);
      const found = behind.found ?? (await createFile(this.fs, spotOf(behind, name, 'open').spot, options));
      return found instanceof DfsFile ? found : behind.folder.openFound(name, found, options);
    });
  }
}

function required(name: Buffer | undefined, path: PathLike): Buffer {
  if (!name) throw new DfsError('EISDIR', 'open', pathText(path));
  return name;
}
