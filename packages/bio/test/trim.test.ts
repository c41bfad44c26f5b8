import { mkdtemp, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { BioFile } from '../src/index.js';

const MIB = 1024 * 1024;

describe('trimming a data file', () => {
  let dir: string;
  let file: BioFile;

  beforeEach(async () => {
    dir = await mkdtemp(join(tmpdir(), 'bio-trim-'));
    file = await BioFile.create(join(dir, 'data'), 16 * MIB);
    await Promise.all([file.write(0, [Buffer.alloc(16 * MIB, 1)]), file.flush()]);
  });
  afterEach(async () => {
    await file.close();
    await rm(dir, { recursive: true });
  });

  it('returns the blocks of the range, and only those, to the file system', async () => {
    expect(await file.trim(4 * MIB, 8 * MIB)).toBe(true);
    expect(file.allocatedBytes()).toBe((await stat(join(dir, 'data'))).blocks * 512);
    expect(file.allocatedBytes()).toBeLessThan(9 * MIB);
    expect(file.isAllocated(4 * MIB, MIB)).toBe(false);
    expect([...(await file.read(4 * MIB - 1, 2)), ...(await file.read(12 * MIB - 1, 2))]).toEqual([1, 0, 0, 1]);
    await expect(file.trim(12 * MIB, 8 * MIB)).rejects.toMatchObject({ der: 'INVAL' });
  });

  it('does not erase a write that follows at once', async () => {
    for (let round = 1; round <= 10; round++) {
      await Promise.all([file.trim(0, 16 * MIB), file.write(MIB, [Buffer.alloc(4096, round)]), file.flush()]);
      expect([...(await file.read(MIB, 1))]).toEqual([round]);
    }
  });
});
