import type { ObjectId } from '@daos/common';
import { getLogger, systemClock } from '@daos/gurt';

import type { Dfs } from '../dfs.js';
import { FileLocks } from '../locks/file_locks.js';
import { ContainerStore } from './store/container_store.js';
import type { VfsOptions } from './types.js';
import { Vfs } from './vfs.js';

const log = getLogger('dfs');

export interface VfsMountOptions extends Pick<VfsOptions, 'kernel' | 'durability' | 'usesLeases' | 'times' | 'nodesMax'> {
  /** By default losses are logged. */
  readonly onLoss?: VfsOptions['onLoss'];
  /** Hears of a file whose locks other clients may have held since this one did. */
  readonly onLocksShared?: (oid: ObjectId) => void;
}

/** A Vfs on a container, with the session that owns its locks and its unlinked open files. */
export interface MountedVfs {
  readonly vfs: Vfs;
  /** Undefined when nothing can be written. */
  readonly locks: FileLocks | undefined;
  /** Stores what is buffered and releases the locks; the `Dfs` stays mounted. Returns false if buffered changes were lost. */
  close(): Promise<boolean>;
}

/** A container handle can have one Vfs at a time, and should not be used for other modifications meanwhile: they recall no leases. */
export function vfsMount(dfs: Dfs, { onLocksShared, ...options }: VfsMountOptions): MountedVfs {
  const { fs } = dfs;
  if (fs.writable) fs.requireExtension('mount', '/', 'the inodes of a Vfs');
  const lost = (oids: readonly ObjectId[]): void => vfs.sessionLost(oids);
  const locks = fs.writable ? new FileLocks(fs.container, fs.shared, lost, onLocksShared, systemClock, fs.session) : undefined;
  const vfs: Vfs = new Vfs({
    onLoss: ({ error }) => log.error(`a buffered change was discarded: ${error}`),
    ...options,
    store: new ContainerStore(fs, dfs.root.inode),
    clock: systemClock,
    isImmutable: fs.isSnapshot,
    confirmLocks: (oid) => locks?.confirm(oid) ?? fs.orphans.confirm(oid),
    metrics: fs.metrics,
  });
  if (fs.writable) fs.orphans.start();
  const unsubscribe = fs.isSnapshot ? undefined : fs.container.generation?.onChange(() => void vfs.generationChanged());
  return {
    vfs,
    locks,
    async close() {
      const isStored = await vfs.close();
      unsubscribe?.();
      await locks?.close().catch((error: unknown) => log.warn(`releasing file locks: ${String(error)}`));
      return isStored;
    },
  };
}
