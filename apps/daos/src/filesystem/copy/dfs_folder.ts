import { objectIdToString } from '@daos/common';
import {
  DfsDirectory,
  DfsError,
  DfsFile,
  DfsSymlink,
  S_IFDIR,
  S_IFLNK,
  S_IFMT,
  S_IFREG,
  isDfsError,
  type AttributeChange,
  type Inode,
  type XattrStore,
} from '@daos/dfs';

import type { NodeAttributes, NodeKind, SourceFile, TargetFile, TreeFolder, TreeNode } from './folder.js';
import { SparseFile, dataRuns } from './holes.js';

const PERMISSION_BITS = 0o7777;
/** A shorter hole costs more as two writes than as zeros. */
const HOLE_BYTES = 64 * 1024;

/** What a container's folder knows of an entry: enough to open it without asking again. */
interface DfsNode extends TreeNode {
  readonly inode: Inode;
}

/** A folder in a POSIX container. */
export class DfsFolder implements TreeFolder {
  constructor(
    private readonly folder: DfsDirectory,
    /** The mount's root belongs to the mount. */
    private readonly borrowed = false,
  ) {}

  get path(): string {
    return this.folder.path;
  }

  async *nodes(): AsyncGenerator<TreeNode> {
    for await (const { rawName, inode } of this.folder.readdirPlus()) yield nodeOf(rawName, inode);
  }

  async node(name: Buffer): Promise<TreeNode | undefined> {
    try {
      const found = await this.folder.lookup(name);
      try {
        const { mode, size } = await found.stat();
        return { name, kind: kindOf(mode), mode: mode & PERMISSION_BITS, size: Number(size) };
      } finally {
        await found.close();
      }
    } catch (error) {
      if (isDfsError(error, 'ENOENT')) return undefined;
      throw error;
    }
  }

  async identity(name: Buffer): Promise<string | undefined> {
    const found = await this.folder.find(name, 'stat');
    return found && objectIdToString(found.inode.oid);
  }

  xattrs(name: Buffer): XattrStore {
    return this.folder.xattrsOf(name);
  }

  async openFolder(node: TreeNode): Promise<TreeFolder> {
    const found = await this.open(node);
    if (found instanceof DfsDirectory) return new DfsFolder(found);
    throw new DfsError('ENOTDIR', 'opendir', found.path);
  }

  async openSource(node: TreeNode): Promise<SourceFile> {
    const found = await this.open(node);
    if (found instanceof DfsFile) return new DfsSource(found);
    throw new DfsError('EISDIR', 'open', found.path);
  }

  async readLink(node: TreeNode): Promise<Buffer> {
    // The listing does not carry targets.
    const found = await this.folder.lookup(node.name);
    if (found instanceof DfsSymlink) return found.target;
    throw new DfsError('EINVAL', 'readlink', found.path);
  }

  async attributes(node: TreeNode): Promise<NodeAttributes> {
    const found = await this.folder.lookup(node.name);
    try {
      return await found.stat();
    } finally {
      await found.close();
    }
  }

  async storeFile(name: Buffer, data: Uint8Array, mode: number): Promise<void> {
    const bytes = Buffer.from(data.buffer, data.byteOffset, data.byteLength);
    const [first] = dataRuns(bytes, HOLE_BYTES);
    const hasHoles = data.length > 0 && (first === undefined || first[1] - first[0] < data.length);
    if (!hasHoles) {
      try {
        await this.folder.writeFile(name, data, { mode, exclusive: true });
        return;
      } catch (error) {
        if (!isDfsError(error, 'EEXIST')) throw error;
      }
    }
    const file = await this.createFile(name, mode);
    try {
      await file.write(data, 0);
      await file.complete(data.length);
    } catch (error) {
      await this.remove(name);
      throw error;
    } finally {
      await file.close();
    }
  }

  async createFile(name: Buffer, mode: number): Promise<TargetFile> {
    const made = await this.folder.createFile(name, { access: 'w', mode });
    if (made) return new SparseFile(made, HOLE_BYTES);
    const file = await this.emptyFile(name);
    // An existing file has its old mode, which may let in more than the source does.
    await file.changeAttributes({ mode });
    return new SparseFile(file, HOLE_BYTES);
  }

  /** Opens the file that has the name and empties it; a symlink makes way for a new one. */
  private async emptyFile(name: Buffer): Promise<DfsFile> {
    try {
      return await this.folder.openFile(name, { access: 'w', truncate: true });
    } catch (error) {
      const taken = isDfsError(error, 'EINVAL') ? await this.folder.find(name, 'open') : undefined;
      if (taken === undefined) throw error;
      if (isKind(taken.inode, S_IFDIR))
        throw new DfsError('EISDIR', 'open', this.folder.entryPlace(name, 'open').path, 'a folder of this name exists');
      await this.folder.remove(name);
      return this.folder.openFile(name, { access: 'w', create: true });
    }
  }

