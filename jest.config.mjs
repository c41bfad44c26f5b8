// @ts-check
// Jest runs the compiled tests, so that worker threads, child processes and the addon are the ones that ship. A file named
// `*.long.test.ts` belongs to `npm run test:long`, all others to `npm test`.
import { fileURLToPath } from 'node:url';

import { bundleConditions } from './scripts/jest/conditions.mjs';

/** @type {(name: string) => string} */
const script = (name) => fileURLToPath(new URL(`scripts/jest/${name}.mjs`, import.meta.url));

/** @type {import('jest').Config} */
export default {
  testMatch: ['**/dist/test/**/*.test.js'],
  modulePathIgnorePatterns: ['<rootDir>/(\\.nx|\\.daos|build|dist|release)/'],
  transform: process.argv.some((word) => /^--(collect-?)?coverage/i.test(word))
    ? { '/(packages|apps)/[^/]+/dist/src/.*\\.js$': script('source_maps') }
    : {},
  testEnvironment: script('environment'),
  testEnvironmentOptions: { customExportConditions: ['node', 'node-addons', ...bundleConditions()] },
  globalSetup: script('global_setup'),
  globalTeardown: script('shared_systems'),
  setupFilesAfterEnv: [script('setup')],
  reporters: ['default', script('logs'), script('watchdog'), script('no_skips'), script('failures')],
  // A limit for tests that hang. How long the others take depends on the load of the machine.
  testTimeout: 180_000,
  maxWorkers: 2,
  // V8 does not free the ES modules of finished test files. This also keeps tests out of the process that runs the watchdog.
  workerIdleMemoryLimit: '400MB',
  coveragePathIgnorePatterns: ['/node_modules/', '/test/', '/gen/', '/scripts/'],
};
