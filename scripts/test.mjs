// npm test: installs, builds and runs all tests of all packages, and the system tests beside them. Arguments go to `nx run-many`.
import { spawn } from 'node:child_process';
import { setPriority } from 'node:os';

import { withoutExtraCertificates } from './lib/test_environment.mjs';
import programs from './lib/test_programs.cjs';
import threads from './lib/thread_bundle.cjs';
import { LIBRARY, ROOT, checkNode, ensureBuilt, ensureInstalled } from './lib/workspace.mjs';

/** The longer they take, the more their engines and clients do meanwhile. So all others give way to them. */
const SYSTEM_TESTS = '@daos/system-tests';
const GIVING_WAY = 5;
/** They begin at once: the largest package by far, and one whose tests wait for a minute. */
const EARLY = '@daos/vos,@daos/client';
/**
 * Large ones that run engines, too. They take the place of the system tests or, when those take longer, of all the rest: both
 * processors have work to the end. Beside all of them they would take half as much again.
 */
const LATE = '@daos/rebuild,@daos/object,@daos/server-app';

checkNode();
await ensureInstalled();
// a test packs the package for programs
await ensureBuilt({ declared: LIBRARY });
threads.bundleThreads();
await programs.bundlePrograms();

const args = process.argv.slice(2);
const running = new Set();
// the tests end first: a terminal sends the one to them as well
process.on('SIGINT', () => (process.exitCode = 130));
process.on('SIGTERM', () => {
  process.exitCode = 143;
  for (const child of running) child.kill();
});
const statuses = await Promise.all(args.length > 0 ? [runTests({ options: ['--parallel=2', ...args] })] : runAll());
process.exitCode ||= statuses.find((status) => status !== 0) ?? 0;

function runAll() {
  const system = runTests({ options: [`--projects=${SYSTEM_TESTS}`] });
  const rest = [
    runTests({ options: ['--parallel=2', `--projects=${EARLY}`], niceness: GIVING_WAY }),
    runTests({ options: ['--parallel=3', `--exclude=${SYSTEM_TESTS},${EARLY},${LATE}`], niceness: GIVING_WAY }),
  ];
  const late = () => (process.exitCode ? 0 : runTests({ options: ['--parallel=3', `--projects=${LATE}`] }));
  return [system, ...rest, Promise.race([system, Promise.all(rest)]).then(late)];
}

function runTests({ options, niceness }) {
  const nx = ['node_modules/.bin/nx', 'run-many', '-t', 'jest', '--outputStyle=static', ...options];
  const env = {
    ...withoutExtraCertificates(process.env),
    NX_DAEMON: 'false',
    NX_ISOLATE_PLUGINS: 'false',
    NX_TUI: 'false',
    NX_NO_CLOUD: 'true',
    DAOS_COMPILED: '1',
  };
  const child = spawn(process.execPath, nx, { cwd: ROOT, env, stdio: 'inherit' });
  if (niceness !== undefined) setPriority(child.pid, niceness);
  running.add(child);
  return new Promise((resolve, reject) => child.once('error', reject).once('close', (status) => resolve(status ?? 1)));
}
