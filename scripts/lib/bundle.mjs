// @ts-check
// Bundles programs with esbuild, so that a command or an engine thread opens a few files instead of hundreds of modules.
import { readFileSync, readdirSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';

import { build } from 'esbuild';

import { ADDON_SOURCE, writeNotices } from './notices.mjs';
import { ROOT } from './workspace.mjs';

/** @typedef {Record<string, string>} EntryPoints compiled modules by their path in the bundle, without extension */

/** Packages that locate a native addon relative to their own files. msgpackr works without its optional addon. */
const NATIVE_PACKAGES = ['lmdb', 'msgpackr-extract', '@node-rs/crc32'];
const ENGINE_THREADS = ['swim/swim_thread', 'xstream/helper_thread', 'xstream/target_worker'];
const NATIVE = join(ROOT, 'packages/native/dist/src');

/** CommonJS dependencies call `require` for Node's own modules, and an ES module has none. */
const REQUIRE = "import { createRequire as __createRequire } from 'node:module'; const require = __createRequire(import.meta.url);";

/**
 * For bundles that run without the workspace: loads our addon from `native/` beside the bundle, and uses its checksums.
 * @type {import('esbuild').Plugin}
 */
export const PORTABLE_ADDON = {
  name: 'portable-addon',
  setup(esbuild) {
    esbuild.onResolve({ filter: /\/load_addon\.js$/ }, () => ({ path: join(NATIVE, 'carried_addon.js') }));
    esbuild.onResolve({ filter: /^@node-rs\/crc32$/ }, () => ({ path: join(NATIVE, 'checksum.js') }));
  },
};

/**
 * The main module of an app. The engine and the gateway also load their thread scripts by URL, and the engine its modules.
 * @param {string} app directory below `apps`
 * @returns {EntryPoints}
 */
export function entryPointsOf(app) {
  const compiled = join(ROOT, 'apps', app, 'dist/src');
  /** @type {EntryPoints} */
  const entryPoints = { index: join(compiled, 'main.js') };
  if (app === 's3') entryPoints['digest_thread'] = join(ROOT, 'packages/s3/dist/src/body/digest_thread.js');
  if (app !== 'engine') return entryPoints;
  for (const thread of ENGINE_THREADS) entryPoints[thread] = join(ROOT, 'packages/engine/dist/src', `${thread}.js`);
  for (const file of readdirSync(join(compiled, 'modules'))) {
    if (file.endsWith('.js')) entryPoints[`modules/${file.slice(0, -'.js'.length)}`] = join(compiled, 'modules', file);
  }
  return entryPoints;
}

/**
 * Replaces `outdir` with a bundle. Code that is imported dynamically gets chunks of its own, which are loaded on first use.
 * @param {string} outdir
 * @param {EntryPoints} entryPoints
 * @param {{ portable?: boolean }} [options] `portable`: for a release, see `PORTABLE_ADDON`; it gets the licence notices
 * @returns {Promise<void>}
 */
export async function bundleProgram(outdir, entryPoints, { portable = false } = {}) {
  rmSync(outdir, { recursive: true, force: true });
  const { metafile } = await build({
    metafile: portable,
    entryPoints,
    outdir,
    chunkNames: 'chunk-[hash]',
    bundle: true,
    splitting: true,
    format: 'esm',
    platform: 'node',
    target: 'node20',
    external: NATIVE_PACKAGES,
    plugins: portable ? [PORTABLE_ADDON] : [],
    banner: { js: REQUIRE },
    minifySyntax: true,
    minifyWhitespace: true,
    sourcemap: !portable,
    sourcesContent: false,
    legalComments: 'linked',
    logLevel: 'warning',
    logOverride: { 'ignored-bare-import': 'silent' },
  });
  if (metafile) writeNotices(outdir, [...Object.keys(metafile.inputs), ADDON_SOURCE]);
}

/**
 * Replaces `outdir` with a portable bundle, `index.cjs`. It is a script whose value is a function of `require` and its own URL,
 * because Node.js 20 has no code cache for modules.
 * @param {string} outdir
 * @param {string} entryPoint a compiled module without top-level await
 * @returns {Promise<void>}
 */
export async function bundleScript(outdir, entryPoint) {
  rmSync(outdir, { recursive: true, force: true });
  const { metafile } = await build({
    metafile: true,
    entryPoints: [entryPoint],
    outfile: join(outdir, 'index.cjs'),
    bundle: true,
    format: 'cjs',
    platform: 'node',
    target: 'node20',
    external: NATIVE_PACKAGES,
    plugins: [PORTABLE_ADDON],
    define: { 'import.meta.url': '__url' },
    banner: { js: "(function (require, __url) { 'use strict';" },
    footer: { js: '})' },
    minifySyntax: true,
    minifyWhitespace: true,
    legalComments: 'linked',
    logLevel: 'warning',
    logOverride: { 'ignored-bare-import': 'silent' },
  });
  writeNotices(outdir, [...Object.keys(metafile.inputs), ADDON_SOURCE]);
}

/**
 * Bundles those exports of a package that have the condition `bundled-<directory>`, which the tests of other packages enable.
 * @param {string} directory
 * @returns {Promise<void>}
 */
export async function bundleLibrary(directory) {
  /** @type {{ exports?: Record<string, Record<string, string>> }} */
  const { exports = {} } = JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8'));
  const bundled = Object.values(exports).filter((targets) => targets[`bundled-${basename(directory)}`] !== undefined);
  if (bundled.length === 0) return;
  const outdir = join(directory, 'dist/bundle');
  rmSync(outdir, { recursive: true, force: true });
  await build({
    entryPoints: bundled.map((targets) => join(directory, targets['default'] ?? '')),
    outbase: join(directory, 'dist'),
    outdir,
    bundle: true,
    splitting: true,
    packages: 'external',
    banner: { js: REQUIRE },
    format: 'esm',
    platform: 'node',
    target: 'node20',
    logLevel: 'error',
  });
}
