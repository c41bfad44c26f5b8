// Bundles a program: one small file to start with, further ones that are read only by what needs them. A tool that lives for a
// tenth of a second must not spend most of it opening two hundred modules, nor must each thread of an engine.
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';

import { CARRY_ADDON, bundleRare, rareBeside } from './carried.mjs';
import { writeScripts } from './code_cache.mjs';
import { oneCore } from './one_core.mjs';
import { fileOf, pastBarrels } from './past_barrels.mjs';

/** Stays outside: native code, and what loads native code by path. */
const EXTERNAL = ['lmdb', '*.node'];
/** The workspace has these. */
const EXTERNAL_AT_HOME = ['@node-rs/crc32'];

/** CommonJS packages inside an ES module still call `require` for Node's own modules. Making it takes longer than reading most files. */
const REQUIRE_BANNER = `import { createRequire as __createRequire } from 'node:module';
let __nodeRequire; function require(id) { return (__nodeRequire ??= __createRequire(import.meta.url))(id); }`;

const START = 'start.cjs';
const ADDON = fileURLToPath(new URL('../../native/build/Release/daos_native.node', import.meta.url));

/** By its name Node.js takes several milliseconds to find it. */
const addonByPath = (outdir) => (text) => text.replace(/(['"])@daos\/native\/addon\1/, JSON.stringify(relative(outdir, ADDON)));

/** Our own modules do nothing when loaded, so what a tool does not use of a package can be left out, unless it is `wanted`. */
const ownPackages = (wanted = new Set()) => ({
  name: 'own-packages',
  setup(esbuild) {
    esbuild.onResolve({ filter: /^(@daos\/|yaml$|zod$|\.{0,2}\/)/ }, async (args) => {
      const isOwn = args.path.startsWith('@daos/') || /\/(packages|apps)\/[^/]+\/dist\//.test(args.importer);
      if (!isOwn || args.pluginData === ownPackages || args.path === '@daos/native' || args.kind === 'entry-point') return undefined;
      // asked for each import, esbuild reads the same folders again and again
      const own = args.path.startsWith('/') ? args.path : fileOf(args.path, args.importer, []);
      if (own?.endsWith('.js')) return { path: own, sideEffects: wanted.has(own) };
      const { path, errors } = await esbuild.resolve(args.path, {
        kind: args.kind,
        resolveDir: args.resolveDir,
        importer: args.importer,
        pluginData: ownPackages,
      });
      return errors.length > 0 ? { errors } : { path, sideEffects: wanted.has(path) };
    });
  },
});

/** gRPC loads .proto files only for services that a client never offers. */
const NO_PROTO_LOADER = {
  name: 'no-proto-loader',
  setup(esbuild) {
    esbuild.onResolve({ filter: /^@grpc\/proto-loader$/ }, () => ({ path: 'proto-loader', namespace: 'left-out' }));
    esbuild.onLoad({ filter: /.*/, namespace: 'left-out' }, () => ({
      contents: "exports.loadSync = () => { throw new Error('loading .proto files is left out of this bundle'); };",
      loader: 'js',
    }));
  },
};

/**
 * Bundles `<app>/dist/src/main.js` to `<app>/dist/bundle`. `entryPoints`: further files that are loaded by URL, such as the scripts of
 * threads, by the place that they have beside `main`. `isQuick`: for a tool that is to be done in a moment, compiled code is kept, too.
 */
export async function bundleProgram(appDir, { entryPoints = {}, isQuick = false } = {}) {
  const outdir = join(appDir, 'dist', 'bundle');
  rmSync(outdir, { recursive: true, force: true });
  const options = optionsAtHome(outdir, { main: join(appDir, 'dist', 'src', 'main.js'), ...entryPoints });
  const { metafile, start } = await bundle(options, [], { kept: EXTERNAL_AT_HOME, change: addonByPath(outdir), isQuick });
  writeFileSync(join(outdir, 'built_from.json'), JSON.stringify({ start, stamps: buildStamps(metafile, outdir) }));
}

/** Bundles files to a folder; what they have in common is there once. */
export function bundleFiles(outdir, { entryPoints }) {
  return bundleThreads(
    { ...optionsAtHome(outdir, entryPoints), plugins: [ownPackages(), NO_PROTO_LOADER] },
    Object.keys(entryPoints),
    true,
  );
}

/** Bundles a program for machines without the workspace: the addon is expected in the folder `native` beside it. Returns what starts it. */
export async function bundleForRelease(outdir, entryPoints, isQuick) {
  const options = { ...optionsOf(outdir, entryPoints), external: EXTERNAL, metafile: true };
  const { start } = await bundle(options, [CARRY_ADDON], { change: rareBeside, isQuick });
  await bundleRare(outdir);
  return start;
}

async function bundle(options, plugins, { kept, change, isQuick }) {
  const withPlugins = (before, wanted, changeMore) => ({
    ...options,
    plugins: [...before, ...plugins, ownPackages(wanted), NO_PROTO_LOADER, pastBarrels({ kept, change: changeMore })],
  });
  // Threads begin with files of their own, and read no more than these need.
  const threads = Object.keys(options.entryPoints).filter((name) => name !== 'main');
  if (threads.length > 0) return bundleThreads(withPlugins([], undefined, change), threads, isQuick);
  const quick = { write: false, sourcemap: false, banner: {} };
  // one file for what is always read saves a program some milliseconds, and takes a second build
  if (!isQuick) return written(await build({ ...withPlugins([], undefined, change), ...quick }), options.outdir, { isQuick });
  const draft = await build({ ...withPlugins([], undefined, change), ...quick });
  const { modules, plugin, claim } = oneCore(draft.metafile);
  const built = await build({ ...withPlugins([plugin], modules, (text, path) => claim(change(text), path)), ...quick });
  return written(built, options.outdir, { isQuick });
}

async function bundleThreads(options, threads, isQuick) {
  const built = await build({ ...options, write: false, sourcemap: options.sourcemap && 'inline', banner: {} });
  return written(built, options.outdir, { isQuick, threads });
}

async function written({ metafile, outputFiles }, outdir, options) {
  await writeScripts(outdir, outputFiles, START, options);
  return { metafile, start: START };
}

/** For bundles that stay in the workspace. */
function optionsAtHome(outdir, entryPoints) {
  const external = [...EXTERNAL, ...EXTERNAL_AT_HOME];
  return { ...optionsOf(outdir, entryPoints), external, sourcemap: true, sourcesContent: false, metafile: true };
}

function optionsOf(outdir, entryPoints) {
  return {
    entryPoints,
    outdir,
    chunkNames: 'chunk-[hash]',
    bundle: true,
    splitting: true,
    format: 'esm',
    platform: 'node',
    target: 'node20',
    minifySyntax: true,
    minifyWhitespace: true,
    legalComments: 'linked',
    banner: { js: REQUIRE_BANNER },
    logLevel: 'warning',
    logOverride: { 'ignored-bare-import': 'silent' },
  };
}

/** Files that change whenever the compiler writes one of the packages in the bundle. */
function buildStamps(metafile, outdir) {
  const stamps = new Set();
  for (const input of Object.keys(metafile.inputs)) {
    const found = /^(.*?)\/dist\/src\//.exec(resolve(input));
    const stamp = found && !found[1].includes('node_modules') && join(found[1], 'dist', '.compiled');
    if (stamp && existsSync(stamp)) stamps.add(relative(outdir, stamp));
  }
  return [...stamps];
}
