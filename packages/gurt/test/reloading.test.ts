import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { Reloading, readLimited } from '../src/index.js';

const dir = mkdtempSync(join(tmpdir(), 'reloading-'));
const path = join(dir, 'file');
afterAll(() => rmSync(dir, { recursive: true }));

it('a value follows its file, and stays as it is while the file cannot be loaded', () => {
  const reports: string[] = [];
  const applied: unknown[] = [];
  writeFileSync(path, '[1]');
  const value = new Reloading(
    [path],
    () => JSON.parse(readFileSync(path, 'utf8')),
    (text) => reports.push(text),
  );
  const poll = value.follow((changed) => applied.push(changed));
  expect(value.current).toBe(value.current);
  rmSync(path);
  poll();
  expect(value.current).toEqual([1]);
  expect(reports).toEqual([expect.stringMatching(/keeping the previous content of .*ENOENT/)]);
  writeFileSync(path, '[1, 2]');
  poll();
  poll();
  expect(applied).toEqual([[1, 2]]);
});

it('a file is read up to its limit, whatever size it claims', () => {
  const content = Buffer.alloc(200_000, 'abcdefg');
  writeFileSync(path, content);
  expect(readLimited(path, content.length)?.equals(content)).toBe(true);
  expect(readLimited(path, content.length - 1)).toBeUndefined();
  expect(readLimited('/dev/zero', 100)).toBeUndefined();
});
