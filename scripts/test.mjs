// @ts-check
// npm test, npm run test:long: installs, builds and runs one tier of the tests. The first argument is the nx target; the others go to nx.
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { checkNode, ensureBuilt, ensureInstalled, nx } from './lib/workspace.mjs';

const [target = 'test', ...options] = process.argv.slice(2);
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
await nx(['run-many', `--targets=${target}`, ...options]);
