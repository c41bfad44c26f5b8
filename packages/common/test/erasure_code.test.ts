import { seedsOf } from '@daos/gurt/testing';
import fc from 'fast-check';

import { DaosError, ErasureCode, erasureSingleValue, setGaloisKernel } from '../src/index.js';

function stripe(code: ErasureCode, data: readonly Uint8Array[]): Uint8Array[] {
  const parity = Array.from({ length: code.parityCells }, () => new Uint8Array(data[0]?.length ?? 0));
  code.encode(data, parity);
  return [...data, ...parity];
}

const CODES = [
  [2, 1],
  [2, 2],
  [4, 2],
  [8, 3],
  [16, 3],
  [64, 8],
] as const;

describe('an erasure code', () => {
  it.each(seedsOf('erasure_code', 1))('makes all cells of a stripe from any that are as many as the data cells: DAOS_SEED=%d', (seed) => {
    const cases = fc.constantFrom(...CODES).chain(([k, p]) =>
      fc.record({
        code: fc.constant(new ErasureCode(k, p)),
        data: fc
          .integer({ min: 0, max: 40 })
          .chain((length) => fc.array(fc.uint8Array({ minLength: length, maxLength: length }), { minLength: k, maxLength: k })),
        missing: fc.uniqueArray(fc.integer({ min: 0, max: k + p - 1 }), { maxLength: p }),
      }),
    );
    fc.assert(
      fc.property(cases, ({ code, data, missing }) => {
        const cells = stripe(code, data);
        const lost = missing.slice(0, Math.ceil(missing.length / 2));
        const recovery = code.recoveryOf(lost, missing);
        expect(recovery.sources.some((cell) => missing.includes(cell))).toBe(false);
        const made = lost.map(() => new Uint8Array(data[0]?.length ?? 0));
        code.recover(
          recovery,
          recovery.sources.map((cell) => cells[cell] ?? new Uint8Array()),
          made,
        );
        expect(made).toEqual(lost.map((cell) => cells[cell]));
      }),
      { seed },
    );
  });

  it('does not recover more cells than it has parity: DER_DATA_LOSS', () => {
    const code = new ErasureCode(4, 2);
    expect(() => code.recoveryOf([0, 1, 2])).toThrow(new DaosError('DATA_LOSS', '3 cells of a stripe of 4+2 are missing'));
    expect(() => code.recoveryOf([0], [1, 5])).toThrow(/3 cells/);
  });

  it.each([
    [1, 1],
    [2, 3],
    [65, 2],
    [16, 9],
    [4, 0],
    [2.5, 1],
  ])('does not exist with %d data and %d parity cells: DER_INVAL', (k, p) => {
    expect(() => new ErasureCode(k, p)).toThrow(new DaosError('INVAL', `unsupported erasure code: ${k} data and ${p} parity cells`));
  });

  it('refuses cells that do not fit: DER_INVAL', () => {
    const code = new ErasureCode(2, 1);
    const cell = new Uint8Array(8);
    expect(() => {
      code.encode([cell], [cell]);
    }).toThrow('a stripe has 2 data and 1 parity cells, not 1 and 1');
    expect(() => {
      code.encode([cell, new Uint8Array(7)], [cell]);
    }).toThrow('the cells of a stripe differ in size: 8 and 7 bytes');
    expect(() => code.recoveryOf([3])).toThrow('a stripe of 2+1 cells has no cell 3');
    expect(() => {
      code.recover(code.recoveryOf([0]), [cell], [cell]);
    }).toThrow(/reconstructed from 2, not 1 from 1/);
  });

  it('computes with what is installed', () => {
    const calls: number[] = [];
    setGaloisKernel((rows, sources, targets) => calls.push(rows.length, sources.length, targets.length));
    try {
      stripe(
        new ErasureCode(4, 2),
        Array.from({ length: 4 }, () => new Uint8Array(8)),
      );
    } finally {
      setGaloisKernel(undefined);
    }
    expect(calls).toEqual([8, 4, 2]);
  });

  it('leaves small single values whole, the more cells the larger', () => {
    expect(erasureSingleValue(4, 4096)).toEqual({ isWhole: true, cellBytes: 1024 });
    expect(erasureSingleValue(4, 4097)).toEqual({ isWhole: false, cellBytes: 1032 });
    expect(erasureSingleValue(8, 8192).isWhole).toBe(true);
    expect(erasureSingleValue(16, 12289).isWhole).toBe(false);
  });
});
