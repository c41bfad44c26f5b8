// Where a new object is placed. Its class decides over how many targets it spreads, and its ID on which.
import type { NearIds, ObjectCreateOptions } from '@daos/client';
import { ClassHint, objectClassName, objectIdClass, type ObjectId } from '@daos/common';

import type { Inode, Superblock } from '../layout.js';
import type { DirectoryShares } from './directory_shares.js';

/** A larger file gains little from being stored with its entry, and should not share one target's bandwidth with its siblings. */
const NEAR_FILE_BYTES_MAX = 64 * 1024;
/** A file is wide when it has shards on more than this part of the targets. */
const WIDE_COVERAGE = 0.5;

/** What is known about a new object. */
export interface ObjectKind {
  /** Symbolic links and special files get the ID of a directory. */
  readonly isFile: boolean;
  /** The class that the caller has chosen. */
  readonly className?: string | undefined;
  /** A directory that spreads over all targets, unless a class is chosen for it. */
  readonly isWide?: boolean | undefined;
  /** The name of its entry, if it is created with one. */
  readonly name?: Buffer | undefined;
  /** The size of a file that is created with its content. */
  readonly bytes?: number | undefined;
  /** The chunk size that the caller has chosen. */
  readonly chunkSize?: number | undefined;
}

/** The first that is set of: the caller's class, the directory's, the container's, and the container's hint. */
export function classOf(superblock: Superblock, parent: Pick<Inode, 'objectClass'>, kind: ObjectKind): ObjectCreateOptions {
  const classId = parent.objectClass || (kind.isFile ? superblock.fileClass : superblock.directoryClass);
  if (kind.className || classId) return { class: kind.className || objectClassName(classId) };
  return { hints: kind.isWide ? ClassHint.SHARDS_MAX : hintOf(superblock.hints, kind.isFile) };
}

/** The class hint in a text such as `file:single,dir:max`; 0 without one. */
export function hintOf(hints: string, isFile: boolean): number {
  if (hints === '') return 0;
  const width = (isFile ? /.*\bfile:(single|max)/i : /.*\bdir(?:ectory)?:(single|max)/i).exec(hints)?.[1];
  return width === undefined ? 0 : width.toLowerCase() === 'single' ? ClassHint.SHARDS_TINY : ClassHint.SHARDS_MAX;
}

/**
 * Whether a file should start on the targets of its entry, where one commit creates or removes both and one request reads both. A file of
 * unknown size does only if its further chunks go elsewhere. The targets need headroom for it. A directory that spans all
 * targets has no share, but one name in it always leads to the same ones.
 */
export function isPlacedNear(
  ids: NearIds,
  shares: DirectoryShares,
  entry: { readonly oid: ObjectId; readonly dkey: Buffer },
  file: { readonly oid: ObjectId; readonly bytes: number | undefined; readonly chunkSize: number },
): boolean {
  const isWide = objectIdClass(file.oid).groupCount > 1 && ids.coverageOf(file.oid) > WIDE_COVERAGE;
  if (file.bytes === undefined ? !isWide : file.bytes > NEAR_FILE_BYTES_MAX) return false;
  const coverage = ids.coverageOf(entry.oid);
  // A group that has all targets favors none.
  if (coverage >= objectIdClass(entry.oid).groupCount) return true;
  // An empty file is usually written later.
  const [targets, bytes] = [ids.targetsOf(entry), file.bytes || file.chunkSize];
  const capacity = ids.headroom.capacityOf(targets, bytes);
  return (coverage >= 1 || shares.take(entry.oid, bytes, capacity)) && ids.headroom.take(targets, bytes);
}
