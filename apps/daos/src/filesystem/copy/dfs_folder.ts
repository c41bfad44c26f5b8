import { objectIdEquals } from '@daos/common';
import {
  DfsDirectory,
  DfsError,
  DfsFile,
  S_IFMT,
  isDfsError,
  type AttributeChange,
  type CreatedEntry,
  type Dfs,
  type DfsHandle,
  type DirectoryEntryWithContent,
  type Inode,
  type ModeOptions,
  type SpecialOptions,
  type XattrStore,
} from '@daos/dfs';
import { decodeByteText, encodeByteText } from '@daos/gurt';

import { pathBelow } from '../../place.js';
import { entryAt, followPath } from '../entries.js';
import { currentUmask, S_ISGID } from '../file_mode.js';
import { objectIdentity, volumeOfMount, type Identity } from '../identity.js';
import { ACCESS_ACL_XATTR, isAclXattr } from './access.js';
import { SourceGone } from './copy_error.js';
import { DfsSource } from './dfs_source.js';
import {
  SELF,
  nodeOfInode,
  pathOf,
  type FolderEntry,
  type ModePolicy,
  type SourceFile,
  type TargetFile,
  type TreeFolder,
  type TreeNode,
} from './folder.js';
import { SparseFile, dataRuns } from './holes.js';

/** A shorter hole costs more as two writes than as zeros. */
const HOLE_BYTES = 64 * 1024;
const SPECIAL_TYPES: Readonly<Record<number, SpecialOptions['type']>> = {
  0o010000: 'fifo',
  0o020000: 'character',
  0o060000: 'block',
  0o140000: 'socket',
};

/** An entry with its inode, which is enough to open it without another lookup. */
interface DfsNode extends TreeNode {
  readonly inode: Inode;
  readonly listed: DirectoryEntryWithContent | undefined;
}

/** A directory in a POSIX container. ACLs are stored as extended attributes in Linux's format, and the mount enforces them. */
export class DfsFolder implements TreeFolder {
  constructor(
    private readonly files: Dfs,
    private readonly folder: DfsDirectory,
    readonly path: string,
  ) {}

  get directory(): DfsDirectory {
    return this.folder;
  }

  /** Opens a subdirectory that a batch has created. */
  openCreated({ place, inode }: CreatedEntry): DfsFolder {
    return this.child(place.name, this.folder.child(place, inode));
  }

  async *nodes({ willRead } = { willRead: false }): AsyncGenerator<TreeNode> {
    if (willRead) for await (const entry of this.folder.readdirWithContent()) yield this.nodeOf(entry.rawName, entry.inode, entry);
    else for await (const { rawName, inode } of this.folder.readdirPlus()) yield this.nodeOf(rawName, inode);
  }

  async node(name: Buffer): Promise<TreeNode | undefined> {
    if (name.equals(SELF)) {
      const { mode, uid, gid } = await this.folder.stat();
      return this.nodeOf(name, { ...this.folder.inode, mode, uid, gid });
    }
    const found = await this.folder.find(name, 'stat');
    return found && this.nodeOf(name, found.inode);
  }

  async resolve(name: Buffer): Promise<{ from: DfsFolder; node: TreeNode }> {
    const { folder, inode, stat } = await entryAt(this.files, pathBelow(this.path, decodeByteText(name)));
    const { mode, uid, gid } = stat;
    return { from: new DfsFolder(this.files, folder, this.path), node: this.nodeOf(name, { ...inode, mode, uid, gid }) };
  }

  async referent(name: Buffer): Promise<Identity | undefined> {
    try {
      const { inode } = await entryAt(this.files, await followPath(this.files, pathOf(this, name)));
      return objectIdentity(volumeOfMount(this.files), inode.oid);
    } catch (error) {
      if (isDfsError(error, 'ENOENT', 'ENOTDIR', 'ELOOP')) return undefined;
      throw error;
    }
  }

  async openFolder(node: TreeNode): Promise<TreeFolder> {
    const found = await this.open(node);
    if (found instanceof DfsDirectory) return this.child(node.name, found);
    throw new DfsError('ENOTDIR', 'opendir', found.path);
  }

  async openSource(node: TreeNode): Promise<SourceFile> {
    const found = await this.open(node);
    if (found instanceof DfsFile) return new DfsSource(found, listedOf(node)?.small?.content);
    throw new DfsError('EISDIR', 'open', found.path);
  }

