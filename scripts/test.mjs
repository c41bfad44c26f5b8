// @ts-check
// npm test, npm run test:long: installs, builds and runs one tier of the tests. The first argument is the nx target; the others go to nx.
import { checkNode, ensureBuilt, ensureInstalled, nx } from './lib/workspace.mjs';

const [target = 'test', ...options] = process.argv.slice(2);
checkNode();
await ensureInstalled();
// Everything is built first, so that no test competes with the compiler for CPU time.
await ensureBuilt();
await nx(['run-many', `--targets=${target}`, ...options]);
