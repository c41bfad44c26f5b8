// @ts-check
// The type declarations of the client library. One compiler run emits them from the sources, and only for the modules that the entry
// leads to. It checks nothing: that is the job of the target `typecheck`.
import { mkdirSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';

import ts from 'typescript';

import { ROOT } from './workspace.mjs';

const PACKAGES = join(ROOT, 'packages');
const ENTRY = join(ROOT, 'index.ts');

/**
 * Writes `index.d.ts`, and below `types/` the declarations that it imports, with relative paths between them.
 * @param {string} entry the text of `index.d.ts`, which imports workspace packages by name
 * @param {string} target
 * @returns {void}
 */
export function writeDeclarations(entry, target) {
  const options = compilerOptions();
  /** @type {(specifier: string, from: string) => string | undefined} undefined for third-party modules */
  const sourceOf = (specifier, from) =>
    /^(\.|@daos\/)/.test(specifier) ? ts.resolveModuleName(specifier, from, options, ts.sys).resolvedModule?.resolvedFileName : undefined;
  const roots = importsOf(entry).flatMap(({ fileName }) => sourceOf(fileName, ENTRY) ?? []);
  const program = ts.createProgram(roots, options);

  const reached = new Set([ENTRY]);
  for (const source of reached) {
    let text = source === ENTRY ? entry : declarationOf(program, source);
    const place = placeOf(source);
    // From the end, so that the positions of the others stay valid.
    for (const { fileName, pos } of importsOf(text).reverse()) {
      const imported = sourceOf(fileName, source);
      if (imported === undefined) continue;
      reached.add(imported);
      const path = relative(dirname(place), placeOf(imported)).replace(/\.d\.ts$/, '.js');
      text = text.slice(0, pos) + text.slice(pos).replace(fileName, path.startsWith('.') ? path : `./${path}`);
    }
    mkdirSync(dirname(join(target, place)), { recursive: true });
    writeFileSync(join(target, place), text);
  }
}

/** @type {(text: string) => ts.FileReference[]} */
const importsOf = (text) => ts.preProcessFile(text).importedFiles.sort((a, b) => a.pos - b.pos);

/** @returns {ts.CompilerOptions} the workspace's, with the packages' entry points mapped to their sources */
function compilerOptions() {
  const { config } = ts.readConfigFile(join(ROOT, 'tsconfig.base.json'), ts.sys.readFile);
  const { options } = ts.convertCompilerOptionsFromJson(config.compilerOptions, ROOT);
  /** @type {Record<string, string[]>} */
  const paths = {};
  for (const name of readdirSync(PACKAGES)) {
    /** @type {{ exports: Record<string, { types?: string }> }} */
    const { exports } = JSON.parse(readFileSync(join(PACKAGES, name, 'package.json'), 'utf8'));
    for (const [path, { types }] of Object.entries(exports)) {
      if (types) paths[`@daos/${name}${path.slice(1)}`] = [join(PACKAGES, name, types.replace(/dist\/(.*)\.d\.ts$/, '$1.ts'))];
    }
  }
  const typeRoots = [join(ROOT, 'node_modules/@types')];
  return { ...options, paths, typeRoots, types: ['node'], noCheck: true, composite: false, incremental: false, declarationMap: false };
}

/**
 * @param {ts.Program} program
 * @param {string} source
 * @returns {string}
 */
function declarationOf(program, source) {
  const file = program.getSourceFile(source);
  /** @type {string | undefined} */
  let declaration;
  const diagnostics = file ? program.emit(file, (_, text) => (declaration = text)).diagnostics : [];
  if (declaration !== undefined) return declaration;
  const reasons = diagnostics.map(({ messageText }) => ts.flattenDiagnosticMessageText(messageText, '\n'));
  throw new Error(`no declaration can be emitted for ${source}: run "npm run lint"\n${reasons.join('\n')}`);
}

/**
 * `packages/dfs/src/stat.ts` is declared in `types/dfs/stat.d.ts`.
 * @param {string} source
 * @returns {string}
 */
function placeOf(source) {
  return source === ENTRY ? 'index.d.ts' : join('types', relative(PACKAGES, source).replace('/src/', '/').replace(/\.ts$/, '.d.ts'));
}
