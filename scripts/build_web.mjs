// @ts-check
// `build_web.mjs APP` builds the page in APP/web with Vite into one module, APP/dist/web/assets.js. Programs bundle it like any other code, so
// a release has no files to locate.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';

import { build } from 'vite';

const root = join(import.meta.dirname, '..');
const app = join(root, process.argv[2] ?? '');

// Vite would otherwise follow the caller's value, which is "test" under jest, and bundle React's development build.
process.env['NODE_ENV'] = 'production';
const result = await build({
  configFile: false,
  root: join(app, 'web'),
  base: './',
  logLevel: 'warn',
  esbuild: { jsx: 'automatic', legalComments: 'eof' },
  // The content security policy allows nothing inline. No bucket can have the name of the directory.
  build: { write: false, assetsDir: '_assets', assetsInlineLimit: 0, modulePreload: false, reportCompressedSize: false },
});
if (!('output' in result)) throw new Error('Vite did not return a single bundle');

const files = result.output.map((file) => [`/${file.fileName}`, file.type === 'chunk' ? file.code : Buffer.from(file.source).toString()]);
const directory = join(app, 'dist/web');
mkdirSync(directory, { recursive: true });
writeFileSync(join(directory, 'assets.js'), `export const ASSETS = new Map(${JSON.stringify(files)});\n`);

// for the licence notices
const modules = result.output.flatMap((file) => (file.type === 'chunk' ? file.moduleIds : [])).filter((id) => id.startsWith('/'));
const inputs = modules.map((id) => relative(root, id));
writeFileSync(join(directory, 'assets.js.inputs.json'), JSON.stringify(inputs));
