import { setImmediate as nextTurn } from 'node:timers/promises';

import { Overlaps } from '../src/fs/content/overlaps.js';

describe('a read of the kernel', () => {
  const file = {};
  const page = { file, offset: 0n, end: 4096n };

  it.each([
    ['finds a write that came before it', 'write', { file, offset: 4095n, end: 4099n }, 'new'],
    ['finds a write that comes before it is answered', 'read', { file, offset: 0n, end: 4n }, 'new'],
    ['does not wait for a write behind it', 'write', { file, offset: 4096n, end: 4100n }, 'old'],
    ['does not wait for a write of another file', 'read', { ...page, file: {} }, 'old'],
  ])('%s', async (_, first, written, expected) => {
    const overlaps = new Overlaps();
    let stored = 'old';
    const write = () =>
      overlaps.write(
        written,
        nextTurn().then(() => void (stored = 'new')),
      );
    const early = first === 'write' ? write() : undefined;
    const reading = overlaps.read(page, () => Promise.resolve(stored));
    await (early ?? write());
    expect(await reading).toBe(expected);
  });
});
