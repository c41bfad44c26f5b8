/** With two keys per word and five bits per key, a full stage has about 1% false positives. */
const KEYS_PER_WORD = 2;
const WORDS_MIN = 1024;
const GROWTH = 8;
/** 16 MiB. A stage of this size takes all further keys, at a rising rate of false positives. */
const WORDS_MAX = 4 * 1024 * 1024;

/**
 * A Bloom filter over 32-bit hashes of keys. A key sets bits of one word, so a lookup costs one cache miss per stage (Putze, Sanders and
 * Singler, 2007). A full stage is followed by a larger one (Almeida et al., 2007). Keys are never removed.
 */
export class KeyFilter {
  /** Keys that were added, without those that seemed to be present already. */
  count = 0;
  private readonly stages: Int32Array[] = [];
  private capacity = 0;

  constructor(keysExpected: number) {
    let words = WORDS_MIN;
    while (words * KEYS_PER_WORD < keysExpected && words < WORDS_MAX) words *= 2;
    this.addStage(words);
  }

  /** False only for a key that was never added. */
  mayContain(hash: number): boolean {
    const bits = bitsOf(hash);
    const { stages } = this;
    for (let i = stages.length - 1; i >= 0; i--) {
      const stage = stages[i] as Int32Array;
      if (((stage[hash & (stage.length - 1)] as number) & bits) === bits) return true;
    }
    return false;
  }

  add(hash: number): void {
    if (this.mayContain(hash)) return;
    const stage = this.stages[this.stages.length - 1] as Int32Array;
    const at = hash & (stage.length - 1);
    stage[at] = (stage[at] as number) | bitsOf(hash);
    if (++this.count === this.capacity && stage.length < WORDS_MAX) this.addStage(Math.min(WORDS_MAX, stage.length * GROWTH));
  }

  private addStage(words: number): void {
    this.stages.push(new Int32Array(words));
    this.capacity += words * KEYS_PER_WORD;
  }
}

/** The hash is mixed first, because its low bits have chosen the word. */
function bitsOf(hash: number): number {
  let mixed = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
  return (1 << (mixed >>> 27)) | (1 << (mixed >>> 22)) | (1 << (mixed >>> 17)) | (1 << (mixed >>> 12)) | (1 << (mixed >>> 7));
}
