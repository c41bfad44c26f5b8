// Runs jest on the compiled tests of the package in the current folder (or of the workspace root).
import { spawn } from 'node:child_process';
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';

import { compile } from './lib/compile.mjs';
import { withoutExtraCertificates } from './lib/test_environment.mjs';
import { TestWatch, killTree } from './lib/test_watch.mjs';

// `npm test` in the root has done it for all packages
if (process.env.DAOS_COMPILED !== '1') await compile(fileURLToPath(new URL('..', import.meta.url)));

const jestBin = createRequire(import.meta.url).resolve('jest/bin/jest');
const config = JSON.stringify({
  rootDir: process.cwd(),
  runner: fileURLToPath(new URL('./lib/jest_runner.mjs', import.meta.url)),
  testMatch: ['<rootDir>/dist/test/**/*.test.js'],
  testTimeout: 180_000,
  transform: {},
});
// no flags of V8: see `test_process.cjs`
const args = ['--no-warnings', jestBin, '--config', config, '--passWithNoTests', ...process.argv.slice(2)];

const FIRST = fileURLToPath(new URL('./lib/test_process.cjs', import.meta.url));
const watch = new TestWatch();
// Threads that stay awake for the next message take the processor from the other test processes, and so do those that look sixty times a
// second whether another one is held up: engines without work do little else.
const env = {
  D_BUSY_POLL: '0',
  DAOS_SCHED_UNIT_RUNTIME_MAX: '0',
  ...withoutExtraCertificates(watch.env),
  NODE_OPTIONS: `${process.env.NODE_OPTIONS ?? ''} --require ${JSON.stringify(FIRST)}`,
};
const jest = spawn(process.execPath, args, { stdio: 'inherit', env });
// a terminal sends them to both; jest ends first, with what it has to say
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => jest.kill(signal));
watch.start((failure) => {
  process.stderr.write(`\nFAIL ${failure}\n`);
  killTree(jest.pid);
});
jest.once('close', (status) => {
  watch.close();
  process.exit(status ?? 1);
});
