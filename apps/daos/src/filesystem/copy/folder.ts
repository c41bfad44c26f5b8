import { objectIdToString } from '@daos/common';
import { S_IFDIR, S_IFLNK, S_IFMT, S_IFREG, type Inode } from '@daos/dfs';
import { decodeByteText } from '@daos/gurt';

import { pathBelow } from '../../place.js';
import { objectIdentity, type Identity } from '../identity.js';

export type NodeKind = 'file' | 'directory' | 'symlink' | 'special';

/** As a name: the directory itself. */
export const SELF = Buffer.from('.');

/** An entry of a directory, as far as copying needs to know it. */
export interface TreeNode {
  /** Bytes as stored; they need not be UTF-8. */
  readonly name: Buffer;
  readonly kind: NodeKind;
  /** The `S_IFMT` bits. */
  readonly type: number;
  /** Permission bits. */
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  /** Number of a device. */
  readonly rdev: number;
  /** Bytes of a file, where the listing includes them. */
  readonly size: number | undefined;
  /** Set when it is not a directory and has several hard links; `key` is the same for all of them. */
  readonly hardLinks: { readonly key: string; readonly count: number } | undefined;
  /** With `times`, it distinguishes the inodes that have one name in turn: see `isSameInode`. */
  readonly inodeKey: string;
  /** On this host only. */
  readonly times?: { readonly birthtimeNs: bigint; readonly ctimeNs: bigint; readonly mtimeNs: bigint };
  /** A function, because on this host it costs a system call. */
  identity(): Identity;
}

export interface FolderEntry {
  readonly folder: TreeFolder;
  readonly name: Buffer;
}

/**
 * `exact`: a new or existing entry gets the mode, and no access ACL; a directory keeps a setgid bit that it has or inherits.
 * `umask`: as open(2) and mkdir(2); the umask or a default ACL applies to a new entry, and an existing one is left as it is.
 */
export type ModePolicy = 'exact' | 'umask';

/** A file open for reading. After it is removed or replaced, a call returns what it held, or fails with `SourceGone` or ESTALE. */
export interface SourceFile {
  /** Fills `into` from `offset`; fewer bytes only at the end of the file. */
  read(into: Uint8Array, offset: number): Promise<number>;
  size(): Promise<number>;
  /** Where the next data from an offset on begin, behind a hole; undefined when only a hole is left. Absent where nobody knows. */
  nextData?(offset: number): number | undefined | Promise<number | undefined>;
  close(): Promise<void>;
}

/** A new or emptied file, open for writing. */
export interface TargetFile {
  /** Runs of zeros may be left out: they read as zeros all the same. */
  write(data: Uint8Array, offset: number): Promise<void>;
  /** All is written: gives the file its size, which a hole at the end has not. */
  complete(size: number): Promise<void>;
  /** The copy has failed: removes a new file, and empties an overwritten one, which keeps its names, owner and attributes. */
  discard(): Promise<void>;
  close(): Promise<void>;
}

/** One directory of a tree to copy from. */
export interface SourceFolder {
  /** Absolute in its tree, as byte text. */
  readonly path: string;
  /** `willRead`: the entries are about to be copied, so small files may be read with the listing. */
  nodes(options?: { readonly willRead: boolean }): AsyncIterable<TreeNode>;
  /** The entry with this name, symlinks not followed; undefined when there is none. */
  node(name: Buffer): Promise<TreeNode | undefined>;
  /** As `node`, in the directory that has this one's path now; ENOENT when there is none. Absent where that makes no difference. */
  resolve?(name: Buffer): Promise<{ readonly from: TreeFolder; readonly node: TreeNode }>;
  /** The identity of what a symlink leads to; undefined when it leads nowhere. */
  referent(name: Buffer): Promise<Identity | undefined>;
  openFolder(node: TreeNode): Promise<SourceFolder>;
  openSource(node: TreeNode): Promise<SourceFile>;
  readLink(node: TreeNode): Promise<Buffer>;
  /** Unix nanoseconds. */
  modifiedNs(node: TreeNode): Promise<bigint>;
  /** Extended attributes by name, with the ACLs that are in effect; none where there cannot be any. */
  readXattrs(node: TreeNode): Promise<ReadonlyMap<string, Uint8Array>>;
  /** Only the ACLs among them. */
  readAcls(node: TreeNode): Promise<ReadonlyMap<string, Uint8Array>>;
  close(): Promise<void>;
}

/** One to copy from or to: on this host or in a container. */
export interface TreeFolder extends SourceFolder {
  openFolder(node: TreeNode): Promise<TreeFolder>;
  /** Stores a whole small file; an existing one is overwritten. */
  storeFile(name: Buffer, data: Uint8Array, mode: number, policy: ModePolicy): Promise<void>;
  /** Creates a file, or truncates an existing one, for writing. */
  createFile(name: Buffer, mode: number, policy: ModePolicy): Promise<TargetFile>;
  /** Creates a directory, or opens an existing one. */
  makeFolder(name: Buffer, mode: number, policy: ModePolicy): Promise<TreeFolder>;
  makeLink(name: Buffer, target: Buffer): Promise<void>;
  /** Creates a FIFO, socket or device like `source`; false where that is not possible or not permitted. */
  makeSpecial(name: Buffer, source: TreeNode, mode: number, policy: ModePolicy): Promise<boolean>;
  /** Links to an entry of the same tree; false where that is not possible. */
  makeHardLink(name: Buffer, existing: FolderEntry): Promise<boolean>;
  setMode(name: Buffer, mode: number): Promise<void>;
  /** Sets owner and group to those of `source` as far as permitted, and returns the entry. Undefined, and no change, if the types differ. */
  setOwner(name: Buffer, source: TreeNode): Promise<TreeNode | undefined>;
  /** False when the time is out of the file system's range. */
  setModified(name: Buffer, timeNs: bigint): Promise<boolean>;
  /** Removes the access ACL and the default ACL, where there are any. */
  removeAcls(name: Buffer): Promise<void>;
  /** Sets these; other attributes stay. Returns the names of those that cannot be stored. */
  writeXattrs(name: Buffer, xattrs: ReadonlyMap<string, Uint8Array>): Promise<string[]>;
  /** Removes an entry that is not a directory. */
  remove(name: Buffer): Promise<void>;
  /** Removes an empty directory. */
  removeDirectory(name: Buffer): Promise<void>;
}

export function pathOf(folder: SourceFolder, name: Buffer): string {
  return name.equals(SELF) ? folder.path : pathBelow(folder.path, decodeByteText(name));
}

/** `volume`: see `Identity`. */
export function nodeOfInode(volume: string, name: Buffer, { mode, uid, gid, oid, rdev = 0, linkCount = 1 }: Inode): TreeNode {
  const inodeKey = `${volume}/${objectIdToString(oid)}`;
  const hardLinks = linkCount > 1 ? { key: inodeKey, count: linkCount } : undefined;
  const identity = (): Identity => objectIdentity(volume, oid);
  return {
    name,
    kind: kindOf(mode),
    type: mode & S_IFMT,
    mode: mode & ~S_IFMT,
    uid,
    gid,
    rdev,
    size: undefined,
    hardLinks,
    inodeKey,
    identity,
  };
}

export function kindOf(mode: number): NodeKind {
  switch (mode & S_IFMT) {
    case S_IFREG:
      return 'file';
    case S_IFDIR:
      return 'directory';
    case S_IFLNK:
      return 'symlink';
    default:
      return 'special';
  }
}
