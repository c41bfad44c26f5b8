// Where a new object is placed. Its class decides over how many targets it spreads, and its ID on which.
import type { ObjectCreateOptions } from '@daos/client';
import { ClassHint, objectClassName } from '@daos/common';

import type { Inode, Superblock } from '../layout.js';

/** Files are placed near their entries until a directory has so many. A large one must not fill its target with first chunks. */
const NEAR_ENTRIES_MAX = 128;
/** IDs that are tried for a file near its entry. In a pool of more groups than that, too few would be. */
export const NEAR_TRIES_MAX = 8;

/** What is known about a new object. */
export interface ObjectKind {
  /** Symbolic links and special files get the ID of a directory. */
  readonly isFile: boolean;
  /** The class that the caller has chosen. */
  readonly className?: string | undefined;
  /** The file is complete, and fits into one chunk. */
  readonly isSmall?: boolean;
}

/**
 * The first that is set of: the caller's class, the directory's, the container's, and the container's hint. Without any, a small file gets
 * one redundancy group, so that its size takes one RPC.
 */
export function classOf(superblock: Superblock, parent: Pick<Inode, 'objectClass'>, kind: ObjectKind): ObjectCreateOptions {
  const classId = parent.objectClass || (kind.isFile ? superblock.fileClass : superblock.directoryClass);
  if (kind.className || classId) return { class: kind.className || objectClassName(classId) };
  return { hints: hintOf(superblock.hints, kind.isFile) || (kind.isSmall ? ClassHint.SHARDS_TINY : 0) };
}

/** The class hint in a text such as `file:single,dir:max`; 0 without one. */
export function hintOf(hints: string, isFile: boolean): number {
  if (hints === '') return 0;
  const width = (isFile ? /.*\bfile:(single|max)/i : /.*\bdir(?:ectory)?:(single|max)/i).exec(hints)?.[1];
  return width === undefined ? 0 : width.toLowerCase() === 'single' ? ClassHint.SHARDS_TINY : ClassHint.SHARDS_MAX;
}

/**
 * Whether a file should start on the targets of its entry, so that its commit has the fewest participants. Clients that do not count
 * a directory's entries leave it to chance, which spreads the files evenly.
 */
export function isPlacedNear(entryCount: number, groupCount: number): boolean {
  return entryCount <= NEAR_ENTRIES_MAX && groupCount <= NEAR_TRIES_MAX;
}
