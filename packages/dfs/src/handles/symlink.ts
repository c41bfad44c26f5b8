import { DfsError } from '../error.js';
import type { FileSystem } from '../file_system.js';
import { DfsHandle, type EntryPlace } from './handle.js';
import type { Inode } from '../layout.js';
import { statOfSymlink, type DfsStat } from '../stat.js';

export class DfsSymlink extends DfsHandle {
  constructor(
    fs: FileSystem,
    place: EntryPlace,
    opened: Inode,
    /** The stored target, bytes without NUL. */
    readonly target: Buffer,
  ) {
    super(fs, place, opened);
  }

  protected async statOf(inode: Inode | Promise<Inode>): Promise<DfsStat> {
    return statOfSymlink(await inode);
  }

  protected async resize(): Promise<void> {
    throw new DfsError('EIO', 'setattr', this.path, 'only a regular file can be truncated');
  }

  protected async closeObject(): Promise<void> {
    // A symlink has none.
  }
}
