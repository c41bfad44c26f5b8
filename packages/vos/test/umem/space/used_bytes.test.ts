import { seededRandom } from '@daos/gurt';

import { MIB } from '../../fixture.js';
import { TestUmem } from '../umem_fixture.js';

const ROUND_BYTES = MIB / 4;
const ROUNDS = 4;
/** Pages that are split beside the rows that were put. */
const SPLIT_BYTES = 16 * 4096;

let test: TestUmem;

afterEach(() => test.destroy());

describe('a checkpoint finds hardly more space used than was accounted for, however rows fill their pages', () => {
  const random = seededRandom(3);
  it.each([
    ['in random order', () => String(random.below(1e9)).padStart(60, 'k')],
    ['in order, between others', (round: number, i: number) => `${String(i).padStart(59, 'k')}${round}`],
    ['in runs between others', (round: number, i: number) => `${i % 7}${round}${String(i).padStart(58, 'k')}`],
  ])('of rows %s', async (_order, keyAt) => {
    const excess: string[] = [];
    for (const bytes of [0, 100, 1300, 1950, 2000, 4100]) {
      test = await TestUmem.create({ logBytesMax: 16 * MIB, checkpoint: { mode: 'disabled', frequencySeconds: 5, thresholdPercent: 75 } });
      for (let round = 0; round < ROUNDS; round++) {
        const rows = Math.floor(ROUND_BYTES / (bytes + 200));
        for (let i = 0; i < rows; i++) test.put(keyAt(round, i), 'v'.repeat(bytes));
        await test.umem.durable();
        const accounted = test.umem.usedBytes();
        // makes a checkpoint
        await test.umem.close();
        await test.open();
        const used = test.umem.usedBytes();
        if (used > accounted + SPLIT_BYTES) excess.push(`${bytes} bytes, round ${round}: ${used} > ${accounted}`);
        expect(used).toBeGreaterThan(accounted / 5);
      }
      await test.destroy();
    }
    expect(excess).toEqual([]);
  });
});
