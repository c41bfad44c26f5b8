// @ts-check
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

import { ARTIFACTS } from '../lib/artifacts.mjs';
import { ROOT, ensureArtifacts, ensureBuilt } from '../lib/workspace.mjs';
import { bundleConditions } from './conditions.mjs';
import { allowSharedSystems } from './shared_systems.mjs';

/**
 * Brings the compiled tests up to date when jest is run by hand, and sets the environment that all tests inherit.
 * @param {import('@jest/types').Config.GlobalConfig} config
 * @returns {Promise<void>}
 */
export default async function globalSetup(config) {
  if (!process.env['NX_TASK_TARGET_PROJECT'] && !process.env['DAOS_BUILT']) {
    await ensureBuilt();
    if (usesArtifacts(config)) await ensureArtifacts(Object.keys(ARTIFACTS));
  }
  // For tests that run jest themselves: a build would replace files that other tests are using.
  process.env['DAOS_BUILT'] = '1';
  allowSharedSystems();
  // For the threads and processes that tests start.
  process.env['NODE_OPTIONS'] = [process.env['NODE_OPTIONS'] ?? '', ...bundleConditions().map((name) => `--conditions=${name}`)].join(' ');
  // Every Node.js process parses these at start-up, which can take longer than the rest of its life. `outsideNx` restores them for npm.
  process.env['DAOS_TEST_CA_CERTS'] ??= process.env['NODE_EXTRA_CA_CERTS'] ?? '';
  delete process.env['NODE_EXTRA_CA_CERTS'];
  process.env['DAOS_COSTLY_ASSERTS'] ??= '1';
  // Dozens of engines share the CPUs, so they neither busy-poll nor monitor their threads. tests/test/release.long.test.ts runs with both.
  process.env['D_BUSY_POLL'] ??= '0';
  process.env['DAOS_SCHED_UNIT_RUNTIME_MAX'] ??= '0';
}

/** @type {(config: import('@jest/types').Config.GlobalConfig) => boolean} */
function usesArtifacts({ testPathPatterns, rootDir }) {
  const patterns = testPathPatterns.toExecutor({ rootDir });
  return readdirSync(join(ROOT, 'tests/dist/test'), { recursive: true, encoding: 'utf8' })
    .map((name) => join(ROOT, 'tests/dist/test', name))
    .some(
      (path) => path.endsWith('.test.js') && patterns.isMatch(path) && /ARTIFACTS|CSdk|InstalledRelease/.test(readFileSync(path, 'utf8')),
    );
}
