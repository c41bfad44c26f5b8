import type { FileSystem } from '../file_system.js';
import { DfsHandle, type EntryPlace } from './handle.js';
import type { Inode } from '../layout.js';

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
}
