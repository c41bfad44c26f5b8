// @ts-check
// Makes the package for programs in `dist/`: client and files in one file, their types, and the addon with its sources.
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join, relative } from 'node:path';

import { build } from 'esbuild';

import { nodeHeadersDir } from '../../packages/native/scripts/headers.mjs';
import { PORTABLE_ADDON } from './bundle.mjs';
import { ADDON_SOURCE, writeNotices } from './notices.mjs';
import { ROOT, run } from './workspace.mjs';

/** What `import ... from 'daos'` offers: read as JavaScript and as types. */
const ENTRY = `export * from '@daos/client';
export * from '@daos/dfs';
export { ClassHint, Cond, DaosError, EPOCH_MAX, ObjectType, QueryFlag, isDaosError, objectIdParse, objectIdToString } from '@daos/common';
`;
const ENTRY_TYPES = `${ENTRY}export type { Epoch, ObjectId, Recx, Uuid } from '@daos/common';\n`;

const NODE_HEADERS = ['js_native_api.h', 'js_native_api_types.h', 'node_api.h', 'node_api_types.h', 'uv.h', 'uv'];
const CPP_HEADERS = ['napi.h', 'napi-inl.h', 'napi-inl.deprecated.h'];
/** The folder is CommonJS, whatever the package around it is; an ES module beside it passes everything on. */
const PASS_ON = "export * from './index.js';\n";

/**
 * Writes the declarations that `makeLibrary` copies, unless they are up to date.
 * @returns {Promise<void>}
 */
export function declareLibrary() {
  return run(process.execPath, ['node_modules/typescript/bin/tsc', '--build', '--noCheck', 'packages/dfs'], { what: 'tsc' });
}

/**
 * Bundles the compiled packages into `target`.
 * @param {{ target?: string, types?: boolean }} [options] `types` requires `declareLibrary`
 * @returns {Promise<void>}
 */
export async function makeLibrary({ target = join(ROOT, 'dist'), types = false } = {}) {
  rmSync(target, { recursive: true, force: true });
  const { metafile } = await build({
    metafile: true,
    stdin: { contents: ENTRY, resolveDir: ROOT },
    outfile: join(target, 'index.js'),
    bundle: true,
    format: 'cjs',
    platform: 'node',
    target: 'node20',
    external: ['msgpackr-extract'],
    legalComments: 'linked',
    define: { 'import.meta.url': '__bundleUrl' },
    banner: { js: "const __bundleUrl = require('node:url').pathToFileURL(__filename).href;" },
    logLevel: 'warning',
    plugins: [PORTABLE_ADDON],
  });
  writeNotices(target, [...Object.keys(metafile.inputs), ADDON_SOURCE]);
  writeFileSync(join(target, 'package.json'), '{ "type": "commonjs" }\n');
  writeFileSync(join(target, 'index.mjs'), PASS_ON);
  if (types) {
    writeFileSync(join(target, 'index.d.mts'), PASS_ON);
    writeTypes(target);
  }
  copyAddon(join(target, 'native'));
}

/**
 * Copies the declarations that the entry leads to, package by package, with relative paths between them.
 * @param {string} target
 * @returns {void}
 */
function writeTypes(target) {
  const done = new Set();
  /** @type {(source: string, text: string) => void} */
  const copy = (source, text) => {
    const from = placeOf(source);
    const moved = text
      .replace(/^\/\/# sourceMappingURL=.*$/m, '')
      .replace(/((?:from|import)\s*\(?\s*)(['"])([^'"]+)\2/g, (whole, before, quote, specifier) => {
        const file = declarationOf(specifier, source);
        if (file === undefined) return whole;
        if (!done.has(file)) {
          done.add(file);
          copy(file, readFileSync(file, 'utf8'));
        }
        const path = relative(dirname(from), placeOf(file)).replace(/\.d\.ts$/, '.js');
        return `${before}${quote}${path.startsWith('.') ? path : `./${path}`}${quote}`;
      });
    mkdirSync(dirname(join(target, from)), { recursive: true });
    writeFileSync(join(target, from), moved);
  };
  copy(join(ROOT, 'index.d.ts'), ENTRY_TYPES);
}

/**
 * `packages/dfs/dist/src/stat.d.ts` goes to `types/dfs/stat.d.ts`.
 * @param {string} source
 * @returns {string}
 */
function placeOf(source) {
  const [, name, path = ''] = /packages\/([^/]+)\/dist\/src\/(.*)$/.exec(source) ?? [];
  return name === undefined ? 'index.d.ts' : join('types', name, path);
}

/**
 * @param {string} specifier
 * @param {string} from
 * @returns {string | undefined} undefined for third-party modules
 */
function declarationOf(specifier, from) {
  if (specifier.startsWith('.')) return join(dirname(from), specifier.replace(/\.js$/, '.d.ts'));
  const [, name, path = ''] = /^@daos\/([^/]+)(\/.*)?$/.exec(specifier) ?? [];
  if (name === undefined) return undefined;
  const folder = join(ROOT, 'packages', name);
  return join(folder, JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')).exports[`.${path}`].types);
}

/**
 * The addon for this platform, and what a compiler needs to build it for another.
 * @param {string} target
 * @returns {void}
 */
export function copyAddon(target) {
  const source = join(ROOT, 'packages', 'native');
  cpSync(join(source, 'build/Release/daos_native.node'), join(target, `${process.platform}-${process.arch}.node`));
  cpSync(join(source, 'src/cc'), join(target, 'src'), { recursive: true });
  /** @type {[string, string[]][]} */
  const headers = [
    [dirname(createRequire(join(source, 'package.json')).resolve('node-addon-api/package.json')), CPP_HEADERS],
    [nodeHeadersDir(), NODE_HEADERS],
  ];
  for (const [folder, names] of headers) {
    for (const name of names)
      if (existsSync(join(folder, name))) cpSync(join(folder, name), join(target, 'include', name), { recursive: true });
  }
}
