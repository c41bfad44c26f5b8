import { DfsStat, S_IFREG } from '@daos/dfs';

import { COUNTS_MAX, StoredBytes, WINDOW_MS } from '../src/fs/content/stored_bytes.js';

const statOf = (size: bigint, epoch: bigint) => new DfsStat(S_IFREG, size, 0, 0, 0, 0n, 0n, {}, { epoch });

/** A file of which 100 bytes are stored, and that was changed and counted as often as it may be. */
function busy(): StoredBytes {
  const stored = new StoredBytes({ epoch: 1n, storedBytes: 100n });
  for (let epoch = 2n; epoch < 2 + COUNTS_MAX; epoch++) {
    stored.written(7);
    expect(stored.known(statOf(1000n, epoch), true, 0)).toBeUndefined();
    stored.found({ epoch, storedBytes: 100n });
  }
  return stored;
}

describe('what a file has stored', () => {
  it('is counted once for content that stays', () => {
    const stored = new StoredBytes();
    expect(stored.known(statOf(1000n, 5n), false, 0)).toBeUndefined();
    stored.found({ epoch: 5n, storedBytes: 100n });
    expect(stored.known(statOf(1000n, 5n), false, 10 * WINDOW_MS)).toBe(100n);
  });

  it('grows by what is written while it changes all the time, up to its size', () => {
    const stored = busy();
    stored.written(30);
    expect(stored.known(statOf(1000n, 50n), true, 1)).toBe(130n);
    stored.written(5000);
    expect(stored.known(statOf(1000n, 51n), true, 2)).toBe(1000n);
  });

  it('is counted again after a second, and when nobody writes it any more', () => {
    expect(busy().known(statOf(1000n, 50n), true, WINDOW_MS)).toBeUndefined();
    expect(busy().known(statOf(1000n, 50n), false, 1)).toBeUndefined();
  });
});
