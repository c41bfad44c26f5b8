import { COMMIT_EPOCH } from '../../entry.js';
import { isDirectory, isFile, S_IFLNK, S_IFMT } from '../../layout.js';
import { DIRECTORY_SIZE, DfsStat, effectiveTimes } from '../../stat.js';
import type { Node } from './node.js';

/** The times that `stat` shows, with this client's buffered changes. */
export function timesOf({ inode, content, modifiedNs }: Node): { readonly mtimeNs: bigint; readonly ctimeNs: bigint } {
  if (modifiedNs !== undefined) return { mtimeNs: modifiedNs, ctimeNs: inode.ctimeNs > modifiedNs ? inode.ctimeNs : modifiedNs };
  return inode.objectHlc === COMMIT_EPOCH ? inode : effectiveTimes(inode, content.epoch, content.modifiedEpoch);
}

/** A node's attributes as the cache has them. */
export function statOf(node: Node, chunkSize: number): DfsStat {
  const { inode, content, absence } = node;
  const { mode, uid, gid } = inode;
  const { mtimeNs, ctimeNs } = timesOf(node);
  if (isFile(inode)) {
    const size = absence?.past?.size ?? content.size;
    const stored = absence?.past || content.storedBytes === undefined || content.storedBytes > size ? size : content.storedBytes;
    return new DfsStat(mode, size, chunkSize, uid, gid, mtimeNs, ctimeNs, inode, { epoch: content.epoch, storedBytes: stored });
  }
  const size = isDirectory(inode) ? DIRECTORY_SIZE : (mode & S_IFMT) === S_IFLNK ? BigInt(inode.valueLength) : 0n;
  return new DfsStat(mode, size, 0, uid, gid, mtimeNs, ctimeNs, inode);
}
