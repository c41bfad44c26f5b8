// Runs the bridge's bundle, which lies beside this file in the SDK. A job starts one bridge per process, so the bytecode comes from a cache
// that is built with the SDK, by `--write-cache`. V8 ignores the cache of another version, and compiles the source.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import { Script } from 'node:vm';

const [bundle, cache] = [new URL('index.cjs', import.meta.url), new URL('index.cache', import.meta.url)];
const filename = fileURLToPath(bundle);
const source = readFileSync(bundle, 'utf8');
if (process.argv.includes('--write-cache')) {
  const { setFlagsFromString } = await import('node:v8');
  // The cache gets all functions, and the flags that the bridge runs with.
  setFlagsFromString('--no-lazy');
  const script = new Script(source, { filename });
  setFlagsFromString('--lazy');
  writeFileSync(cache, script.createCachedData());
} else {
  const script = new Script(source, { filename, ...(existsSync(cache) && { cachedData: readFileSync(cache) }) });
  const run = script.runInThisContext() as (require: NodeJS.Require, url: string) => void;
  run(createRequire(bundle), bundle.href);
}
