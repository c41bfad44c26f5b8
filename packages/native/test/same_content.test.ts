import { closeSync, ftruncateSync, mkdtempSync, openSync, rmSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { sameContent } from '../src/testing/index.js';

const MIB = 1024 * 1024;

describe('files with holes', () => {
  let dir: string;
  beforeAll(() => (dir = mkdtempSync(join(tmpdir(), 'daos-same-'))));
  afterAll(() => rmSync(dir, { recursive: true }));

  function file(name: string, size: number, textsAt: Record<number, string>): string {
    const fd = openSync(join(dir, name), 'w');
    for (const [offset, text] of Object.entries(textsAt)) writeSync(fd, text, Number(offset));
    ftruncateSync(fd, size);
    closeSync(fd);
    return join(dir, name);
  }

  it.each([
    ['the same data', 9 * MIB, { [5 * MIB]: 'data' }, true],
    ['zeros in place of a hole', 9 * MIB, { 0: '\0\0', [5 * MIB]: 'data' }, true],
    ['data in place of a hole', 9 * MIB, { [5 * MIB]: 'data', [9 * MIB - 1]: '!' }, false],
    ['other data', 9 * MIB, { [5 * MIB]: 'date' }, false],
    ['another size', 8 * MIB, { [5 * MIB]: 'data' }, false],
  ])('are compared by what a reader gets: %s', (_what, size, textsAt, isSame) => {
    const [one, other] = [file('one', 9 * MIB, { [5 * MIB]: 'data' }), file('other', size, textsAt)];
    expect([sameContent(one, other), sameContent(other, one)]).toEqual([isSame, isSame]);
  });
});
