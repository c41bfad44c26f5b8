// @ts-check
import { readdirSync } from 'node:fs';

/**
 * The export conditions that select the bundle of every package but the one under test, whose tests import its modules one by one. Each
 * test file and each engine thread loads its imports anew, and the time that takes depends on the number of files. Outside nx no bundle
 * is used, because one run may then test several packages.
 * @returns {string[]}
 */
export function bundleConditions() {
  const project = process.env['NX_TASK_TARGET_PROJECT'];
  if (project === undefined) return [];
  return readdirSync(new URL('../../packages', import.meta.url))
    .filter((name) => project !== `@daos/${name}`)
    .map((name) => `bundled-${name}`);
}
