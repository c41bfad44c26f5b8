import { S3Error } from '../errors.js';

/** Of one user's ZIP files in progress. Each key takes 3 to 5 KB of memory until its file ends. */
export const KEYS_MAX = 150_000;
const KEYS_OF_ALL_MAX = 180_000;
const ARCHIVES_MAX = 8;
const ARCHIVES_PER_USER_MAX = 3;

const inProgress = new Set<ArchiveSlot>();

/** The share of one request in what this process may spend on ZIP files. OperationAborted while others have too much. */
export class ArchiveSlot {
  private keys = 0;

  constructor(readonly user: string) {
    if (inProgress.size >= ARCHIVES_MAX || slotsOf(user).length >= ARCHIVES_PER_USER_MAX)
      throw busy(`${ARCHIVES_MAX} ZIP files at a time, and ${ARCHIVES_PER_USER_MAX} per user`);
    inProgress.add(this);
  }

  reserve(keys: number): void {
    const total = (slots: Iterable<ArchiveSlot>): number => [...slots].reduce((sum, slot) => sum + slot.keys, keys);
    if (total(inProgress) > KEYS_OF_ALL_MAX || total(slotsOf(this.user)) > KEYS_MAX)
      throw busy(`ZIP files of ${KEYS_OF_ALL_MAX} keys at a time, and ${KEYS_MAX} per user`);
    this.keys += keys;
  }

  release(): void {
    inProgress.delete(this);
  }
}

function slotsOf(user: string): ArchiveSlot[] {
  return [...inProgress].filter((slot) => slot.user === user);
}

function busy(limit: string): S3Error {
  return new S3Error('OperationAborted', `The gateway makes ${limit}. Try again when a download has ended.`);
}
