import { mkdirSync } from 'node:fs';

import { assert } from '@daos/gurt';
import { LoopDevice } from '@daos/gurt/testing';

import { runTool } from '../thrash/system/host.js';

const DRIVE_BYTES = 6 * 2 ** 30;

/** A file system on a loop device. `releaseBelow` the directory of its image removes it. */
export class Drive {
  readonly device: LoopDevice;
  private mountPoint: string | undefined;

  /** Empty, or a copy of a drive to which nothing writes meanwhile. */
  constructor(image: string, original?: Drive, bytes = DRIVE_BYTES) {
    if (original?.mountPoint !== undefined) runTool('sync', '--file-system', original.mountPoint);
    if (original) runTool('cp', '--sparse=always', original.device.image, image);
    this.device = new LoopDevice(image, bytes);
    if (!original) runTool('mkfs.ext4', '-q', '-m0', '-N4096', '-Elazy_journal_init=1', this.device.path);
  }

  mount(directory: string): this {
    mkdirSync(directory, { recursive: true });
    runTool('mount', '-o', 'errors=remount-ro', this.device.path, directory);
    this.mountPoint = directory;
    return this;
  }

  /** Leaves an empty mount point. Open files stay usable. */
  unmount(): void {
    assert(this.mountPoint !== undefined, 'the drive is mounted');
    runTool('umount', '--no-canonicalize', '--lazy', this.mountPoint);
    this.mountPoint = undefined;
  }
}
