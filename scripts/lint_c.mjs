// @ts-check
// npm run lint:c: cppcheck on the hand-written C of bindings/c. It is not part of `npm run lint`, which needs nothing but Node.js.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { ensureBuilt, ensureInstalled, run } from './lib/workspace.mjs';

if (!process.argv.includes('--built')) {
  await ensureInstalled();
  await ensureBuilt(['@daos/c-bindings']);
}
const { generateSources } = await import('./lib/sdk.mjs');

const work = mkdtempSync(join(tmpdir(), 'daos-lint-c-'));
process.on('exit', () => rmSync(work, { recursive: true, force: true }));
await generateSources(work, work);
const checks = [
  '--quiet',
  '--error-exitcode=1',
  '--enable=warning,performance,portability',
  '--std=c11',
  '--library=gnu',
  '--inline-suppr',
];
const macros = ['-D_GNU_SOURCE', '-D__has_include(header)=0', '-D__GLIBC_PREREQ(major,minor)=1'];
await run('cppcheck', [...checks, ...macros, `-I${work}`, '-Ibindings/c/lib/daos', 'bindings/c/lib'], { what: 'cppcheck', verbose: true });
