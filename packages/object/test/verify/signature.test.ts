import { seededRandom } from '@daos/gurt';

import { signatureOf } from '../../src/ds/verify/signature.js';
import { erasureCodeOf } from '../../src/ec/code.js';

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

describe.each([1, 64, 65, 1000, 4097, 131_072])('the signature of %i bytes', (length) => {
  const random = seededRandom(length);

  it('commutes with the erasure code', () => {
    const code = erasureCodeOf(4, 2);
    const parityOf = (cells: Uint8Array[]): Uint8Array[] => {
      const parity = [0, 1].map(() => new Uint8Array(cells[0]!.length));
      code.encode(cells, parity);
      return parity;
    };
    const data = Array.from({ length: 4 }, () => random.bytes(length));
    const signed = (cells: Uint8Array[]) => cells.map((cell) => signatureOf(cell));
    expect(signed(parityOf(data)).map(hex)).toEqual(parityOf(signed(data)).map(hex));
  });

  it('is short, and changes with any bit', () => {
    const bytes = random.bytes(length);
    const signature = hex(signatureOf(bytes));
    expect(signature.length).toBeLessThanOrEqual(2 * 64);
    for (const at of [0, length - 1, ...Array.from({ length: 50 }, () => random.below(length))]) {
      const other = Uint8Array.from(bytes);
      other[at]! ^= 1 << random.below(8);
      expect(hex(signatureOf(other))).not.toBe(signature);
    }
  });
});
