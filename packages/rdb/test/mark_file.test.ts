import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { MarkFile } from '../src/history/mark_file.js';

const dir = mkdtempSync(join(tmpdir(), 'daos-marks-'));
afterAll(() => rmSync(dir, { recursive: true }));
const marks = { own: 0x1122_3344_5566n, peers: new Map([[7, 9n]]) };

it('a mark file of version 1 is written and read as frozen, and a damaged copy gives way to the other', async () => {
  const file = new MarkFile(dir);
  await file.write(marks);
  expect(readFileSync(join(dir, 'mark.0'), 'hex')).toBe('fb679b1601000000010000006655443322110000070000000900000000000000');
  await file.write({ ...marks, own: marks.own + 1n });
  expect((await new MarkFile(dir).read()).own).toBe(marks.own + 1n);
  const newer = readFileSync(join(dir, 'mark.1'));
  for (let at = 0; at < newer.length; at++) {
    for (const damaged of [newer.subarray(0, at), newer.map((byte, i) => (i === at ? byte ^ 0x80 : byte))]) {
      writeFileSync(join(dir, 'mark.1'), damaged);
      expect(await new MarkFile(dir).read()).toEqual(marks);
    }
  }
});
