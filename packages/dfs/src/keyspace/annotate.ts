import type { Transaction } from '@daos/client';

import { entryChange } from '../entry.js';
import { DfsError } from '../error.js';
import { nowNs, type FileSystem } from '../file_system.js';
import { Access, requireAccess, type User } from '../rules/access.js';
import { decodeAnnotation, encodeAnnotation, type KeyInfo } from './annotation.js';
import { Xattr } from './entries.js';
import { exposedMode, type Exposure } from './exposure.js';
import type { KeyPath } from './key.js';
import type { Walk } from './paths.js';
import { findVersion } from './versions/find.js';
import { withStamp } from './versions/version_id.js';

export interface AnnotateOptions {
  /** Also sets the modification time. */
  readonly setsTime: boolean;
  /** Changes the mode, which takes the owner of the file. */
  readonly exposure?: Exposure | undefined;
  /** By default the latest version. */
  readonly versionId?: string | undefined;
}

interface Annotating extends AnnotateOptions {
  readonly path: KeyPath;
  readonly user: User;
  readonly update: (current: KeyInfo) => Uint8Array;
}

/** See `Keyspace.annotate`. The version keeps its ID. A delete marker is returned, and stays as it is. */
export async function annotateKey(fs: FileSystem, walk: Walk, tx: Transaction, request: Annotating): Promise<KeyInfo | undefined> {
  const { path, user, setsTime, exposure, update } = request;
  const found = await findVersion(fs, walk, request);
  if (!found || found.info.version?.isMarker) return found?.info;
  const { entry, info } = found;
  const { mode, uid } = entry.inode;
  const isOwner = user.uid === 0 || user.uid === uid;
  if (!exposure || !isOwner) requireAccess(user, entry, Access.WRITE, path.key);
  const [timeNs, newMode] = [nowNs(), exposedMode(entry, exposure)];
  if (!isOwner && newMode !== mode) throw new DfsError('EACCES', 'chmod', path.key, `only uid ${uid} can change its mode`);
  // A file that was written in the history stays bound to its earlier content, whose ID would otherwise return the new bytes.
  const content = info.version && !info.stamp ? (decodeAnnotation(entry.annotation) ?? info) : info;
  const value = encodeAnnotation(content, withStamp(info.stamp, update(info)));
  // The age of a key counts from its ctime and those of its directories, so an annotation alone changes none of them.
  const ofFile = {
    ...(setsTime && { ctimeNs: timeNs, objectHlc: info.epoch }),
    ...(newMode !== mode && { ctimeNs: timeNs, mode: newMode }),
  };
  const fields = { ...(setsTime && { mtimeNs: timeNs }), ...(!path.isDirectory && ofFile) };
  await entryChange(tx, entry.holder, entry.dkey, fields, [[Xattr.annotation, value]]);
  return info;
}
