import type { ArrayObject } from '@daos/client';
import type { Epoch } from '@daos/common';

import { DfsError, unlessDer } from '../error.js';
import type { FileSystem } from '../file_system.js';
import type { KeyInfo } from './annotation.js';

/** Servers keep overwritten data for at least 20 s. */
const ADVANCE_AFTER_MS = 2000;

/**
 * Reads one version of a file. All reads are at an epoch at which the file had that version. The epoch advances while the file is
 * unchanged, so a read can take any time, and it continues after a modification for as long as the servers keep the old data.
 */
export class VersionReader {
  private checkedMs = performance.now();
  private advancing: Promise<void> | undefined;

  constructor(
    private readonly fs: FileSystem,
    private readonly array: ArrayObject,
    private readonly info: KeyInfo,
    private at: Epoch,
  ) {}

  /** ESTALE when the version is gone. */
  async read(into: Buffer, offset: number): Promise<void> {
    if (performance.now() - this.checkedMs > ADVANCE_AFTER_MS) await (this.advancing ??= this.advance());
    const range = { idx: BigInt(offset), nr: BigInt(into.length) };
    // A transaction at an old epoch is refused, even if that is the epoch of a snapshot.
    const reading = this.fs.read((tx) => this.array.read(range, into, { tx }), this.fs.isSnapshot ? undefined : this.at);
    if ((await unlessDer('EP_OLD', reading))?.bytesRead === into.length) return;
    throw new DfsError('ESTALE', 'read', this.info.key, 'the file was modified or removed while it was being read');
  }

  private async advance(): Promise<void> {
    await this.fs.read(async (tx) => {
      if ((await this.array.stat({ tx })).maxEpoch === this.info.epoch) this.at = tx.epoch;
    });
    this.checkedMs = performance.now();
    this.advancing = undefined;
  }
}
