import { differenceOf, lossOf, stateAfter, type State, type View } from '../src/raw/model.js';
import type { Modification } from '../src/raw/modification.js';
import { independentOf, withoutNestedPunches } from '../src/raw/previous_release.js';
import { toleratedLosses } from '../src/raw/reader.js';
import { bytesOf, runsOf, stampsOf } from '../src/raw/stamps.js';

const KEY = { dkey: 'd', akey: 'array' };
const write = (stamp: number, start: number, end: number): Modification => ({ kind: 'write', stamp, ...KEY, start, end });
const PUNCH_AKEY: Modification = { kind: 'punchAkey', ...KEY };
const PUNCH_OBJECT: Modification = { kind: 'punchObject' };
const stateOf = (...modifications: Modification[]): State => stateAfter(new Map(), modifications);
const viewOf = (values: State, listed = ['d', 'd/array']): View => ({ values, listed });

describe('the model of raw objects', () => {
  const overlapping = stateOf(write(1, 7000, 9000), write(2, 8192, 16_384));

  it('applies the modifications of a transaction in their order', () => {
    expect(differenceOf(overlapping, viewOf(overlapping))).toBeUndefined();
    expect(differenceOf(overlapping, viewOf(stateOf(write(2, 8192, 16_384), write(1, 7000, 9000))))).toBe(
      'd/array has [7000-9000 #1, 9000-16384 #2] instead of [7000-8192 #1, 8192-16384 #2]',
    );
  });

  it('needs keys with data in the listings, and punched ones out of them', () => {
    expect(differenceOf(overlapping, viewOf(overlapping, ['d']))).toBe('d/array has data, but is not listed');
    expect(differenceOf(stateOf(write(1, 0, 8), PUNCH_AKEY), viewOf(new Map(), ['d']))).toMatch(/^d is listed/);
    const holes = stateOf(write(1, 0, 8), { kind: 'punchExtent', ...KEY, start: 0, end: 8 });
    for (const listed of [[], ['d', 'd/array']]) expect(differenceOf(holes, viewOf(new Map(), listed))).toBeUndefined();
  });

  it('excuses damage by the previous release only in what was written until the upgrade', () => {
    expect(lossOf(overlapping, viewOf(stateOf(write(2, 8192, 16_384))), 1)).toBeUndefined();
    expect(lossOf(overlapping, viewOf(stateOf(write(1, 7000, 9000))), 1)).toMatch(/instead of/);
    expect(lossOf(overlapping, viewOf(overlapping, []), 1)).toMatch(/not listed/);
  });

  it('recognizes misplaced bytes, zeros in place of a hole, and bytes in a hole', () => {
    const present = [{ idx: 0n, nr: 12n }];
    const data = Buffer.concat([bytesOf(5, 0, 4), bytesOf(5, 8, 12), Buffer.alloc(8), bytesOf(5, 16, 20)]);
    expect(runsOf(stampsOf(data, present))).toBe('0-4 #5, 4-12 garbage, 16-20 garbage');
  });
});

it('reads go without each set of shards that a class tolerates', () => {
  expect(['RP_2GX', 'RP_3G1', 'EC_2P1G1', 'EC_2P2GX'].map((name) => toleratedLosses(name).length)).toEqual([3, 7, 4, 11]);
});

it('the previous release is spared the transactions that it gets wrong', () => {
  const [first, second] = [write(1, 0, 8), write(2, 4, 12)];
  expect(withoutNestedPunches([PUNCH_AKEY, first, PUNCH_OBJECT, second])).toEqual([PUNCH_AKEY, first, second]);
  expect(withoutNestedPunches([PUNCH_OBJECT, first, PUNCH_AKEY])).toHaveLength(3);
  expect(independentOf([first, second, PUNCH_AKEY])).toEqual([first]);
  expect(independentOf([first, { ...second, akey: 'array2' } as Modification])).toHaveLength(2);
});