  async readLink(node: TreeNode): Promise<Buffer> {
    // The listing does not carry targets.
    const found = await this.folder.find(node.name, 'readlink');
    if (found) this.requireSame(node, found.inode);
    if (found?.target) return found.target;
    throw new DfsError(found ? 'EINVAL' : 'ENOENT', 'readlink', pathOf(this, node.name));
  }

  async modifiedNs(node: TreeNode): Promise<bigint> {
    const listed = listedOf(node);
    if (listed?.small) return (await (await this.open(node)).statFrom(listed.inode, undefined, listed.small)).mtimeNs;
    await using found = await this.lookup(node.name, 'r');
    this.requireSame(node, found.inode);
    return (await found.stat()).mtimeNs;
  }

  readXattrs(node: TreeNode): Promise<ReadonlyMap<string, Uint8Array>> {
    return this.readSelected(node, () => true);
  }

  readAcls(node: TreeNode): Promise<ReadonlyMap<string, Uint8Array>> {
    return this.readSelected(node, isAclXattr);
  }

  async storeFile(name: Buffer, data: Uint8Array, mode: number, policy: ModePolicy): Promise<void> {
    if (!hasHoles(data)) {
      try {
        await this.folder.writeFile(name, data, { ...creationMode(mode, policy), exclusive: true });
        return;
      } catch (error) {
        if (!isDfsError(error, 'EEXIST')) throw error;
      }
    }
    const file = await this.createFile(name, mode, policy);
    try {
      await file.write(data, 0);
      await file.complete(data.length);
    } catch (error) {
      await file.discard().catch(() => undefined);
      throw error;
    } finally {
      await file.close();
    }
  }

  async createFile(name: Buffer, mode: number, policy: ModePolicy): Promise<TargetFile> {
    const made = await this.folder.createFile(name, { access: 'w', ...creationMode(mode, policy) });
    if (made) return new SparseFile(made, HOLE_BYTES, () => this.remove(name));
    const file = await this.folder.openFile(name, { access: 'w', truncate: true });
    // An existing file has its old mode, which may grant more than the source does.
    if (policy === 'exact') await setExactMode(file, mode);
    return new SparseFile(file, HOLE_BYTES);
  }

  async makeFolder(name: Buffer, mode: number, policy: ModePolicy): Promise<TreeFolder> {
    try {
      if (!name.equals(SELF)) return this.child(name, await this.folder.mkdir(name, creationMode(mode, policy)));
    } catch (error) {
      if (!isDfsError(error, 'EEXIST')) throw error;
    }
    const found = await this.lookup(name, 'rw');
    if (!(found instanceof DfsDirectory)) throw new DfsError('ENOTDIR', 'mkdir', found.path, 'a file of this name exists');
    if (policy === 'exact') await setExactMode(found, mode | (found.inode.mode & S_ISGID));
    return this.child(name, found);
  }

  async makeLink(name: Buffer, target: Buffer): Promise<void> {
    await this.folder.symlink(name, target);
  }

  async makeSpecial(name: Buffer, source: TreeNode, mode: number, policy: ModePolicy): Promise<boolean> {
    const type = SPECIAL_TYPES[source.type];
    if (type === undefined) return false;
    await this.folder.mknod(name, { type, ...creationMode(mode, policy), rdev: source.rdev });
    return true;
  }

  async makeHardLink(name: Buffer, existing: FolderEntry): Promise<boolean> {
    await this.files.link(encodeByteText(pathOf(existing.folder, existing.name)), encodeByteText(pathOf(this, name)));
    return true;
  }

  setMode(name: Buffer, mode: number): Promise<void> {
    return this.change(name, { mode });
  }

  async setOwner(name: Buffer, { type, uid, gid }: TreeNode): Promise<TreeNode | undefined> {
    await using found = await this.lookup(name, 'rw');
    if ((found.inode.mode & S_IFMT) !== type) return undefined;
    if (found.inode.uid !== uid || found.inode.gid !== gid) await found.changeAttributes({ uid, gid });
    return this.nodeOf(name, { ...found.inode, uid, gid });
  }

  async setModified(name: Buffer, mtimeNs: bigint): Promise<boolean> {
    await this.change(name, { mtimeNs });
    return true;
  }

