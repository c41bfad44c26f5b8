import { memoryBudget } from '@daos/gurt';

import { hash32 } from '../../layout/bytes.js';

/** Odd multipliers, each of which selects a bit in one word of a block. */
const SALTS = Int32Array.of(0x47b6137b, 0x44974d91, 0x8824ad5b, 0xa2b7289d, 0x705495c7, 0x2df1424b, 0x9efc4947, 0x5c6bfb31);
const BLOCK_WORDS = 8;
const BLOCK_BYTES = 4 * BLOCK_WORDS;
/** A full stage has about 0.13% false positives. */
const BYTES_PER_KEY = 2;
const STAGE_BYTES_MIN = 4096;
/** The first stage has space for the keys that are added while it is built, and for some time after. */
const HEADROOM = 1.25;
/** A filter grows by this factor in stages of up to `SMALL_STAGE_BYTES`, which keeps them few. Then it doubles, which wastes less memory. */
const SMALL_GROWTH = 8;
const SMALL_STAGE_BYTES = 16 * 1024 * 1024;
/** For 2.7 × 10^8 keys. The last stage takes all further ones, at a rising rate of false positives. */
const BYTES_MAX = 512 * 1024 * 1024;
const SECOND_SEED = 0x5bd1e995;

/** Two hashes of a key: with 32 bits alone, one absent key in 43 would collide with one of 10^8 stored ones. */
export class KeyHash {
  block = 0;
  bits = 0;

  /** Becomes the hash of the first `length` bytes, with `space` in place of the first one. */
  of(space: number, bytes: Uint8Array, length: number): this {
    this.block = hash32(bytes, space << 8, length, 1);
    this.bits = hash32(bytes, (space << 8) ^ SECOND_SEED, length, 1);
    return this;
  }
}

/**
 * A Bloom filter. A key sets one bit in each word of one block, so a lookup costs about one cache miss per stage (Putze, Sanders and
 * Singler, 2007). A full stage is followed by a larger one (Almeida et al., 2007). Keys are never removed.
 */
export class KeyFilter {
  /** Keys that were added, without those that seemed to be present already. */
  count = 0;
  bytes = 0;
  private readonly stages: Int32Array[] = [];

  constructor(
    keysExpected: number,
    private readonly bytesMax = memoryBudget(BYTES_MAX),
  ) {
    this.addStage(Math.max(STAGE_BYTES_MIN, HEADROOM * BYTES_PER_KEY * keysExpected));
  }

  /** False only for a key that was never added. */
  mayContain(hash: KeyHash): boolean {
    const { stages } = this;
    for (let i = stages.length - 1; i >= 0; i--) if (hasBits(stages[i] as Int32Array, hash)) return true;
    return false;
  }

  /** True only for a key that was never added before. */
  add(hash: KeyHash): boolean {
    if (this.mayContain(hash)) return false;
    const stage = this.stages[this.stages.length - 1] as Int32Array;
    const at = blockStart(stage, hash);
    for (let word = 0; word < BLOCK_WORDS; word++) stage[at + word] = (stage[at + word] as number) | bitOf(hash, word);
    if (++this.count * BYTES_PER_KEY === this.bytes && this.bytes < this.bytesMax) {
      this.addStage(Math.max(this.bytes, Math.min(SMALL_STAGE_BYTES, SMALL_GROWTH * this.bytes)));
    }
    return true;
  }

  /** A stage takes all that is left of the limit if the next one would be smaller, and so would saturate sooner. */
  private addStage(bytes: number): void {
    const left = this.bytesMax - this.bytes;
    const stage = new Int32Array(BLOCK_WORDS * Math.ceil((2 * bytes > left ? left : bytes) / BLOCK_BYTES));
    this.stages.push(stage);
    this.bytes += stage.byteLength;
  }
}

function hasBits(stage: Int32Array, hash: KeyHash): boolean {
  const at = blockStart(stage, hash);
  for (let word = 0; word < BLOCK_WORDS; word++) if (((stage[at + word] as number) & bitOf(hash, word)) === 0) return false;
  return true;
}

function blockStart(stage: Int32Array, { block }: KeyHash): number {
  return BLOCK_WORDS * Math.floor(((block >>> 0) / 2 ** 32) * (stage.length / BLOCK_WORDS));
}

function bitOf({ bits }: KeyHash, word: number): number {
  return 1 << (Math.imul(bits, SALTS[word] as number) >>> 27);
}
