// @ts-check
import { readdirSync } from 'node:fs';

/**
 * The export conditions that select the bundle of every package but those under test, whose tests import their modules one by one. Each
 * test file and each engine thread loads its imports anew, and the time that takes depends on the number of files. nx and
 * `npm run test:long` say which packages are under test; when jest is run by hand, no bundle is used.
 * @returns {string[]}
 */
export function bundleConditions() {
  const tested = (process.env['DAOS_TEST_PROJECTS'] ?? process.env['NX_TASK_TARGET_PROJECT'])?.split(',');
  if (tested === undefined) return [];
  return readdirSync(new URL('../../packages', import.meta.url))
    .filter((name) => !tested.includes(`@daos/${name}`))
    .map((name) => `bundled-${name}`);
}
