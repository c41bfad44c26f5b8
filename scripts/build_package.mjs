// @ts-check
// The nx target `build` of the package in the working directory: strips the types from each source file, then bundles an app (--bundle)
// or a library's exports. Types are checked by the target `typecheck`.
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';

import { build } from 'esbuild';

import { bundleLibrary, bundleProgram, entryPointsOf } from './lib/bundle.mjs';

const PARTS = ['src', 'test', 'bench'];

/** @type {(directory: string) => string[]} */
const filesIn = (directory) =>
  existsSync(directory) ? readdirSync(directory, { recursive: true, encoding: 'utf8' }).map((name) => join(directory, name)) : [];

/** @type {(entryPoints: string[], options: import('esbuild').BuildOptions) => Promise<unknown>} */
const compile = (entryPoints, options) =>
  build({
    entryPoints,
    outbase: '.',
    outdir: 'dist',
    platform: 'node',
    target: 'node20',
    sourcemap: true,
    sourcesContent: false,
    logLevel: 'error',
    ...options,
  });

const sources = PARTS.flatMap(filesIn).filter((path) => /(?<!\.d)\.c?ts$/.test(path));
// Jest would go on running the output of a deleted test.
const expected = new Set(sources.map((path) => join('dist', path.replace(/ts$/, 'js'))));
for (const path of PARTS.flatMap((part) => filesIn(join('dist', part)))) {
  if (/\.c?js(\.map)?$/.test(path) && !expected.has(path.replace(/\.map$/, ''))) rmSync(path);
}

try {
  const [modules, commonJs] = ['.ts', '.cts'].map((extension) => sources.filter((path) => path.endsWith(extension)));
  await compile(modules ?? [], {});
  await compile(commonJs ?? [], { format: 'cjs', outExtension: { '.js': '.cjs' } });
  if (process.argv.includes('--bundle')) await bundleProgram('dist/bundle', entryPointsOf(basename(process.cwd())));
  else await bundleLibrary(process.cwd());
} catch (error) {
  // esbuild has printed its own errors.
  if (!(error instanceof Error && 'errors' in error)) throw error;
  process.exitCode = 1;
}
