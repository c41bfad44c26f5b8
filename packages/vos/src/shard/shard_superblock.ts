import { DaosError, type Uuid } from '@daos/common';
import type { Vea } from '@daos/vea';

import type { ShardFolder } from './shard_folder.js';
import type { ShardCapacity } from './sizes.js';
import type { Store } from '../store.js';
import { DF_VERSION, LayoutVersion, checkCompat, checkFormatVersion, type Superblock } from './superblock.js';

/** The superblock of an open shard. One change goes after the other: each builds on what the one before has left. */
export class ShardSuperblock {
  private changing: Promise<void> = Promise.resolve();

  private constructor(
    private readonly folder: ShardFolder,
    private readonly dir: string,
    private readonly isReadOnly: boolean,
    private present: Superblock,
  ) {}

  /** DER_ID_MISMATCH when it is of another pool; errors as of `superblockRead`. */
  static async read(folder: ShardFolder, dir: string, uuid: Uuid, isReadOnly: boolean): Promise<ShardSuperblock> {
    const found = await folder.superblock();
    if (found.uuid !== uuid.toLowerCase()) {
      throw new DaosError('ID_MISMATCH', `${dir} holds a shard of pool ${found.uuid}, not of ${uuid}`);
    }
    return new ShardSuperblock(folder, dir, isReadOnly, found);
  }

  get current(): Superblock {
    return this.present;
  }

  /** The index has layout 2 from now on. */
  layoutUpgraded(): Promise<void> {
    return this.inTurn(() => this.rewrite({ layoutVersion: LayoutVersion.LIVE_ROWS }));
  }

  /** Raises the format version; nothing happens for a lower one. DER_INVAL for an unknown one, DER_NO_PERM. */
  async upgrade(version: number, { umem }: Store, vea: Vea | undefined): Promise<void> {
    checkFormatVersion(version);
    this.checkWritable();
    await this.inTurn(async () => {
      const { formatVersion } = this.present;
      if (version <= formatVersion) return;
      if (version >= DF_VERSION.V2_6 && formatVersion < DF_VERSION.V2_6) {
        // what is under way with the space has to be over
        await umem.durable();
        vea?.upgrade();
        await umem.durable();
      }
      await this.rewrite({ formatVersion: version });
    });
  }

  /**
   * Raises the capacity to what `next` makes of the present one. The data file grows first, then the superblock commits the change, then
   * the allocator follows; an open completes that last step after a crash. DER_NO_PERM, DER_NOSPACE, and what `next` throws.
   */
  async grow(next: (present: ShardCapacity) => ShardCapacity, { data, space }: Store): Promise<void> {
    this.checkWritable();
    await this.inTurn(async () => {
      const capacity = next(this.present);
      await data.growFile(capacity.nvmeBytes);
      if (capacity !== this.present) await this.rewrite(capacity);
      space.resize(capacity);
      await data.growAllocator(capacity.nvmeBytes);
    });
  }

  /** DER_INVAL for unknown flags, DER_NO_PERM. */
  async setCompat(compat: bigint): Promise<void> {
    checkCompat(compat);
    this.checkWritable();
    await this.inTurn(() => this.rewrite({ compat }));
  }

  /** Sets or clears one of the persistent flags. DER_NO_PERM. */
  async setFlag(flag: number, isSet: boolean): Promise<void> {
    this.checkWritable();
    await this.inTurn(async () => {
      const flags = isSet ? this.present.flags | flag : this.present.flags & ~flag;
      if (flags !== this.present.flags) await this.rewrite({ flags });
    });
  }

  /** Resolves when no change is under way. */
  settled(): Promise<void> {
    return this.changing;
  }

  private checkWritable(): void {
    if (this.isReadOnly) throw new DaosError('NO_PERM', `${this.dir} is open read-only`);
  }

  private inTurn(change: () => Promise<void>): Promise<void> {
    const done = this.changing.then(change);
    this.changing = done.catch(() => undefined);
    return done;
  }

  private async rewrite(change: Partial<Superblock>): Promise<void> {
    const changed = { ...this.present, ...change };
    await this.folder.rewrite(changed);
    this.present = changed;
  }
}
