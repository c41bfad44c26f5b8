import { CopySpace } from '../src/controller/copy/copy_space.js';

const MIB = 1024 * 1024;

describe('the space of a copy', () => {
  const space = { totalBytes: 0, freeBytes: 0, availableBytes: 0, totalFiles: 0, availableFiles: 0 };
  const draft = { poolSpace: async () => space };

  beforeEach(() => void (space.availableBytes = 1000 * MIB));

  it('counts what other copies into the same pool have yet to write', async () => {
    const running = new Set<CopySpace>();
    const [first, elsewhere, second] = ['a', 'b', 'a'].map((pool) => new CopySpace(pool, running, 500 * MIB, Infinity));
    for (const copy of [first!, elsewhere!]) await copy.reserve(draft);
    await expect(second!.reserve(draft)).rejects.toThrow('dmg pool resize');
    first!.release();
    await expect(second!.reserve(draft)).resolves.toBeUndefined();
  });

  it('stops a copy of unknown size before the pool is full', async () => {
    const copy = new CopySpace('a', new Set(), 0, Infinity);
    await copy.reserve(draft);
    await copy.spend(800 * MIB);
    space.availableBytes = 100 * MIB;
    await expect(copy.spend(100 * MIB)).rejects.toThrow('dmg pool resize');
  });
});
