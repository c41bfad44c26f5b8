// The directory `.snapshots` in the root of a container.
import type { Container, Snapshot } from '@daos/client';
import type { Epoch } from '@daos/common';

import { Opcode } from '../protocol/opcodes.js';
import type { Index } from './index_part.js';
import type { Part } from './volume.js';

export const SNAPSHOTS_NAME = Buffer.from('.snapshots');

/** The kernel sends these to a read-only part of a writable mount. Writes need an open file, which is checked on its own. */
export const MODIFYING_OPCODES: ReadonlySet<number> = new Set([
  Opcode.SETATTR,
  Opcode.SETXATTR,
  Opcode.REMOVEXATTR,
  Opcode.CREATE,
  Opcode.TMPFILE,
  Opcode.MKNOD,
  Opcode.MKDIR,
  Opcode.SYMLINK,
  Opcode.LINK,
  Opcode.UNLINK,
  Opcode.RMDIR,
  Opcode.RENAME,
  Opcode.RENAME2,
]);

/** A name can be given to another snapshot at any time. */
const NAME_MS = 1000;

export function snapshotIndex(container: Container, open: (epoch: Epoch) => Promise<Part>): Index {
  return {
    nameMs: NAME_MS,
    absentMs: 0,
    list: async () => (await container.snapshots()).map(entryNameOf),
    async find(name) {
      const found = (await container.snapshots()).find((snapshot) => entryNameOf(snapshot) === name);
      return found && open(found.epoch);
    },
  };
}

/** The epoch, unless the snapshot has a name that a directory entry can have. */
function entryNameOf({ epoch, name = '' }: Snapshot): string {
  return /^\.{0,2}$|\//.test(name) ? `0x${epoch.toString(16)}` : name;
}
