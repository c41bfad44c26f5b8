import { linkSync, mkdtempSync, readFileSync, readdirSync, renameSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { replaceReserved } from '../src/internal.js';

describe('a file with a reserved replacement', () => {
  let dir: string;
  let path: string;
  const inodes = (): number[] => [path, `${path}.new`].map((name) => statSync(name).ino);

  beforeEach(async () => {
    dir = mkdtempSync(join(tmpdir(), 'reserved-file-'));
    path = join(dir, 'map');
    await replaceReserved(path, 'a long first text');
  });
  afterEach(() => rmSync(dir, { recursive: true }));

  it('takes turns with its spare, and holds exactly the last content', async () => {
    const before = inodes();
    await replaceReserved(path, 'second');
    expect(inodes()).toEqual(before.toReversed());
    await replaceReserved(path, 'third');
    expect([inodes(), readFileSync(path, 'utf8'), statSync(path).mode & 0o777]).toEqual([before, 'third', 0o600]);
    expect(readdirSync(dir).sort()).toEqual(['map', 'map.new']);
  });

  it('is left alone when the content is the same', async () => {
    const before = inodes();
    await replaceReserved(path, 'a long first text');
    expect(inodes()).toEqual(before);
  });

  it.each([1, 2])('keeps both files after a crash at step %i of the exchange', async (steps) => {
    const before = inodes().sort();
    linkSync(path, `${path}.tmp`);
    if (steps === 2) renameSync(`${path}.new`, path);
    await replaceReserved(path, 'second');
    expect([inodes().sort(), readFileSync(path, 'utf8'), readdirSync(dir).length]).toEqual([before, 'second', 2]);
  });

  it('never overwrites a file that has another link', async () => {
    linkSync(path, join(dir, 'backup'));
    for (const text of ['second', 'third', 'fourth']) await replaceReserved(path, text);
    expect([path, join(dir, 'backup')].map((name) => readFileSync(name, 'utf8'))).toEqual(['fourth', 'a long first text']);
  });
});
