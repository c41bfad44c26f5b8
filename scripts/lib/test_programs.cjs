'use strict';
// Programs that tests start again and again spend most of their lives opening modules. Those with the comment `//! @bundled` run from a bundle
// that `npm test` puts beside them, as long as nothing was compiled since. Not for programs that load modules by URL: they would have two of each.
const { existsSync, readFileSync, readdirSync, statSync } = require('node:fs');
const { join } = require('node:path');
const { pathToFileURL } = require('node:url');

const ROOT = join(__dirname, '../..');
const MARK = /^\/\/! @bundled$/m;
/** Written whenever a package is compiled. */
const STAMP = '.compiled';

const bundleOf = (script) => script.replace(/\.js$/, '.bundle.mjs');

/** What to run for a script: its bundle, or itself. */
function programOf(script) {
  const bundle = script.includes('/dist/test/') && bundleOf(script);
  const madeMs = bundle && statSync(bundle, { throwIfNoEntry: false })?.mtimeMs;
  const isOlder = (dist) => (statSync(join(dist, STAMP), { throwIfNoEntry: false })?.mtimeMs ?? 0) <= madeMs;
  return madeMs && compiledFolders().every(isOlder) ? bundle : script;
}

/** Makes the bundles that are missing or old. */
async function bundlePrograms() {
  const scripts = compiledFolders()
    .map((dist) => join(dist, 'test'))
    .filter((folder) => existsSync(folder))
    .flatMap((folder) => readdirSync(folder, { recursive: true }).map((name) => join(folder, name)))
    .filter((path) => /(?<!\.test)\.js$/.test(path) && MARK.test(readFileSync(path, 'utf8')) && programOf(path) === path);
  if (scripts.length === 0) return;
  await require('esbuild').build({
    entryPoints: scripts,
    outbase: ROOT,
    outdir: ROOT,
    outExtension: { '.js': '.bundle.mjs' },
    bundle: true,
    format: 'esm',
    platform: 'node',
    target: 'node20',
    external: ['lmdb', '@node-rs/crc32', '*.node'],
    banner: { js: "import { createRequire as __createRequire } from 'node:module'; const require = __createRequire(import.meta.url);" },
    plugins: [KEEP_PLACES],
    logLevel: 'error',
  });
}

/** Our modules find files beside the place that they have without a bundle. */
const KEEP_PLACES = {
  name: 'keep-places',
  setup(esbuild) {
    esbuild.onLoad({ filter: /\/dist\/(src|test)\/.*\.js$/ }, ({ path }) => ({
      contents: readFileSync(path, 'utf8').replaceAll('import.meta.url', JSON.stringify(pathToFileURL(path).href)),
    }));
  },
};

function compiledFolders() {
  const below = (top) => readdirSync(join(ROOT, top)).map((name) => join(ROOT, top, name, 'dist'));
  return [...below('packages'), ...below('apps'), join(ROOT, 'tests', 'dist')];
}

module.exports = { programOf, bundlePrograms };
