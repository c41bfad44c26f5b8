import { chmodSync, closeSync, constants, fstatSync, ftruncateSync, lstatSync, openSync, type BigIntStats } from 'node:fs';
import { chmod, lchown, link, lstat, mkdir, opendir, readdir, readlink, rmdir, symlink, truncate, unlink } from 'node:fs/promises';

import { S_IFMT } from '@daos/dfs';
import { physicalPath } from '@daos/dfs/links';
import { encodeByteText } from '@daos/gurt';
import { fileXattr, fileXattrs, makeSpecialFile, removeFileXattr, setFileModified, setFileXattr } from '@daos/native';

import { currentUmask, PERMISSION_BITS, S_ISGID } from '../file_mode.js';
import { hostIdentity, type Identity } from '../identity.js';
import { ACCESS_ACL_XATTR, DEFAULT_ACL_XATTR, isAclXattr } from './access.js';
import { SourceGone, errnoError } from './copy_error.js';
import {
  kindOf,
  pathOf,
  type FolderEntry,
  type ModePolicy,
  type SourceFile,
  type TargetFile,
  type TreeFolder,
  type TreeNode,
} from './folder.js';
import { LocalSource, localTarget, storeSync, type OpenTarget } from './local_file.js';
import { isSameInode } from './replacement.js';

/** Labels of this host's security modules, which mean nothing elsewhere. */
const XATTRS_OF_HOST = /^security\.(selinux|ima|evm|SMACK64.*|apparmor)$/;
const UNSUPPORTED = ['ENOTSUP', 'EOPNOTSUPP'];
/** A symlink in the target is never written through, and a FIFO without a reader is an error rather than a wait. */
const WRITE_FLAGS = constants.O_WRONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;
/** Every file system stores times within 2^31 s of 1970; some round them, FAT to 2 s. */
const SAFE_TIME_NS = 2n ** 31n * 1_000_000_000n;
const TIME_ROUNDING_NS = 2_000_000_000n;

/** A directory on this host. */
export class LocalFolder implements TreeFolder {
  private inheritsAcl: boolean | undefined;

  private constructor(readonly path: string) {}

  static at(path: string): LocalFolder {
    return new LocalFolder(path);
  }

  async *nodes(): AsyncGenerator<TreeNode> {
    for await (const name of namesIn(encodeByteText(this.path))) {
      const found = await this.node(name);
      if (found) yield found;
    }
  }

  node(name: Buffer): Promise<TreeNode | undefined> {
    return nodeAt(pathOf(this, name), name);
  }

  async referent(name: Buffer): Promise<Identity | undefined> {
    try {
      return (await nodeAt(physicalPath(pathOf(this, name), true), name))?.identity();
    } catch (error) {
      return ignore('ELOOP', 'ENOTDIR', 'EACCES', 'ENAMETOOLONG')(error);
    }
  }

  openFolder(node: TreeNode): Promise<TreeFolder> {
    return Promise.resolve(new LocalFolder(pathOf(this, node.name)));
  }

