// A file's lease covers the groups within its bound, so it has to grow before the file does.
import type { Inode } from '../../layout.js';
import type { VfsStore } from './store.js';

type Store = Pick<VfsStore, 'leases' | 'chunkSizeOf'>;

/** Has to precede whatever may extend a file to `end`. Undefined when there is nothing to wait for. */
export function reach(store: Store, inode: Inode, end: bigint): Promise<void> | undefined {
  return store.leases.reach(inode.oid, lastChunk(store, inode, end));
}

/** Whether a write up to `end` may have to raise the bound of a file of this size. */
export function mayRaiseBound(store: Store, inode: Inode, size: bigint, end: bigint): boolean {
  return end > size && lastChunk(store, inode, end) > store.leases.boundFor(inode.oid, lastChunk(store, inode, size));
}

function lastChunk(store: Store, inode: Inode, end: bigint): bigint {
  return (end - 1n) / BigInt(store.chunkSizeOf(inode)) + 1n;
}
