import { seededRandom } from '@daos/gurt';
import { seedsOf } from '@daos/gurt/testing';

import type { KvsTable } from '../src/kvs_table.js';
import { StagedTable } from '../src/staged_table.js';

const keyOf = (n: number) => Buffer.of(n >> 8, n & 255);
const numberOf = ([high, low]: Uint8Array) => (high! << 8) | low!;

class Table implements KvsTable {
  rowsRead = 0;
  constructor(readonly rows: (Uint8Array | undefined)[]) {}
  get = (key: Uint8Array) => this.rows[numberOf(key)];
  put = (key: Uint8Array, value: Uint8Array) => void (this.rows[numberOf(key)] = value);
  remove = (key: Uint8Array) => void (this.rows[numberOf(key)] = undefined);

  range(start: Uint8Array, end: Uint8Array, limit: number, reverse = false) {
    const all = this.rows.flatMap((value, n) => (value ? [{ key: keyOf(n), value }] : []));
    const inside = all.filter(({ key }) => key.compare(start) >= 0 && key.compare(end) < 0);
    this.rowsRead += Math.min(limit, inside.length);
    return (reverse ? inside.reverse() : inside).slice(0, limit);
  }
}

const filled = (length: number) => new Table(Array.from({ length }, (_, n) => keyOf(n)));

describe('a staged table', () => {
  it.each([10, 100])('reads at most four rows for the head of a queue of %d', (length) => {
    const base = filled(length);
    const staged = new StagedTable(base);
    for (let n = 0; n < length; n++) {
      expect(staged.range(keyOf(0), keyOf(length), 1)).toMatchObject([{ key: keyOf(n) }]);
      staged.remove(keyOf(n));
    }
    expect(base.rowsRead).toBeLessThanOrEqual(4 * length);
  });

  it.each(seedsOf('staged_table', 2))('returns the ranges of a table that has its changes: DAOS_SEED=%d', (seed) => {
    const random = seededRandom(seed);
    const base = filled(12);
    const staged = new StagedTable(base);
    let model = filled(12);
    for (let step = 0; step < 2000; step++) {
      const [key, choice] = [keyOf(random.below(12)), random.below(40)];
      for (const table of [staged, model]) {
        if (choice % 2) table.remove(key);
        else table.put(key, keyOf(step));
      }
      if (choice === 0) staged.write();
      if (choice < 2) {
        staged.discard();
        model = new Table([...base.rows]);
      }
      const range = [keyOf(random.below(3)), keyOf(3 + random.below(10)), 1 + random.below(4), random.below(4) === 0] as const;
      expect(JSON.stringify(staged.range(...range))).toBe(JSON.stringify(model.range(...range)));
    }
  });
});
