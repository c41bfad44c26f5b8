import { isDfsError, type DfsFile, type DfsStat } from '@daos/dfs';

import { ErrnoError } from '../errno.js';
import type { Node } from './node_table.js';
import type { Nodes } from './nodes.js';

/**
 * A node is found by its name, but programs keep what they have open when the name goes. Of what another client has done to a file, only its object
 * tells: renamed, it holds what it held; removed, nothing.
 */

export interface NamelessStat {
  readonly stat: DfsStat;
  readonly isRemoved: boolean;
}

/** Attributes of a node whose look-up has failed with `error`. Throws that where they are not known. */
export async function statOfNameless(nodes: Nodes, node: Node, error: unknown): Promise<NamelessStat> {
  const { lastStat } = node;
  // what was written to a removed file would pass for a renamed one, with zeros where its data were
  if (!isNameGone(error) || !lastStat) throw error;
  if (node.isGone) return { stat: lastStat, isRemoved: true };
  // who holds a lock asks whether the name still leads to his file, and only an error makes the kernel look
  if (node.openCount === 0 || node.wasLocked) throw error;
  const stat = await nodes.statOfObject(node);
  return stat.size === 0n && lastStat.size > 0n ? { stat: lastStat, isRemoved: true } : { stat, isRemoved: false };
}

/** For a read that has met the end of a file: ESTALE when that is because another client has removed it. */
export async function checkEnd(nodes: Nodes, node: Node, file: DfsFile, end: bigint): Promise<void> {
  if ((node.lastStat && end >= node.lastStat.size) || (await file.size()) > 0n) return;
  await nodes.find(node).catch((error: unknown) => {
    throw isNameGone(error) ? new ErrnoError('ESTALE', `${node.path} was removed by another client`) : error;
  });
}

export function isNameGone(error: unknown): boolean {
  return isDfsError(error, 'ENOENT') || (error instanceof ErrnoError && (error.code === 'ENOENT' || error.code === 'ESTALE'));
}
