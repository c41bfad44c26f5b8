import { Census } from '../src/filesystem/copy/census.js';
import { LocalFolder } from '../src/filesystem/copy/local_folder.js';
import { progressLine } from '../src/filesystem/copy/progress.js';
import { makeScratch, makeTree, removeScratch } from './local_trees.js';

let dir = '';
beforeEach(() => (dir = makeScratch()));
afterEach(() => removeScratch(dir));

describe('what a terminal shows of a copy', () => {
  it('has totals, a rate and the time left once all is counted', () => {
    const stats = { files: 10, bytes: 500_000_000 };
    expect(progressLine(stats, { files: 12, bytes: 600_000_000, isComplete: false }, 5)).toBe(
      '10 of 12+ files, 500 MB of 600 MB+, 100 MB/s',
    );
    expect(progressLine(stats, { files: 20, bytes: 1_000_000_000, isComplete: true }, 5)).toBe(
      '10 of 20 files, 500 MB of 1.0 GB, 100 MB/s, 0:05 left',
    );
    expect(progressLine(stats, { files: 20, bytes: 400_000_000_000, isComplete: true }, 5)).toMatch(/, 1:06:3\d left$/);
    expect(progressLine(stats, { files: 2, bytes: 3, isComplete: true }, 0.1)).toBe('10 of 10 files, 500 MB of 500 MB');
  });

  it('counts what there is to copy', async () => {
    makeTree(dir);
    const census = new Census(new AbortController().signal);
    const from = LocalFolder.at(dir);
    const node = await from.node(Buffer.from('src'));
    if (node) await census.count(from, node);
    expect(census).toMatchObject({ files: 305, bytes: 2 * 256 * 1024 + 1 + 9 * 1024 * 1024 + 7 + 5 + 790 });
  });
});
