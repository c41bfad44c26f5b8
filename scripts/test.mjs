// @ts-check
// npm test: installs, builds and runs the quick tests. Arguments go to nx.
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { checkNode, ensureBuilt, ensureInstalled, nx } from './lib/workspace.mjs';

checkNode();
await ensureInstalled();
// Everything is built first, so that no test competes with the compiler for CPU time.
await ensureBuilt();
const directory = mkdtempSync(join(tmpdir(), 'daos-failures-'));
const failures = (process.env['DAOS_TEST_FAILURES'] = join(directory, 'failures'));
process.on('exit', () => {
  if (existsSync(failures)) process.stderr.write(`\n${readFileSync(failures, 'utf8')}`);
  rmSync(directory, { recursive: true });
});
// Tests wait for timers and child processes, so two projects at a time leave CPU time unused.
process.env['NX_PARALLEL'] ??= '3';
await nx(['run-many', '--targets=test', ...process.argv.slice(2)]);
