import { DfsError, notRegularFile } from './error.js';
import type { FileSystem } from './file_system.js';
import { DfsFile } from './handles/file.js';
import { pathText, type PathLike } from './name.js';
import { createFile, type OpenOptions } from './names/create.js';
import { FileLink } from './namespace/lookup.js';
import { spotOf, type PathEntries } from './path_entries.js';
import { ENTRY, TARGET, type PathWalker } from './path_walk.js';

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

  /** The content of a file as of one moment; undefined when it is too large for that. */
  async readSmall(path: PathLike): Promise<Buffer | undefined> {
    const content = await this.entries.read(path, 'open', { end: 'target', link: FileLink.CONTENT }, async (handle, tx, { small }) => {
      if (handle instanceof DfsFile) return small?.content ?? handle.readWhole(tx, small?.size);
      throw notRegularFile(handle.inode, 'open', pathText(path));
    });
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
