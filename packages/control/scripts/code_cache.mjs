// Tools live for a tenth of a second, and Node.js would spend most of it on compiling them. So their chunks are CommonJS scripts, each with
// the code that V8 made of it beside it (`run_bundle.cjs` runs them).
import { copyFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { setFlagsFromString } from 'node:v8';

import { transform } from 'esbuild';

import { directImports } from './direct_imports.mjs';
import { compile } from './run_bundle.cjs';

/** The loader gets a name of its own here, as long as `import`: maps stay right. */
const COMPUTED_IMPORT = /\bimport\((?=[\w$])/g;
const MAPPED = /^\/\/# sourceMappingURL=data:/m;
const RUNNER = fileURLToPath(new URL('run_bundle.cjs', import.meta.url));

/**
 * Writes the chunks that esbuild made as ES modules, and what runs them as `start`; without code if not `isQuick`. Maps are kept where
 * esbuild put them into the chunks. `threads`: chunks that threads begin with, which find a module under the name that they had.
 */
export async function writeScripts(outdir, chunks, start, { isQuick, threads = [] }) {
  mkdirSync(outdir, { recursive: true });
  copyFileSync(RUNNER, join(outdir, start));
  const scripts = directImports(new Map(chunks.filter(({ path }) => path.endsWith('.js')).map(({ path, text }) => [path, text])));
  for (const { path, contents } of chunks) {
    mkdirSync(dirname(path), { recursive: true });
    // licences
    if (!path.endsWith('.js')) writeFileSync(path, contents);
    if (!path.endsWith('.js')) continue;
    const { text, prologue } = scripts.get(path);
    const file = path.replace(/\.js$/, '.cjs');
    const { code, map } = await transform(text.replace(/^#!.*/, '').replace(COMPUTED_IMPORT, '$load_('), {
      format: 'cjs',
      platform: 'node',
      target: 'node20',
      minifySyntax: true,
      minifyWhitespace: true,
      charset: 'ascii',
      define: { 'import.meta.url': '__url' },
      supported: { 'dynamic-import': false },
      sourcemap: MAPPED.test(text) && 'external',
      sourcesContent: false,
      logLevel: 'warning',
    });
    // as a function already: to put text around it later would copy all of it each time
    const script = `(function(require,module,exports,__url,$load_){${prologue}\n${code}\n})`;
    writeFileSync(file, script);
    if (map) writeFileSync(`${file}.map`, map);
    if (isQuick) writeFileSync(`${file}.code`, codeOf(file, script));
  }
  for (const thread of threads) writeFileSync(join(outdir, `${thread}.js`), threadStart(outdir, thread, start));
}

/** A script for `new Worker`, in a package of ES modules. */
function threadStart(outdir, thread, start) {
  const up = relative(dirname(join(outdir, thread)), outdir) || '.';
  return `import start from '${up}/${start}';
start.runBundle(start.folder, './${thread}.js');
`;
}

/** All functions, also those that no run of the build would have called. */
function codeOf(file, source) {
  setFlagsFromString('--no-lazy');
  try {
    const script = compile(file, source);
    // V8 takes code only for the flags under which it was written.
    setFlagsFromString('--lazy');
    return script.createCachedData();
  } finally {
    setFlagsFromString('--lazy');
  }
}
