// What every entry script does first: have the dependencies installed and the sources built. Runs in an empty clone,
// so it uses nothing but Node itself.
import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { totalmem } from 'node:os';
import { join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';

export const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const CACHE = join(ROOT, 'node_modules', '.cache', 'daos');
/** Oldest release of each line that the build tools and `zlib.crc32` need; later lines are all new enough. */
const NODE_MINOR_MIN = { 20: 17, 22: 9 };
const NODE_MAJOR_MIN = 20;
const SOURCE_ROOTS = ['packages', 'apps', 'tests', 'proto', 'scripts'];
const SOURCE_FILE = /\.(ts|mjs|cjs|cc|h|gyp|json|proto)$/;
const NOT_SOURCE = new Set(['node_modules', 'dist', 'build', '.nx', 'coverage']);

/** esbuild, a Go program, collects garbage for a quarter of its time. With this it does so less often, and takes 100 to 200 MB more. */
export const ESBUILD_ENV = totalmem() > 7 * 2 ** 30 ? { GOGC: '400' } : {};

/** Commands of the set-up that run now. */
const running = new Set();

/** Prints one step of the set-up with its duration, which counts up on a terminal. */
export async function step(title, work) {
  const started = Date.now();
  const seconds = (digits) => `${((Date.now() - started) / 1000).toFixed(digits)} s`;
  process.stdout.write(`${title} ... `);
  const begin = process.stdout.isTTY ? `\r${title} ... ` : '';
  const timer = process.stdout.isTTY && setInterval(() => process.stdout.write(begin + seconds(0)), 1000);
  try {
    await work();
  } finally {
    clearInterval(timer);
  }
  process.stdout.write(`${begin}done (${seconds(1)})\n`);
}

/** One clear line, then out. */
export function fail(message) {
  for (const child of running) child.kill();
  process.stderr.write(`\nERROR: ${message}\n`);
  process.exit(1);
}

/** Runs a command of the set-up; its output is shown only when it fails, or always with `DAOS_VERBOSE=1`. */
export async function run(command, args, { what }) {
  const verbose = process.env.DAOS_VERBOSE === '1';
  const env = { ...ESBUILD_ENV, ...process.env };
  const child = spawn(command, args, { cwd: ROOT, env, stdio: verbose ? 'inherit' : ['ignore', 'pipe', 'pipe'] });
  running.add(child);
  const output = [];
  for (const stream of [child.stdout, child.stderr]) stream?.on('data', (chunk) => output.push(chunk));
  const { error, status, signal } = await new Promise((resolve) => {
    child.once('error', (error) => resolve({ error }));
    child.once('close', (status, signal) => resolve({ status, signal }));
  });
  running.delete(child);
  if (error) fail(`${what}: cannot run ${command}: ${error.message}`);
  if (signal) process.exit(130);
  if (status !== 0) {
    process.stderr.write(`\n${Buffer.concat(output)}`);
    fail(`${what} failed; see the lines above`);
  }
}

export function checkNode() {
  const [major = 0, minor = 0] = process.versions.node.split('.').map(Number);
  const tooOld = major < NODE_MAJOR_MIN || major === 21 || minor < (NODE_MINOR_MIN[major] ?? 0);
  if (tooOld) fail(`Node.js ${process.versions.node} is too old: install 20.17 or later, 22.9 or later, or 24`);
}

/** The npm that runs this script, else the one on the path. */
export function npmCommand() {
  const npm = process.env.npm_execpath;
  return npm ? [process.execPath, npm] : ['npm'];
}

/** Installs what package-lock.json lists, once per content of that file. */
export async function ensureInstalled() {
  const lock = readFileSync(join(ROOT, 'package-lock.json'));
  const wanted = createHash('sha256').update(lock).update(String(process.platform)).update(process.arch).digest('hex');
  const stamp = join(CACHE, 'installed');
  if (existsSync(stamp) && readFileSync(stamp, 'utf8') === wanted) return;
  const [command, ...args] = [...npmCommand(), 'ci', '--no-audit', '--no-fund', '--ignore-scripts', '--prefer-offline'];
  await step('Installing dependencies', () => run(command, args, { what: 'npm ci' }));
  mkdirSync(CACHE, { recursive: true });
  writeFileSync(stamp, wanted);
}

/** What the last whole build was made of. */
const BUILT = join(CACHE, 'built');

/** Builds the native addon, all packages and the bundled commands, when a source changed since the last build. `declared`: see `build`. */
export async function ensureBuilt({ declared = [] } = {}) {
  const isCurrent = existsSync(BUILT) && readFileSync(BUILT, 'utf8') === sourceFingerprint();
  if (!isCurrent || !existsSync(join(ROOT, 'apps/server/dist'))) await build({ types: [], declared });
}

const node = (...args) => run(process.execPath, args, { what: args[0] });
/** What the package for programs is made of. */
export const LIBRARY = ['packages/dfs'];

/** Checks the types of packages, or `all`, and of what they need, and writes declarations. */
export function checkTypes(packages) {
  return node('node_modules/typescript/bin/tsc', '-b', ...(packages === 'all' ? [] : packages));
}

/** What the last declarations were made of that nobody checked. */
const DECLARED = join(CACHE, 'declared');

/** Writes the same declarations without a look at what is wrong, in a tenth of the time. */
export async function declareTypes(packages) {
  // what was checked before is done in a moment
  if (packages.every((name) => existsSync(join(ROOT, name, 'dist', '.tsbuildinfo')))) {
    return node('node_modules/typescript/bin/tsc', '-b', '--noCheck', ...packages);
  }
  const wanted = `${packages.join()} ${sourceFingerprint()}`;
  if (existsSync(DECLARED) && readFileSync(DECLARED, 'utf8') === wanted) return undefined;
  await node('scripts/lib/declare.mjs', ...packages);
  mkdirSync(CACHE, { recursive: true });
  return writeFileSync(DECLARED, wanted);
}

/**
 * The whole build, or only that of the package for programs. Each step is incremental. `types`: packages whose types are checked and declared,
 * or `all`. That takes longer than the rest, and what runs does not need it. `declared`: packages whose types are declared only.
 */
export async function build({ only, types = only === 'library' ? LIBRARY : 'all', declared = [] } = {}) {
  const isWhole = only !== 'library';
  const made = sourceFingerprint();
  // the addon's compiler takes as long as all the rest
  await step(isWhole ? 'Compiling and bundling the programs' : 'Compiling', () =>
    Promise.all([
      node('packages/native/scripts/build.mjs'),
      node('scripts/compile.mjs').then(() => isWhole && bundlePrograms()),
      types.length > 0 && checkTypes(types),
      declared.length > 0 && declareTypes(declared),
    ]),
  );
  await step('Bundling the library', () => node('scripts/library.mjs'));
  if (!isWhole) return;
  mkdirSync(CACHE, { recursive: true });
  writeFileSync(BUILT, made);
}

function bundlePrograms() {
  const bundlers = readdirSync(join(ROOT, 'apps')).map((name) => join('apps', name, 'scripts', 'bundle.mjs'));
  return Promise.all(bundlers.filter((path) => existsSync(join(ROOT, path))).map((path) => node(path)));
}

/** Changes when any source file is added, removed or modified. Node's major version counts: addons depend on it. */
function sourceFingerprint() {
  const hash = createHash('sha256').update(process.versions.modules);
  const visit = (folder) => {
    for (const entry of readdirSync(folder, { withFileTypes: true }).sort((a, b) => (a.name < b.name ? -1 : 1))) {
      if (NOT_SOURCE.has(entry.name)) continue;
      const path = join(folder, entry.name);
      if (entry.isDirectory()) visit(path);
      else if (SOURCE_FILE.test(entry.name)) {
        const { size, mtimeMs } = statSync(path);
        hash.update(`${relative(ROOT, path)}\0${size}\0${mtimeMs}\n`);
      }
    }
  };
  for (const folder of SOURCE_ROOTS) if (existsSync(join(ROOT, folder))) visit(join(ROOT, folder));
  for (const file of ['tsconfig.base.json', 'package-lock.json']) {
    const { size, mtimeMs } = statSync(join(ROOT, file));
    hash.update(`${file}\0${size}\0${mtimeMs}\n`);
  }
  return hash.digest('hex');
}
