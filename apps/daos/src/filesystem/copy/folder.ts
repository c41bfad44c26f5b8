import type { XattrStore } from '@daos/dfs';

export type NodeKind = 'file' | 'directory' | 'symlink' | 'other';

/** An entry of a folder, as far as copying needs to know it. */
export interface TreeNode {
  /** Bytes as stored; they need not be UTF-8. */
  readonly name: Buffer;
  readonly kind: NodeKind;
  /** Permission bits. */
  readonly mode: number;
  /** Bytes of a file, where the folder knows them without asking. */
  readonly size: number | undefined;
}

/** A file open for reading. */
export interface SourceFile {
  /** Fills `into` from `offset`; fewer bytes only at the end of the file. */
  read(into: Uint8Array, offset: number): Promise<number>;
  size(): Promise<number>;
  /** Where the next data from an offset on begin, behind a hole; undefined when only a hole is left. Absent where nobody knows. */
  nextData?(offset: number): number | undefined | Promise<number | undefined>;
  /**
   * Whether the name still leads to this file. Absent where an open file keeps its data when it is removed; where it does
   * not, a removed file reads as empty or as zeros.
   */
  isStillThere?(): Promise<boolean>;
  close(): Promise<void>;
}

/** A new or emptied file, open for writing. */
export interface TargetFile {
  /** Runs of zeros may be left out: they read as zeros all the same. */
  write(data: Uint8Array, offset: number): Promise<void>;
  /** All is written: gives the file its size, which a hole at the end has not. */
  complete(size: number): Promise<void>;
  close(): Promise<void>;
}

/** What `--preserve` keeps of an entry beyond its mode. */
export interface NodeAttributes {
  readonly uid: number;
  readonly gid: number;
  /** Unix nanoseconds. */
  readonly mtimeNs: bigint;
}

/** One folder of a tree to copy from or to: on this host or in a container. */
export interface TreeFolder {
  /** For messages. */
  readonly path: string;
  nodes(): AsyncIterable<TreeNode>;
  /** The entry with this name, symlinks not followed; undefined when there is none. */
  node(name: Buffer): Promise<TreeNode | undefined>;
  /** Tells entries of one tree apart, whatever path leads to them; undefined when there is none. */
  identity(name: Buffer): Promise<string | undefined>;
  /** Extended attributes of an entry in a container, which other containers take over in one step. */
  xattrs?(name: Buffer): XattrStore;
  openFolder(node: TreeNode): Promise<TreeFolder>;
  openSource(node: TreeNode): Promise<SourceFile>;
  readLink(node: TreeNode): Promise<Buffer>;
  attributes(node: TreeNode): Promise<NodeAttributes>;
  /** Stores a whole small file; an existing one is overwritten. */
  storeFile(name: Buffer, data: Uint8Array, mode: number): Promise<void>;
  /** Creates a file, or empties an existing one, for writing. */
  createFile(name: Buffer, mode: number): Promise<TargetFile>;
  /** Creates a folder, or opens an existing one and gives it the mode. */
  makeFolder(name: Buffer, mode: number): Promise<TreeFolder>;
  /** Creates a symlink; anything but a folder makes way for it. */
  makeLink(name: Buffer, target: Buffer): Promise<void>;
  setMode(name: Buffer, mode: number): Promise<void>;
  /** Gives an entry owner and time; of the owner, what this user may give. `mode` is what the entry has. */
  setAttributes(name: Buffer, kind: NodeKind, attributes: NodeAttributes, mode: number): Promise<void>;
  /** Extended attributes by name; none where there cannot be any. */
  readXattrs(name: Buffer): Promise<ReadonlyMap<string, Uint8Array>>;
  /** Gives an entry exactly these; returns the names of those that it cannot have here. `mode` is what the entry has. */
  writeXattrs(name: Buffer, xattrs: ReadonlyMap<string, Uint8Array>, mode: number): Promise<string[]>;
  /** Removes a file or symlink. */
  remove(name: Buffer): Promise<void>;
  close(): Promise<void>;
}

/** Path of an entry, for messages. */
export function pathOf(folder: TreeFolder, name: Buffer): string {
  return `${folder.path === '/' ? '' : folder.path}/${name.toString()}`;
}
