// @ts-check
// Everything that is made from a built workspace. Each artifact is a cached nx target of the same name, in packaging/project.json.
import { cpSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';

import { ROOT, checkNode, ensureArtifacts, ensureBuilt, ensureInstalled, step } from './workspace.mjs';

/**
 * @typedef {object} Places
 * @property {string} to the files for users
 * @property {string} sdk
 * @property {string} programs
 * @property {boolean | undefined} [quick] see `Destination` in release/packages.mjs; it also leaves out the SDK
 */

/** @type {Places} */
export const CACHED_PLACES = { to: join(ROOT, 'release'), sdk: join(ROOT, 'release/sdk'), programs: join(ROOT, 'build/programs') };

/**
 * The imports are dynamic because they need the dependencies and the compiled packages, which an empty clone lacks.
 * @type {Record<string, (places: Places) => Promise<unknown>>}
 */
export const ARTIFACTS = {
  programs: async ({ programs }) => (await import('./release/tree.mjs')).makePrograms(programs),
  sdk: async ({ sdk }) => (await import('./sdk.mjs')).makeSdk(sdk),
  'sanitized-sdk': async () => (await import('./sdk.mjs')).makeSdk(join(ROOT, 'build/sanitized-sdk'), { sanitize: true }),
  wheel: async ({ sdk }) => (await import('./wheel.mjs')).makeWheel(sdk, join(sdk, 'python')),
  'client-package': async ({ to }) => (await import('./release/npm.mjs')).makeClientPackage(to),
  'local-package': async ({ programs, to }) => (await import('./release/npm.mjs')).makeLocalPackage(programs, to),
  packages: async (places) => {
    const { programs, sdk, to, quick } = places;
    await (await import('./release/packages.mjs')).makePackages(programs, quick ? undefined : sdk, places);
    if (!quick) for (const wheel of readdirSync(join(sdk, 'python'))) cpSync(join(sdk, 'python', wheel), join(to, wheel));
  },
  'node-packages': async (places) =>
    (await import('./release/packages.mjs')).makeNodePackages(places.quick ? undefined : places.sdk, places),
};

/**
 * Makes artifacts for a command. Without options nx makes them in `release/`, or takes them from its cache.
 * @param {readonly string[]} names each after those that it is made from
 * @param {{ built?: boolean | undefined, to?: string | undefined, sdk?: string | undefined, quick?: boolean | undefined }} options
 * @returns {Promise<string>} the directory of the results
 */
export async function makeArtifacts(names, { built, to, sdk, quick }) {
  checkNode();
  if (!built) await ensureInstalled();
  if (!built && !quick && to === undefined && sdk === undefined) {
    await ensureArtifacts(names);
    return CACHED_PLACES.to;
  }
  if (!built) await ensureBuilt();
  const work = mkdtempSync(join(tmpdir(), 'daos-artifacts-'));
  process.on('exit', () => rmSync(work, { recursive: true, force: true }));
  const places = { to: resolve(to ?? CACHED_PLACES.to), sdk: resolve(sdk ?? join(work, 'sdk')), programs: join(work, 'programs'), quick };
  for (const name of names) await step(`Making ${name}`, async () => ARTIFACTS[name]?.(places));
  return places.to;
}
