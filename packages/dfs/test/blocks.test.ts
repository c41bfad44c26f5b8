import { BLOCK_BYTES, readBlocks } from '../src/keyspace/blocks.js';

it('rounds of 16 concurrent downloads allocate blocks only in the first', async () => {
  const blocks = new Set<ArrayBufferLike>();
  const download = async (): Promise<void> => {
    for await (const { buffer } of readBlocks(0, 16 * BLOCK_BYTES, () => Promise.resolve())) blocks.add(buffer);
  };
  const counts: number[] = [];
  for (let round = 0; round < 3; round++) {
    await Promise.all(Array.from({ length: 16 }, download));
    counts.push(blocks.size);
  }
  expect(counts).toEqual(Array(3).fill(counts[0]));
  expect(blocks.size).toBeLessThanOrEqual(80);
});
