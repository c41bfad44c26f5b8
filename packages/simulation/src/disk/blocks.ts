const BLOCK_BYTES = 4096;

/** The blocks that a file owns, also beyond its end. Changes are durable at once. */
export class Blocks {
  constructor(private readonly numbers = new Set<number>()) {}

  get bytes(): number {
    return this.numbers.size * BLOCK_BYTES;
  }

  /** How many bytes of a range come before its first missing block. */
  ownedBytes(offset: number, length: number): number {
    let block = Math.floor(offset / BLOCK_BYTES);
    while (block * BLOCK_BYTES < offset + length && this.numbers.has(block)) block++;
    return Math.max(0, Math.min(length, block * BLOCK_BYTES - offset));
  }

  allocate(offset: number, length: number): void {
    if (length === 0) return;
    for (let block = Math.floor(offset / BLOCK_BYTES); block * BLOCK_BYTES < offset + length; block++) this.numbers.add(block);
  }

  /** Frees the blocks that lie entirely in a range. */
  free(offset: number, length: number): void {
    for (const block of this.numbers) {
      if (block * BLOCK_BYTES >= offset && (block + 1) * BLOCK_BYTES <= offset + length) this.numbers.delete(block);
    }
  }

  copy(): Blocks {
    return new Blocks(new Set(this.numbers));
  }
}
