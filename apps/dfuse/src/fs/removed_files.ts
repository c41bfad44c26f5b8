import { randomBytes } from 'node:crypto';

import type { ObjectId } from '@daos/common';
import type { DfsDirectory, DfsFile, OpenOptions, Shelter } from '@daos/dfs';

const PREFIX = '.dfuse-removed-';
const BEHIND_PREFIX = /^[0-9a-f]{16}-\d+$/;

/** True for the names under which removed files live on while they are open somewhere. */
export function isRemovedName(name: Buffer): boolean {
  return name.toString('latin1', 0, PREFIX.length) === PREFIX && BEHIND_PREFIX.test(name.toString('latin1', PREFIX.length));
}

/** Keeps files that were removed while a program has them open, in the root under names that no listing shows. */
export class RemovedFiles {
  private readonly mount = randomBytes(8).toString('hex');
  private count = 0;

  constructor(readonly root: DfsDirectory) {}

  /** A place here for a file that is about to lose a name. `onUsed` hears its name there, if that was its last one. */
  shelter(oid: ObjectId, onUsed: (hidden: Buffer) => void): Shelter {
    const hidden = this.nextName();
    return { oid, place: this.root.entryPlace(hidden, 'remove'), onUsed: () => onUsed(hidden) };
  }

  /** Makes a file here, open for reading and writing. */
  async create(options: OpenOptions): Promise<{ readonly name: Buffer; readonly file: DfsFile }> {
    const name = this.nextName();
    return { name, file: await this.root.openFile(name, { ...options, create: true, exclusive: true, access: 'rw' }) };
  }

  /** Moves a file from here to a name that is free. */
  async giveBack(hidden: Buffer, folder: DfsDirectory, name: Buffer): Promise<void> {
    await this.root.rename(hidden, folder, name, { noReplace: true });
  }

  async remove(name: Buffer): Promise<void> {
    await this.root.remove(name);
  }

  private nextName(): Buffer {
    return Buffer.from(`${PREFIX}${this.mount}-${++this.count}`);
  }
}
