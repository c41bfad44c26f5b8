// Lays out the files of a package as they are going to be on a machine.
import { spawnSync } from 'node:child_process';
import { chmodSync, cpSync, existsSync, mkdirSync, readFileSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join, relative } from 'node:path';

import { bundleProgram } from '../bundle.mjs';
import { ROOT } from '../workspace.mjs';
import { writeCompletions, writeManuals } from './manual.mjs';

const LIB = 'usr/lib/daos';
/** `daos_server` finds the engine where the workspace has it. */
const ENGINE_FOLDER = `${LIB}/node_modules/@daos/engine-app`;
const ENGINE_START = 'bin/daos_engine.mjs';
const START = 'start.mjs';
const PACKAGING = join(ROOT, 'packaging');

export async function makeTree(root, { name, programs, needsLmdb }, version) {
  const files = join(PACKAGING, name.replace('daos-', ''));
  cpSync(files, root, { recursive: true });
  for (const program of programs) await addProgram(root, name, program);
  if (needsLmdb) addPackage(join(root, LIB, 'node_modules'), 'lmdb', ROOT);
  const docs = join(root, 'usr/share/doc', name);
  mkdirSync(docs, { recursive: true });
  cpSync(join(ROOT, 'LICENSE'), join(docs, 'copyright'));
  for (const { app } of programs) write(join(root, LIB, app, 'package.json'), `{ "type": "module", "version": "${version}" }\n`);
  await writeManuals(root, programs, version);
  await writeCompletions(root, programs);
}

/** `owner`: the package, whose programs share one addon. */
async function addProgram(root, owner, { name, app, entryPoints }) {
  const isEngine = name === 'daos_engine';
  // As deep as in the workspace: programs look for the package.json of their app.
  const folder = isEngine ? join(ENGINE_FOLDER, 'dist/bundle') : join(LIB, app, 'dist/bundle', name);
  const bundle = join(root, folder);
  await bundleProgram(bundle, entryPoints, { portable: true });
  cpSync(join(PACKAGING, START), join(bundle, START));
  const addon = join(root, LIB, `${owner}.node`);
  if (!existsSync(addon)) cpSync(join(ROOT, 'packages/native/build/Release/daos_native.node'), addon);
  mkdirSync(join(bundle, 'native'));
  symlinkSync(relative(join(bundle, 'native'), addon), join(bundle, 'native', `${process.platform}-${process.arch}.node`));
  if (isEngine) {
    write(join(root, ENGINE_FOLDER, 'package.json'), '{ "type": "module" }\n');
    write(join(root, ENGINE_FOLDER, ENGINE_START), `import '../dist/bundle/${START}';\n`);
  }
  const starter = readFileSync(join(PACKAGING, 'program.sh'), 'utf8');
  const start = join(folder.slice(LIB.length + 1), START);
  write(join(root, 'usr/bin', name), starter.replaceAll('PROGRAM', name).replace('START', start));
  chmodSync(join(root, 'usr/bin', name), 0o755);
  if (!name.startsWith('mount.')) return;
  // where mount(8) looks for its helpers
  mkdirSync(join(root, 'usr/sbin'), { recursive: true });
  symlinkSync(`../bin/${name}`, join(root, 'usr/sbin', name));
}

/** Copies an installed package with all that it depends on: what runs, not what it was made of. */
function addPackage(target, name, from) {
  if (existsSync(join(target, name))) return;
  const source = folderOf(name, from);
  if (source === undefined) return;
  cpSync(source, join(target, name), { recursive: true, dereference: true, filter: isNeeded });
  strip(join(target, name));
  const { dependencies = {}, optionalDependencies = {} } = JSON.parse(readFileSync(join(source, 'package.json'), 'utf8'));
  for (const needed of Object.keys({ ...dependencies, ...optionalDependencies })) addPackage(target, needed, source);
}

/** Addons come with the names of all that is in them, which only debuggers read and which are four fifths of their size. */
function strip(folder) {
  const addons = readdirSync(folder).filter((name) => name.endsWith('.node'));
  if (addons.length > 0) spawnSync('strip', ['--strip-unneeded', ...addons], { cwd: folder, stdio: 'ignore' });
}

/** Hidden files are what an author has left behind. */
const NOT_NEEDED =
  /\/(node_modules|dependencies|src|tests?|assets|tools|test\.js|\.[^/]*)$|\.(map|md|[cm]?ts|gyp|gypi|cc|h|c)$|musl\.node$|\.min\.js$/;

function isNeeded(path) {
  return !NOT_NEEDED.test(path.slice(path.lastIndexOf('/node_modules/') + '/node_modules/'.length));
}

/** undefined for a package for another platform. */
function folderOf(name, from) {
  for (const folder of createRequire(join(from, 'package.json')).resolve.paths(name) ?? []) {
    if (existsSync(join(folder, name, 'package.json'))) return join(folder, name);
  }
  return undefined;
}

export function write(path, text) {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
}

export function namesIn(folder) {
  return existsSync(folder) ? readdirSync(folder) : [];
}
