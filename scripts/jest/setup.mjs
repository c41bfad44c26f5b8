// @ts-check
// Runs before each test file.
import { readFileSync } from 'node:fs';

import { expect, jest } from '@jest/globals';

// Jest gives this global to CommonJS tests only.
Object.assign(globalThis, { jest });

const path = expect.getState().testPath ?? '';
const [, packageDirectory, suite] = /^(.*)\/dist\/test\/(.*?)(?:\.long)?\.test\.js$/.exec(path) ?? [];
// With these, `seedsOf` and `runSeeds` find the seeds that have failed before.
Object.assign(process.env, { DAOS_TEST_PACKAGE: packageDirectory, DAOS_TEST_SUITE: suite });

// Property tests are repeatable, too. Loading fast-check takes a while, so only files that use it do.
if (readFileSync(path, 'utf8').includes('fast-check')) {
  const { configureGlobal } = await import('fast-check');
  configureGlobal({ seed: Number(process.env['DAOS_SEED'] || 1) });
}
