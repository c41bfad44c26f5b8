import { execFileSync } from 'node:child_process';
import { existsSync, statSync, truncateSync, writeFileSync } from 'node:fs';

export const HAS_LOOP_DEVICES = process.getuid?.() === 0 && existsSync('/dev/loop-control');

/** A block device on a sparse image, which is created unless it exists. */
export class LoopDevice {
  readonly path: string;

  constructor(
    readonly image: string,
    bytes: number,
    sectorBytes = 512,
  ) {
    writeFileSync(image, '', { flag: 'a' });
    truncateSync(image, bytes);
    this.path = losetup('--find', '--show', `--sector-size=${sectorBytes}`, image);
  }

  /** Its content is gone, and all I/O fails. */
  unplug(): void {
    // A write between these two steps extends the image again.
    do {
      truncateSync(this.image, 0);
      losetup('--set-capacity', this.path);
    } while (statSync(this.image).size > 0);
  }

  detach(): void {
    losetup('--detach', this.path);
  }
}

function losetup(...args: string[]): string {
  return execFileSync('losetup', args, { encoding: 'utf8' }).trim();
}
