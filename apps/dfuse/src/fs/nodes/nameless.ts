import type { Epoch } from '@daos/common';
import { isDfsError, type DfsFile, type DfsStat, type FileAccess } from '@daos/dfs';
import { getLogger } from '@daos/gurt';

import { ErrnoError } from '../errno.js';
import type { Node } from './node_table.js';
import { isFile, type Nodes } from './nodes.js';

/**
 * A node is found by its name, but programs keep what they have open when another client takes the name away. A file that was renamed goes on with the
 * attributes that it was last seen with. One that was removed is read as it was, until aggregation takes that. All else is ESTALE: what the object of a
 * removed file holds has zeros where its data were.
 */

/** Most files are closed before. Well within the time in which a punch is sure to be found. */
const FIRST_LOOK_MS = 3000;

const log = getLogger('dfuse');

export interface NamelessStat {
  readonly stat: DfsStat;
  readonly isRemoved: boolean;
}

/**
 * Attributes of a node whose look-up has failed with `error`. ESTALE for what others have taken and no program has open: the kernel is on its way
 * along a path, which it then looks up again.
 */
export async function statWithoutName(nodes: Nodes, node: Node, error: unknown): Promise<NamelessStat> {
  if (!isNameGone(error)) throw error;
  if (node.isGone && node.lastStat) return { stat: node.lastStat, isRemoved: true };
  if (node.openCount === 0) throw new ErrnoError('ESTALE', node.path, { cause: error });
  return withFile(nodes, node, 'r', async (file) => {
    const present = await file.statFrom(node.inode);
    const removal = await removalOfNameless(node, file);
    if (removal === undefined) return { stat: await nodes.withStored(file, present), isRemoved: node.isRemoved };
    // with the time of the removal the kernel drops what it has cached: the file may have changed since it was last seen
    return { stat: await file.statBefore(removal), isRemoved: true };
  });
}

/** Sets the size of an open file whose look-up has failed with `error`: that is kept in its object, not with its name. */
export async function truncateWithoutName(nodes: Nodes, node: Node, size: bigint, error: unknown): Promise<void> {
  if (!isNameGone(error)) throw error;
  await withFile(nodes, node, 'rw', async (file) => {
    await checkRenamed(node, file);
    await file.truncate(size);
  });
}

/** Opens a file whose name has gone just now. One that was removed is only read: what is written there would take space for good. */
export async function openWithoutName(nodes: Nodes, node: Node, access: FileAccess): ReturnType<Nodes['openAsSeen']> {
  if (access !== 'r') await withFile(nodes, node, 'r', (file) => checkRenamed(node, file));
  return nodes.openAsSeen(node, access);
}

/** For who has found nothing where data may have been: the epoch at which another client has removed the file; undefined: nobody has. */
export async function removalOf(nodes: Nodes, node: Node, file: DfsFile): Promise<Epoch | undefined> {
  try {
    await nodes.find(node);
    return undefined;
  } catch (error) {
    if (!isNameGone(error)) throw error;
    return removalOfNameless(node, file);
  }
}

/** For who writes a file. One that was empty can be told from a removed one later only if its first content is seen soon. */
export function lookAtFirstContent(nodes: Nodes, node: Node, afterMs = FIRST_LOOK_MS): void {
  if (node.seen.epoch !== 0n || node.isLookDue) return;
  node.isLookDue = true;
  const look = async (): Promise<unknown> => {
    node.isLookDue = false;
    return node.openCount > 0 && nodes.stat(node).catch((error: unknown) => statWithoutName(nodes, node, error));
  };
  // after a failure the next write tries again
  const failed = (error: unknown): void => log.debug(`failed to stat ${node.path} after its first write: ${String(error)}`);
  setTimeout(() => void look().catch(failed), afterMs).unref();
}

export function isNameGone(error: unknown): boolean {
  return isDfsError(error, 'ENOENT') || (error instanceof ErrnoError && (error.code === 'ENOENT' || error.code === 'ESTALE'));
}

async function removalOfNameless(node: Node, file: DfsFile): Promise<Epoch | undefined> {
  const fate = await file.fate(node.seen);
  if (fate.kind === 'unknown') throw new ErrnoError('ESTALE', `${node.path} may have been removed by another client`);
  if (fate.kind === 'removed') return fate.epoch;
  node.seen = fate.seen;
  return undefined;
}

async function checkRenamed(node: Node, file: DfsFile): Promise<void> {
  if ((await removalOfNameless(node, file)) !== undefined) throw new ErrnoError('ESTALE', `${node.path} was removed by another client`);
}

async function withFile<T>(nodes: Nodes, node: Node, access: FileAccess, use: (file: DfsFile) => Promise<T>): Promise<T> {
  const { opened } = await nodes.openAsSeen(node, access);
  try {
    if (!isFile(opened)) throw new ErrnoError('ESTALE', node.path);
    return await use(opened);
  } finally {
    void opened.close().catch(() => undefined);
  }
}
