// A file that has other hard links cannot be a version, because they still write to it. The history gets a copy, which is made before the commit.
import type { Epoch } from '@daos/common';

import { DfsError } from '../../error.js';
import type { FileSystem } from '../../file_system.js';
import type { Inode } from '../../layout.js';
import type { Change } from '../../namespace/change.js';
import type { KeyInfo } from '../annotation.js';
import { readBlocks } from '../blocks.js';
import type { Paths, Walk } from '../paths.js';
import { VersionReader } from '../reader.js';
import { stage, type Staged } from '../unnamed.js';

/** Each but the first follows a write to the file. */
const COPIES_MAX = 3;

export interface Copy {
  readonly of: KeyInfo;
  /** The change becomes its owner. */
  take(change: Change): Promise<Staged>;
}

/** Ends an attempt that has no copy of the file as it was at the epoch `at`. */
export class CopyNeeded extends Error {
  constructor(
    readonly inode: Inode,
    /** The directory that decides the class of the copy. */
    readonly parent: Inode,
    readonly info: KeyInfo,
    readonly at: Epoch,
  ) {
    super(`${info.key} has other hard links`);
  }
}

type Make<T> = (walk: Walk, change: Change, copy: Copy | undefined) => Promise<T>;

/** As `Paths.change`, for a change that may end the current version of a key. EBUSY if a file keeps changing while it is copied. */
export async function changeWithCopy<T>(fs: FileSystem, paths: Paths, make: Make<T>, usesCache = true): Promise<T> {
  let attempt = paths.change((walk, change) => make(walk, change, undefined), usesCache);
  for (let copies = 0; ; copies++) {
    try {
      return await attempt;
    } catch (error) {
      if (!(error instanceof CopyNeeded)) throw error;
      const detail = 'the file is being written through another hard link, so no version of it can be kept: retry when that has ended';
      if (copies === COPIES_MAX) throw new DfsError('EBUSY', 'keep', error.info.key, detail);
      attempt = withCopy(fs, paths, error, make);
    }
  }
}

function withCopy<T>(fs: FileSystem, paths: Paths, { inode, parent, info, at }: CopyNeeded, make: Make<T>): Promise<T> {
  const reader = new VersionReader(fs, fs.openFileArray(inode, 'ro'), info, at);
  const blocks = readBlocks(0, info.size, (into, offset) => reader.read(into, offset));
  const commit = async (staged: Staged, walk: Walk, change: Change): Promise<T> => {
    let isTaken = false as boolean;
    const take = async (): Promise<Staged> => {
      isTaken = true;
      await staged.handOver(change.tx);
      return staged;
    };
    const result = await make(walk, change, { of: info, take });
    // The other links, or the key, may have gone meanwhile.
    if (!isTaken) await change.free({ ...inode, ...(await take()) }, 'any');
    return result;
  };
  return stage(fs, parent, blocks, (staged) => paths.change((walk, change) => commit(staged, walk, change), false));
}
