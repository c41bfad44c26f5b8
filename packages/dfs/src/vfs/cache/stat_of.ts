import { COMMIT_EPOCH } from '../../entry.js';
import { isFile } from '../../layout.js';
import { effectiveTimes, statOfInode, type DfsStat, type Times } from '../../stat.js';
import type { Node } from './node.js';

/** The times that `stat` shows, with this client's buffered changes. */
export function timesOf({ inode, content, modifiedNs }: Node): Times {
  if (modifiedNs !== undefined) return { mtimeNs: modifiedNs, ctimeNs: inode.ctimeNs > modifiedNs ? inode.ctimeNs : modifiedNs };
  return inode.objectHlc === COMMIT_EPOCH ? inode : effectiveTimes(inode, content.modifiedEpoch);
}

/** A node's attributes as the cache has them. */
export function statOf(node: Node, chunkSize: number): DfsStat {
  const { inode, content, absence, size } = node;
  if (!isFile(inode)) return statOfInode(inode, timesOf(node));
  const storedBytes = absence?.past || content.storedBytes === undefined || content.storedBytes > size ? size : content.storedBytes;
  return statOfInode(inode, timesOf(node), { epoch: content.epoch, storedBytes }, size, chunkSize);
}
