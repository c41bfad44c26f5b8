// Entries of the source that are removed or replaced while they are being copied.
import { CopyError, SourceGone, attempt, isHopeless } from './copy_error.js';
import { pathOf, type SourceFolder, type TreeFolder, type TreeNode } from './folder.js';

const GONE_CODES: readonly unknown[] = ['ENOENT', 'ENOTDIR', 'ESTALE'];

export interface SourceEntry {
  readonly from: SourceFolder;
  readonly node: TreeNode;
}

/** A local file system reuses inode numbers at once. Where it reports no birth time, Node.js substitutes the change time. */
export function isSameInode(a: TreeNode, b: TreeNode | undefined): boolean {
  if (a.inodeKey !== b?.inodeKey || a.type !== b.type) return false;
  return a.times?.birthtimeNs === b.times?.birthtimeNs || [a, b].every(({ times }) => times?.birthtimeNs === times?.ctimeNs);
}

/** The entry that has a name now. `byPath`: the directories above it are looked up again too. */
export function currentEntry(from: SourceFolder, name: Buffer, byPath: boolean): Promise<SourceEntry | undefined> {
  return attempt('Failed to stat', pathOf(from, name), async () => {
    try {
      if (byPath && from.resolve) return await from.resolve(name);
      const node = await from.node(name);
      return node && { from, node };
    } catch (error) {
      if (isGone(error)) return undefined;
      throw error;
    }
  });
}

/** As `attempt`, for a read of the source; `SourceGone` when it has been removed. */
export function attemptRead<T>(what: string, path: string, read: () => Promise<T>): Promise<T> {
  return attempt(what, path, async () => {
    try {
      return await read();
    } catch (error) {
      throw isGone(error) ? new SourceGone(path) : error;
    }
  });
}

/** As `attemptRead`, for a call by name. It can fail in any way when the name has gone to an entry of another type. */
export async function ofSource<T>(what: string, from: SourceFolder, node: TreeNode, read: () => Promise<T>): Promise<T> {
  const path = pathOf(from, node.name);
  try {
    return await attemptRead(what, path, read);
  } catch (error) {
    if (!(error instanceof CopyError) || isHopeless(error.status)) throw error;
    throw isSameInode(node, await from.node(node.name).catch(() => node)) ? error : new SourceGone(path);
  }
}

/** Removes a directory that the copy has created, whatever modes it has given to those inside. */
export async function discardDirectory(parent: TreeFolder, name: Buffer): Promise<void> {
  const directory = await parent.makeFolder(name, 0o700, 'exact');
  for await (const node of directory.nodes()) {
    await (node.kind === 'directory' ? discardDirectory(directory, node.name) : directory.remove(node.name));
  }
  await directory.close();
  await parent.removeDirectory(name);
}

function isGone(error: unknown): boolean {
  return GONE_CODES.includes((error as NodeJS.ErrnoException).code);
}