  async removeAcls(name: Buffer): Promise<void> {
    const store = this.xattrsOf(name);
    for (const key of await store.list()) if (isAclXattr(key)) await store.remove(key);
  }

  async writeXattrs(name: Buffer, xattrs: ReadonlyMap<string, Uint8Array>): Promise<string[]> {
    const store = this.xattrsOf(name);
    for (const [key, value] of xattrs) await store.set(key, value);
    return [];
  }

  async remove(name: Buffer): Promise<void> {
    try {
      await this.folder.remove(name);
    } catch (error) {
      if (!isDfsError(error, 'ENOENT')) throw error;
    }
  }

  async removeDirectory(name: Buffer): Promise<void> {
    await this.folder.remove(name, { isFolder: true });
  }

  close(): Promise<void> {
    return this.folder.close();
  }

  private requireSame(node: TreeNode, found: Inode): void {
    if (isDfsNode(node) && !objectIdEquals(node.inode.oid, found.oid)) throw new SourceGone(pathOf(this, node.name));
  }

  private async readSelected(node: TreeNode, isWanted: (key: string) => boolean): Promise<Map<string, Uint8Array>> {
    if (listedOf(node)?.mayHaveXattrs === false) return new Map();
    const store = this.xattrsOf(node.name, isDfsNode(node) ? node.inode : undefined);
    const keys = (await store.list()).filter(isWanted);
    return new Map<string, Uint8Array>(await Promise.all(keys.map(async (key) => [key, await store.get(key)] as const)));
  }

  private async change(name: Buffer, change: AttributeChange): Promise<void> {
    await using found = await this.lookup(name, 'rw');
    await found.changeAttributes(change);
  }

  private child(name: Buffer, folder: DfsDirectory): DfsFolder {
    return new DfsFolder(this.files, folder, pathOf(this, name));
  }

  private xattrsOf(name: Buffer, meant?: Inode): XattrStore {
    return name.equals(SELF) ? this.folder.xattrs : this.folder.xattrsOf(name, meant?.oid);
  }

  private async lookup(name: Buffer, access: 'r' | 'rw'): Promise<DfsHandle> {
    if (name.equals(SELF)) return this.folder.duplicate();
    const found = await this.folder.find(name, 'lookup');
    if (!found) throw new DfsError('ENOENT', 'lookup', pathOf(this, name));
    return this.folder.anyHandleOf(this.folder.entryPlace(name, 'lookup'), found, access);
  }

  private open(node: TreeNode): Promise<DfsHandle> {
    if (!isDfsNode(node) || node.name.equals(SELF)) return this.lookup(node.name, 'r');
    return Promise.resolve(this.folder.handleOf(this.folder.entryPlace(node.name, 'open'), { inode: node.inode, target: undefined }, 'r'));
  }

  private nodeOf(name: Buffer, inode: Inode, listed?: DirectoryEntryWithContent): DfsNode {
    return Object.assign(nodeOfInode(volumeOfMount(this.files), name, inode), { inode, listed });
  }
}

/** True when a part of the data would be stored as a hole. */
export function hasHoles(data: Uint8Array): boolean {
  const [first] = dataRuns(Buffer.from(data.buffer, data.byteOffset, data.byteLength), HOLE_BYTES);
  return data.length > 0 && (first === undefined || first[1] - first[0] < data.length);
}

/** With an access ACL in place, the group bits would be the mask of its entries. Without it, the old mask would apply to the group. */
async function setExactMode(entry: DfsHandle, mode: number): Promise<void> {
  if ((await entry.xattrs.list()).includes(ACCESS_ACL_XATTR)) {
    await entry.changeAttributes({ mode: mode & ~0o77 });
    await entry.xattrs.remove(ACCESS_ACL_XATTR);
  }
  await entry.changeAttributes({ mode });
}

export function creationMode(mode: number, policy: ModePolicy): ModeOptions {
  return policy === 'umask' ? { mode, umask: currentUmask() } : { mode, ignoresDefaultAcl: true };
}

function isDfsNode(node: TreeNode): node is DfsNode {
  return 'inode' in node;
}

function listedOf(node: TreeNode): DirectoryEntryWithContent | undefined {
  return isDfsNode(node) ? node.listed : undefined;
}
