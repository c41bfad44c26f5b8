import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';

import { WORKSPACE } from '../../src/index.js';

const NOT_OURS = new Set(['node_modules', 'dist', 'build', 'release']);

function* pages(folder: string): Generator<string> {
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name);
    if (entry.isDirectory() && !entry.name.startsWith('.') && !NOT_OURS.has(entry.name)) yield* pages(path);
    else if (entry.name.endsWith('.md')) yield path;
  }
}

it('no page has readers call a program with npx, which asks the npm registry for names that are not ours', () => {
  const all = [...pages(WORKSPACE)];
  expect(all.length).toBeGreaterThan(30);
  const calls = all.flatMap((path) =>
    (readFileSync(path, 'utf8').match(/\bnpx [\w@-]+/g) ?? []).map((call) => `${relative(WORKSPACE, path)}: ${call}`),
  );
  expect(calls).toEqual([]);
});
