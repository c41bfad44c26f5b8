// Runs the bridge's bundle, which lies beside this file in the SDK. A job starts one bridge per process, so the bytecode comes from a cache
// that is built with the SDK, by `--write-cache`. V8 ignores the cache of another version, and compiles the source. So the package
// daos-node has a cache of its own, which `--write-cache --beside-node` writes.
import { hash } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Script } from 'node:vm';

const [bundle, cache] = [new URL('index.cjs', import.meta.url), new URL('index.cache', import.meta.url)];
const filename = fileURLToPath(bundle);
const bytes = readFileSync(bundle);
const source = bytes.toString();
// The name has a hash because V8 compares only the length of the source, and daos-node may be of another release. Whoever can write
// to this directory can also replace Node.js.
const nodeCache = join(dirname(process.execPath), `bridge-${hash('sha1', bytes)}.cache`);
if (process.argv.includes('--write-cache')) {
  const { setFlagsFromString } = await import('node:v8');
  // The cache gets all functions, and the flags that the bridge runs with.
  setFlagsFromString('--no-lazy');
  const script = new Script(source, { filename });
  setFlagsFromString('--lazy');
  writeFileSync(process.argv.includes('--beside-node') ? nodeCache : cache, script.createCachedData());
} else {
  const found = [nodeCache, cache].find(existsSync);
  const script = new Script(source, { filename, ...(found && { cachedData: readFileSync(found) }) });
  const run = script.runInThisContext() as (require: NodeJS.Require, url: string) => void;
  run(createRequire(bundle), bundle.href);
}
