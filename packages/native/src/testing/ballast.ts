import { closeSync, ftruncateSync, openSync, rmSync, writeSync } from 'node:fs';

import { fileAllocate } from '../files/file_io.js';
import { isFull } from '../files/room.js';

const MIB = 1024 * 1024;
const BLOCK_BYTES = 4096;
const STEPS_BYTES = [256 * MIB, 16 * MIB, MIB, 64 * 1024, BLOCK_BYTES];
/** Of blocks that are had by writing only. */
const WRITES_MAX = 4096;

/** A file by which another program fills a disk. */
export class Ballast {
  constructor(private readonly path: string) {}

  /** Takes all but less than `leftBytes`. */
  async fill(leftBytes = 0): Promise<void> {
    const file = openSync(this.path, 'a');
    try {
      let end = 0;
      for (const bytes of STEPS_BYTES) {
        if (bytes < leftBytes) break;
        while (await isTaken(file, end, bytes)) end += bytes;
      }
      if (leftBytes <= BLOCK_BYTES) writeToTheEnd(file);
    } finally {
      closeSync(file);
    }
  }

  /** Takes the blocks that have been freed since `fill`. Unlike another `fill`, it frees none meanwhile. */
  topUp(): void {
    const file = openSync(this.path, 'a');
    try {
      writeToTheEnd(file);
    } finally {
      closeSync(file);
    }
  }

  /** Gives all of it back. */
  free(): void {
    rmSync(this.path, { force: true });
  }
}

async function isTaken(file: number, at: number, bytes: number): Promise<boolean> {
  try {
    await fileAllocate(file, at, bytes);
    ftruncateSync(file, at + bytes);
    return true;
  } catch (error) {
    if (isFull(error)) return false;
    throw error;
  }
}

function writeToTheEnd(file: number): void {
  try {
    for (let i = 0; i < WRITES_MAX; i++) writeSync(file, Buffer.alloc(BLOCK_BYTES, 1));
  } catch (error) {
    if (!isFull(error)) throw error;
  }
}
