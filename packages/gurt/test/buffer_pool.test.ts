import { BufferPool } from '../src/buffer_pool.js';

describe('a full buffer pool', () => {
  let allocated: number[];
  let pool: BufferPool;
  const use = (...lengths: number[]) => lengths.map((length) => pool.take(length)).forEach((buffer) => pool.give(buffer));

  beforeEach(() => {
    allocated = [];
    pool = new BufferPool(8192, (bytes) => {
      allocated.push(bytes);
      return Buffer.alloc(bytes);
    });
    use(1024, 1024, 1024, 1024, 2048, 2048);
    allocated = [];
  });

  it('makes room for a new size, at the cost of the least recently used one', () => {
    for (let i = 0; i < 10; i++) use(2048, 2048, 4000);
    expect([allocated, pool.retainedBytes]).toEqual([[4096], 8192]);
  });

  it('drops nothing for a buffer that could never fit', () => {
    use(16_384);
    expect(pool.retainedBytes).toBe(8192);
  });
});
