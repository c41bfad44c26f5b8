// @ts-check
// What every entry script does first: install the dependencies and have nx build. Runs in an empty clone, so it imports only Node's modules.
import { spawn, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const ROOT = fileURLToPath(new URL('../..', import.meta.url));
/** The hash of the lock file that `node_modules` was installed from. */
const INSTALLED = join(ROOT, 'node_modules/.cache/daos/installed');
const NX = join(ROOT, 'node_modules/.bin/nx');
/**
 * Oldest release of each line that the build tools and `zlib.crc32` need; later lines are all new enough.
 * @type {Record<number, number>}
 */
const NODE_MINOR_MIN = { 20: 17, 22: 9 };
const NODE_MAJOR_MIN = 20;

/**
 * Prints one step of the set-up with its duration, which counts up on a terminal.
 * @param {string} title
 * @param {() => Promise<unknown>} work
 * @returns {Promise<void>}
 */
export async function step(title, work) {
  const started = Date.now();
  /** @type {(digits: number) => string} */
  const seconds = (digits) => `${((Date.now() - started) / 1000).toFixed(digits)} s`;
  process.stdout.write(`${title} ... `);
  const begin = process.stdout.isTTY ? `\r${title} ... ` : '';
  const timer = process.stdout.isTTY ? setInterval(() => process.stdout.write(begin + seconds(0)), 1000) : undefined;
  try {
    await work();
  } finally {
    clearInterval(timer);
  }
  process.stdout.write(`${begin}done (${seconds(1)})\n`);
}

/**
 * Prints one line and exits.
 * @param {string} message
 * @returns {never}
 */
export function fail(message) {
  process.stderr.write(`\nERROR: ${message}\n`);
  process.exit(1);
}

/**
 * Runs a command, and exits if it fails. Its output is shown on failure only, unless `verbose` or `DAOS_VERBOSE=1`.
 * @param {string} command
 * @param {readonly string[]} args
 * @param {{ what: string, verbose?: boolean }} options
 * @returns {Promise<void>}
 */
export async function run(command, args, { what, verbose = process.env['DAOS_VERBOSE'] === '1' }) {
  const child = spawn(command, args, { cwd: ROOT, stdio: verbose ? 'inherit' : ['ignore', 'pipe', 'pipe'] });
  /** @type {Buffer[]} */
  const output = [];
  for (const stream of [child.stdout, child.stderr]) stream?.on('data', (chunk) => output.push(chunk));
  /** @type {NodeJS.Signals | undefined} */
  let interruption;
  /** @type {(signal: NodeJS.Signals) => void} */
  const forward = (signal) => void child.kill((interruption = signal));
  process.on('SIGINT', forward).on('SIGTERM', forward);
  const [status] = await once(child, 'close').catch((error) => fail(`${what}: cannot run ${command}: ${error.message}`));
  process.off('SIGINT', forward).off('SIGTERM', forward);
  if (interruption) process.exit(interruption === 'SIGINT' ? 130 : 143);
  if (status === 0) return;
  process.stderr.write(`\n${Buffer.concat(output)}`);
  fail(`${what} failed; see the lines above`);
}

/**
 * Runs an nx command and shows its output.
 * @param {readonly string[]} args
 * @returns {Promise<void>}
 */
export function nx(args) {
  return run(process.execPath, [NX, ...args, '--outputStyle=static'], { what: `nx ${args.join(' ')}`, verbose: true });
}

/** @returns {void} */
export function checkNode() {
  const [major = 0, minor = 0] = process.versions.node.split('.').map(Number);
  const tooOld = major < NODE_MAJOR_MIN || major === 21 || minor < (NODE_MINOR_MIN[major] ?? 0);
  if (tooOld) fail(`Node.js ${process.versions.node} is too old: install 20.17 or later, 22.9 or later, or 24`);
}

/**
 * Runs the npm that runs this script, else the one on the path.
 * @param {readonly string[]} args
 * @returns {Promise<void>}
 */
export function npm(args) {
  const script = process.env['npm_execpath'];
  return run(script ? process.execPath : 'npm', script ? [script, ...args] : args, { what: `npm ${args[0]}` });
}

/**
 * Installs what package-lock.json lists, once per content of that file.
 * @returns {Promise<void>}
 */
export async function ensureInstalled() {
  const lock = readFileSync(join(ROOT, 'package-lock.json'));
  const wanted = createHash('sha256').update(lock).update(process.platform).update(process.arch).digest('hex');
  if (existsSync(INSTALLED) && readFileSync(INSTALLED, 'utf8') === wanted) return;
  await step('Installing dependencies', () => npm(['ci', '--no-audit', '--no-fund', '--ignore-scripts', '--prefer-offline']));
  mkdirSync(dirname(INSTALLED), { recursive: true });
  writeFileSync(INSTALLED, wanted);
}

/**
 * Builds all projects, or the given ones with their dependencies. Types are not checked.
 * @param {readonly string[]} [projects]
 * @returns {Promise<void>}
 */
export function ensureBuilt(projects = []) {
  writeFileSync(join(ROOT, '.commit'), `${currentCommit()}\n`);
  const args = ['run-many', '--targets=build', ...(projects.length > 0 ? [`--projects=${projects.join()}`] : [])];
  return step('Building', () => run(process.execPath, [NX, ...args, '--outputStyle=static'], { what: 'the build' }));
}

/**
 * Brings artifacts up to date, with all that they are made from.
 * @param {readonly string[]} names targets of packaging/project.json
 * @returns {Promise<void>}
 */
export function ensureArtifacts(names) {
  const args = ['run-many', `--targets=${names.join()}`, '--projects=packaging', '--outputStyle=static'];
  return step('Packaging', () => run(process.execPath, [NX, ...args], { what: 'packaging' }));
}

/** @returns {string} as `Build.commit` of `@daos/common` */
export function currentCommit() {
  // Without its own history, the checkout may lie in an unrelated repository.
  const args = ['--git-dir=.git', 'describe', '--always', '--dirty', '--abbrev=8', '--exclude=*'];
  return spawnSync('git', args, { cwd: ROOT, encoding: 'utf8' }).stdout?.trim() || 'unknown';
}

/** @returns {{ name: string, version: string, license: string } & Record<string, unknown>} the root `package.json` */
export function rootManifest() {
  return JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
}
