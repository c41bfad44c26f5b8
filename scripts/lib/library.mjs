// @ts-check
// Makes the package for programs in `dist/`: client and files in one file, their types, and the addon with its sources.
import { cpSync, existsSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';

import { build } from 'esbuild';

import { nodeHeadersDir } from '../../packages/native/scripts/headers.mjs';
import { PORTABLE_ADDON } from './bundle.mjs';
import { ADDON_SOURCE, writeNotices } from './notices.mjs';
import { ROOT } from './workspace.mjs';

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
 * Bundles the compiled packages into `target`.
 * @param {{ target?: string, types?: boolean }} [options]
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
    // Loading the compiler takes longer than a build without types.
    (await import('./declarations.mjs')).writeDeclarations(ENTRY_TYPES, target);
  }
  copyAddon(join(target, 'native'));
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
    // where libuv is a shared library
    [dirname(nodeHeadersDir()), existsSync(join(nodeHeadersDir(), 'uv.h')) ? [] : ['uv.h', 'uv']],
    [nodeHeadersDir(), NODE_HEADERS],
  ];
  for (const [folder, names] of headers) {
    for (const name of names)
      if (existsSync(join(folder, name))) cpSync(join(folder, name), join(target, 'include', name), { recursive: true });
  }
}
