import { DfsError } from '../error.js';
import { DfsHandle } from './handle.js';
import type { Inode } from '../layout.js';
import { statOfSpecial, type DfsStat } from '../stat.js';

/** A FIFO, a socket or a device file: a name with attributes, which the kernels of those who mount the container give a meaning. */
export class DfsSpecial extends DfsHandle {
  protected async statOf(inode: Inode | Promise<Inode>): Promise<DfsStat> {
    return statOfSpecial(await inode);
  }

  protected async resize(): Promise<void> {
    throw new DfsError('EINVAL', 'setattr', this.path, 'only a regular file can be truncated');
  }

  protected async closeObject(): Promise<void> {
    // It has none.
  }
}
