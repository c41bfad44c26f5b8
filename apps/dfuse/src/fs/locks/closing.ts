import { LOCK_END_MAX } from '@daos/dfs';

import type { Mounted } from '../mounted.js';
import type { Node } from '../nodes/node_table.js';

/** The locks that go when a file is closed. Whoever gets them next reads what was written under them. */

/** A process has closed one of its descriptors of a file: its locks of ranges go. Undefined: nothing is to be waited for. */
export function unlockAtClose({ locks, nodes }: Mounted, node: Node, process: bigint): Promise<unknown> | undefined {
  const storing = nodes.writes.settled(node);
  if (!node.rangeOwners) return storing;
  const owner = process.toString(16);
  node.rangeOwners.delete(owner);
  return Promise.resolve(storing).then(() => locks.unlock(node.oid, { kind: 'range', owner, start: 0n, end: LOCK_END_MAX }));
}

/**
 * The last descriptor of an open file is closed: its `flock` goes, and its locks of ranges (F_OFD_SETLK). The kernel does not name the owner
 * of those. It is whoever has locked through this open file and not closed it, which each process has by now.
 */
export function unlockAtLastClose(
  { locks, nodes }: Mounted,
  node: Node,
  handle: bigint,
  flockOwner: bigint | undefined,
): Promise<unknown> | undefined {
  const held: { readonly kind: 'flock' | 'range'; readonly owner: string }[] = [];
  if (flockOwner !== undefined) held.push({ kind: 'flock', owner: flockOwner.toString(16) });
  for (const [owner, through] of node.rangeOwners ?? []) {
    if (through !== handle) continue;
    node.rangeOwners?.delete(owner);
    held.push({ kind: 'range', owner });
  }
  if (held.length === 0) return undefined;
  const unlock = ({ kind, owner }: (typeof held)[number]): Promise<void> =>
    locks.unlock(node.oid, { kind, owner, start: 0n, end: LOCK_END_MAX });
  return Promise.resolve(nodes.writes.settled(node)).then(() => Promise.all(held.map(unlock)));
}
