import { Truncations } from '../src/fs/truncations.js';

const [PAGE, MIB] = [process.arch === 'x64' ? 4096 : 65_536, 1 << 20];

describe('reads of pages beyond the end of a truncated file', () => {
  const truncations = new Truncations();
  const refuses = (node: number, offset: number, wantedBytes: number, found: number) =>
    truncations.refuses({ node: BigInt(node), offset: BigInt(offset), wantedBytes }, found);

  it('fail in a read-ahead, and succeed at the second attempt', () => {
    expect([refuses(1, 5 * MIB, MIB, 3000), refuses(1, 5 * MIB, PAGE, 3000)]).toEqual([true, false]);
    expect([refuses(1, 0, MIB, MIB - 100), refuses(1, 9 * MIB, PAGE, 0)]).toEqual([false, false]);
  });

  it('fail in a new read-ahead that begins within a refused one', () => {
    expect([refuses(2, 5 * MIB, MIB, 3000), refuses(2, 5 * MIB + PAGE, MIB, 0)]).toEqual([true, true]);
  });

  it('fail in the single page that ends a refused read-ahead', () => {
    expect([refuses(3, 5 * MIB, MIB, 3000), refuses(3, 10 * MIB, PAGE, 0), refuses(3, 10 * MIB, PAGE, 0)]).toEqual([true, true, false]);
  });
});