  async makeFolder(name: Buffer, mode: number): Promise<TreeFolder> {
    try {
      return new DfsFolder(await this.folder.mkdir(name, { mode }));
    } catch (error) {
      if (!isDfsError(error, 'EEXIST')) throw error;
      const found = await this.folder.lookup(name, 'rw');
      if (!(found instanceof DfsDirectory))
        throw new DfsError('ENOTDIR', 'mkdir', found.path, 'a file of this name exists', { cause: error });
      await found.changeAttributes({ mode });
      return new DfsFolder(found);
    }
  }

  async makeLink(name: Buffer, target: Buffer): Promise<void> {
    try {
      await this.folder.symlink(name, target);
    } catch (error) {
      if (!isDfsError(error, 'EEXIST')) throw error;
      const existing = await this.folder.find(name, 'symlink');
      if (existing?.target?.equals(target)) return;
      if (existing && isKind(existing.inode, S_IFDIR)) throw new DfsError('EISDIR', 'symlink', this.path, 'a folder of this name exists');
      await this.remove(name);
      await this.folder.symlink(name, target);
    }
  }

  async setMode(name: Buffer, mode: number): Promise<void> {
    await this.change(name, { mode });
  }

  async setAttributes(name: Buffer, _kind: NodeKind, { uid, gid, mtimeNs }: NodeAttributes): Promise<void> {
    await this.change(name, { uid, gid, mtimeNs });
  }

  async readXattrs(name: Buffer): Promise<ReadonlyMap<string, Uint8Array>> {
    const store = this.folder.xattrsOf(name);
    const names = await store.list();
    return new Map(await Promise.all(names.map(async (key) => [key, await store.get(key)] as const)));
  }

  async writeXattrs(name: Buffer, xattrs: ReadonlyMap<string, Uint8Array>): Promise<string[]> {
    const store = this.folder.xattrsOf(name);
    for (const key of await store.list()) if (!xattrs.has(key)) await store.remove(key);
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

  private async change(name: Buffer, change: AttributeChange): Promise<void> {
    const found = await this.folder.lookup(name, 'rw');
    try {
      await found.changeAttributes(change);
    } finally {
      await found.close();
    }
  }

  async close(): Promise<void> {
    if (!this.borrowed) await this.folder.close();
  }

  private open(node: TreeNode): Promise<DfsDirectory | DfsFile | DfsSymlink> {
    if (!isDfsNode(node)) return this.folder.lookup(node.name);
    return Promise.resolve(this.folder.handleOf(this.folder.entryPlace(node.name, 'open'), { inode: node.inode, target: undefined }, 'r'));
  }
}

class DfsSource implements SourceFile {
  /** Of the data that were found last. */
  private dataEnd = 0;

  constructor(private readonly file: DfsFile) {}

  /** Is asked with rising offsets. The beginning counts as data: most files end in their first piece, which costs less than a search. */
  async nextData(offset: number): Promise<number | undefined> {
    if (offset === 0 || offset < this.dataEnd) return offset;
    const start = await this.file.seek('data', offset);
    if (start === undefined) return undefined;
    this.dataEnd = Number((await this.file.seek('hole', start)) ?? start);
    return Number(start);
  }

  read(into: Uint8Array, offset: number): Promise<number> {
    return this.file.read(into, offset);
  }

  async size(): Promise<number> {
    return Number(await this.file.size());
  }

  async isStillThere(): Promise<boolean> {
    try {
      await this.file.stat();
      return true;
    } catch (error) {
      if (isDfsError(error, 'ENOENT')) return false;
      throw error;
    }
  }

  close(): Promise<void> {
    return this.file.close();
  }
}

function nodeOf(name: Buffer, inode: Inode): DfsNode {
  return { name, kind: kindOf(inode.mode), mode: inode.mode & PERMISSION_BITS, size: undefined, inode };
}

function isKind(inode: Inode, type: number): boolean {
  return (inode.mode & S_IFMT) === type;
}

function isDfsNode(node: TreeNode): node is DfsNode {
  return 'inode' in node;
}

function kindOf(mode: number): NodeKind {
  switch (mode & S_IFMT) {
    case S_IFREG:
      return 'file';
    case S_IFDIR:
      return 'directory';
    case S_IFLNK:
      return 'symlink';
    default:
      return 'other';
  }
}
