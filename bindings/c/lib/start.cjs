// @ts-check
// Runs the bridge's bundle. A job starts one bridge per process, so the bytecode comes from a cache that is built with the SDK, by
// `--write-cache`. V8 ignores the cache of another version, and compiles the source.
const { existsSync, readFileSync, writeFileSync } = require('node:fs');
const { join } = require('node:path');
const { Script } = require('node:vm');

const [major = 0, minor = 0] = process.versions.node.split('.').map(Number);
if (major < 20 || (major === 20 && minor < 17)) {
  process.stderr.write(`Node.js ${process.versions.node} is too old: install 20.17 or later, or the package daos-node\n`);
  process.exit(1);
}

const [filename, cache] = [join(__dirname, 'index.cjs'), join(__dirname, 'index.cache')];
const source = readFileSync(filename, 'utf8');
if (process.argv.includes('--write-cache')) {
  const { setFlagsFromString } = require('node:v8');
  // The cache gets all functions, and the flags that the bridge runs with.
  setFlagsFromString('--no-lazy');
  const script = new Script(source, { filename });
  setFlagsFromString('--lazy');
  writeFileSync(cache, script.createCachedData());
} else {
  const script = new Script(source, { filename, ...(existsSync(cache) && { cachedData: readFileSync(cache) }) });
  script.runInThisContext()(require, require('node:url').pathToFileURL(filename).href);
}
