import { isDfsError, type DfsStat } from '@daos/dfs';

import { ErrnoError } from '../errno.js';
import type { Node } from './node_table.js';
import type { Nodes } from './nodes.js';

/**
 * A node is found by its name, but programs keep what they have open when the name goes. Where another client has taken it, they get errors: a file
 * that was removed and then written to cannot be told from a renamed one, and has zeros where its data were.
 */

/**
 * The last attributes of what this mount has removed, for a node whose look-up has failed with `error`. ESTALE for what others have: the kernel
 * may be on its way along a path, which it then looks up again.
 */
export function statOfRemoved({ isGone, lastStat, path }: Node, error: unknown): DfsStat {
  if (!isNameGone(error)) throw error;
  if (isGone && lastStat) return lastStat;
  throw new ErrnoError('ESTALE', path, { cause: error });
}

/** For a read that has found nothing where data may have been: ESTALE when another client has removed the file. */
export async function checkStillThere(nodes: Nodes, node: Node): Promise<void> {
  await nodes.find(node).catch((error: unknown) => {
    throw isNameGone(error) ? new ErrnoError('ESTALE', `${node.path} was removed by another client`) : error;
  });
}

export function isNameGone(error: unknown): boolean {
  return isDfsError(error, 'ENOENT') || (error instanceof ErrnoError && (error.code === 'ENOENT' || error.code === 'ESTALE'));
}
