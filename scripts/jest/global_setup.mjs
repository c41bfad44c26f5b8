// @ts-check
import { ensureBuilt } from '../lib/workspace.mjs';

/**
 * Brings the compiled tests up to date when jest is run by hand, and sets the environment that all tests inherit.
 * @returns {Promise<void>}
 */
export default async function globalSetup() {
  if (!process.env['NX_TASK_TARGET_PROJECT'] && !process.env['DAOS_BUILT']) await ensureBuilt();
  // For tests that run jest themselves: a build would replace files that other tests are using.
  process.env['DAOS_BUILT'] = '1';
  // Every Node.js process parses these at start-up, which can take longer than the rest of its life. `outsideNx` restores them for npm.
  process.env['DAOS_TEST_CA_CERTS'] ??= process.env['NODE_EXTRA_CA_CERTS'] ?? '';
  delete process.env['NODE_EXTRA_CA_CERTS'];
  // Dozens of engines share the CPUs, so they neither busy-poll nor monitor their threads. tests/test/release.test.ts runs with both.
  process.env['D_BUSY_POLL'] ??= '0';
  process.env['DAOS_SCHED_UNIT_RUNTIME_MAX'] ??= '0';
}