  async openSource(node: TreeNode): Promise<SourceFile> {
    // What was a file may be a FIFO by now.
    const fd = openSync(this.child(node.name), constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
    try {
      const path = pathOf(this, node.name);
      const opened = nodeOfStats(path, node.name, fstatSync(fd, { bigint: true }));
      if (!isSameInode(node, opened) || opened.mode !== node.mode) throw new SourceGone(path);
      return new LocalSource(fd, node.size);
    } catch (error) {
      closeSync(fd);
      throw error;
    }
  }

  readLink(node: TreeNode): Promise<Buffer> {
    return readlink(this.child(node.name), { encoding: 'buffer' });
  }

  async modifiedNs({ name, times }: Pick<TreeNode, 'name' | 'times'>): Promise<bigint> {
    return (times ?? (await lstat(this.child(name), { bigint: true }))).mtimeNs;
  }

  async readXattrs({ name }: TreeNode): Promise<ReadonlyMap<string, Uint8Array>> {
    const all = unless(UNSUPPORTED, () => fileXattrs(this.child(name))) ?? [];
    return new Map([...all].filter(([key]) => !XATTRS_OF_HOST.test(key)));
  }

  async readAcls({ name, kind }: TreeNode): Promise<ReadonlyMap<string, Uint8Array>> {
    const acls = new Map<string, Uint8Array>();
    for (const key of kind === 'directory' ? [ACCESS_ACL_XATTR, DEFAULT_ACL_XATTR] : [ACCESS_ACL_XATTR]) {
      const acl = aclOf(this.child(name), key);
      if (acl) acls.set(key, acl);
    }
    return acls;
  }

  /**
   * Small files are written synchronously: five short system calls cost less than five trips through the thread pool,
   * and nothing waits for the disk, because nothing is flushed.
   */
  async storeFile(name: Buffer, data: Uint8Array, mode: number, policy: ModePolicy): Promise<void> {
    const target = this.openTarget(name, mode, policy);
    try {
      try {
        storeSync(target, data);
      } finally {
        closeSync(target.fd);
      }
    } catch (error) {
      await target.discard().catch(() => undefined);
      throw error;
    }
  }

  async createFile(name: Buffer, mode: number, policy: ModePolicy): Promise<TargetFile> {
    return localTarget(this.openTarget(name, mode, policy));
  }

  async makeFolder(name: Buffer, mode: number, policy: ModePolicy): Promise<TreeFolder> {
    const path = this.child(name);
    await mkdir(path, { mode: this.creationMode(mode, policy) }).catch(ignore('EEXIST'));
    const found = lstatSync(path);
    if (!found.isDirectory()) throw errnoError('ENOTDIR');
    // Another user's directory keeps its mode; it can receive the copy nevertheless.
    if (policy === 'exact') unless(['EPERM'], () => setExactMode(path, mode | (found.mode & S_ISGID)));
    return new LocalFolder(pathOf(this, name));
  }

  makeLink(name: Buffer, target: Buffer): Promise<void> {
    return symlink(target, this.child(name));
  }

  async makeSpecial(name: Buffer, { type, rdev }: TreeNode, mode: number, policy: ModePolicy): Promise<boolean> {
    try {
      makeSpecialFile(this.child(name), type | this.creationMode(mode, policy), rdev);
    } catch (error) {
      return ignore('EPERM', ...UNSUPPORTED)(error) ?? false;
    }
    if (policy === 'exact') setExactMode(this.child(name), mode);
    return true;
  }

  makeHardLink(name: Buffer, existing: FolderEntry): Promise<boolean> {
    return link(encodeByteText(pathOf(existing.folder, existing.name)), this.child(name)).then(
      () => true,
      (error: unknown) => ignore('EPERM', 'EXDEV', 'EMLINK', ...UNSUPPORTED)(error) ?? false,
    );
  }

  setMode(name: Buffer, mode: number): Promise<void> {
    return chmod(this.child(name), mode);
  }

  async setOwner(name: Buffer, { type, uid, gid }: TreeNode): Promise<TreeNode | undefined> {
    const found = await this.node(name);
    if (!found) throw errnoError('ENOENT');
    if (found.type !== type) return undefined;
    if (found.uid === uid && found.gid === gid) return found;
    // Only root may give files away; a user may choose among their own groups. EINVAL: an ID outside this user namespace.
    const path = this.child(name);
    await lchown(path, uid, gid).catch((error: unknown) => {
      ignore('EPERM', 'EINVAL')(error);
      return lchown(path, -1, gid).catch(ignore('EPERM', 'EINVAL'));
    });
    return this.node(name);
  }

  async setModified(name: Buffer, timeNs: bigint): Promise<boolean> {
    setFileModified(this.child(name), timeNs);
    if (-SAFE_TIME_NS < timeNs && timeNs < SAFE_TIME_NS) return true;
    const differenceNs = (await this.modifiedNs({ name })) - timeNs;
    return -TIME_ROUNDING_NS < differenceNs && differenceNs < TIME_ROUNDING_NS;
  }

  async removeAcls(name: Buffer): Promise<void> {
    const path = this.child(name);
    for (const key of [ACCESS_ACL_XATTR, DEFAULT_ACL_XATTR]) if (aclOf(path, key)) removeFileXattr(path, key);
  }

  async writeXattrs(name: Buffer, xattrs: ReadonlyMap<string, Uint8Array>): Promise<string[]> {
    const path = this.child(name);
    const refused: string[] = [];
    // ACLs come last: they may take away the write permission that the others require.
    for (const [key, value] of [...xattrs].sort(([a], [b]) => Number(isAclXattr(a)) - Number(isAclXattr(b)))) {
      try {
        setFileXattr(path, key, value);
      } catch (error) {
        ignore('EPERM', 'EINVAL', 'E2BIG', 'ERANGE', ...UNSUPPORTED)(error);
        refused.push(key);
      }
    }
    return refused;
  }

  async remove(name: Buffer): Promise<void> {
    await unlink(this.child(name)).catch(ignore('ENOENT'));
  }

  removeDirectory(name: Buffer): Promise<void> {
    return rmdir(this.child(name));
  }

  async close(): Promise<void> {
    // A local directory is only a path.
  }

  /** The mode is set before an existing file is truncated, so a file that cannot be given it keeps its content. */
  private openTarget(name: Buffer, mode: number, policy: ModePolicy): OpenTarget {
    const path = this.child(name);
    const initial = this.creationMode(mode, policy);
    const created = unless(['EEXIST'], () => openSync(path, WRITE_FLAGS | constants.O_CREAT | constants.O_EXCL, initial));
    const fd = created ?? openSync(path, WRITE_FLAGS);
    try {
      if (created === undefined && !fstatSync(fd).isFile()) return { fd, isFile: false, discard: () => Promise.resolve() };
      const hasMode = created !== undefined && !this.hasDefaultAcl && (mode & currentUmask()) === 0;
      if (policy === 'exact' && !hasMode) setExactMode(path, mode);
      if (created === undefined) ftruncateSync(fd, 0);
      return { fd, isFile: true, discard: () => (created === undefined ? truncate(path) : unlink(path)) };
    } catch (error) {
      closeSync(fd);
      throw error;
    }
  }

  /** Without group bits, the entries that are inherited from a default ACL grant nothing until `setExactMode` removes them. */
  private creationMode(mode: number, policy: ModePolicy): number {
    return policy === 'exact' && this.hasDefaultAcl ? mode & 0o700 : mode;
  }

  private get hasDefaultAcl(): boolean {
    return (this.inheritsAcl ??= aclOf(encodeByteText(`${this.path}/.`), DEFAULT_ACL_XATTR) !== undefined);
  }

  private child(name: Buffer): Buffer {
    return encodeByteText(pathOf(this, name));
  }
}

async function nodeAt(path: string, name: Buffer): Promise<TreeNode | undefined> {
  const stats = unless(['ENOENT'], () => lstatSync(encodeByteText(path), { bigint: true }));
  return stats && nodeOfStats(path, name, stats);
}

function nodeOfStats(path: string, name: Buffer, stats: BigIntStats): TreeNode {
  const inodeKey = `${stats.dev}:${stats.ino}`;
  const mode = Number(stats.mode);
  const isLinked = stats.nlink > 1n && !stats.isDirectory();
  return {
    name,
    kind: kindOf(mode),
    type: mode & S_IFMT,
    mode: mode & PERMISSION_BITS,
    uid: Number(stats.uid),
    gid: Number(stats.gid),
    rdev: Number(stats.rdev),
    size: Number(stats.size),
    hardLinks: isLinked ? { key: inodeKey, count: Number(stats.nlink) } : undefined,
    inodeKey,
    times: stats,
    identity: () => hostIdentity(path, stats),
  };
}

/** With an access ACL in place, the group bits would be the mask of its entries. */
function setExactMode(path: Buffer, mode: number): void {
  if (aclOf(path, ACCESS_ACL_XATTR)) removeFileXattr(path, ACCESS_ACL_XATTR);
  if ((lstatSync(path).mode & PERMISSION_BITS) !== mode) chmodSync(path, mode);
}

function aclOf(path: Buffer, key: string): Uint8Array | undefined {
  return unless(UNSUPPORTED, () => fileXattr(path, key));
}

/** The result of a call, or undefined when it fails with one of the codes. */
function unless<T>(codes: readonly string[], call: () => T): T | undefined {
  try {
    return call();
  } catch (error) {
    return ignore(...codes)(error);
  }
}

/** A rejection handler that rethrows all but these codes. */
function ignore(...codes: string[]): (error: unknown) => undefined {
  return (error) => {
    if (!codes.includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
  };
}

/** `opendir` does not document names as bytes. Should it return text, `readdir` takes over, which holds all names in memory. */
async function* namesIn(directory: Buffer): AsyncGenerator<Buffer> {
  for await (const entry of await opendir(directory, { encoding: 'buffer' as BufferEncoding })) {
    const name: unknown = entry.name;
    if (!Buffer.isBuffer(name)) return yield* await readdir(directory, 'buffer');
    yield name;
  }
}
