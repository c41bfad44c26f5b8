// Lays out the files of a package as they are going to be on a machine.
import { chmodSync, cpSync, existsSync, mkdirSync, readFileSync, readdirSync, realpathSync, rmSync, statSync, symlinkSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, relative } from 'node:path';

import { bundleProgram } from '../bundle.mjs';
import { NOTICES, writeNotices } from '../notices.mjs';
import { ROOT, currentCommit, rootManifest } from '../workspace.mjs';
import { PACKAGES } from './contents.mjs';
import { strip, write } from './files.mjs';
import { writeCompletions, writeManuals } from './manual.mjs';

const LIB = 'usr/lib/daos';
const START = 'start.mjs';
const PACKAGING = join(ROOT, 'packaging');

/**
 * Replaces `directory` with one tree for each package of programs.
 * @param {string} directory
 * @returns {Promise<void>}
 */
export async function makePrograms(directory) {
  rmSync(directory, { recursive: true, force: true });
  for (const definition of PACKAGES) await makeTree(join(directory, definition.name), definition, rootManifest().version);
}

async function makeTree(root, { name, programs, needsLmdb }, version) {
  const files = join(PACKAGING, name.replace('daos-', ''));
  // the alert rules are a link into the Helm chart, which cannot read files outside its directory
  for (const path of existsSync(files) ? readdirSync(files, { recursive: true, encoding: 'utf8' }) : []) {
    if (statSync(join(files, path)).isFile()) cpSync(realpathSync(join(files, path)), join(root, path));
  }
  for (const program of programs) {
    await addCode(root, program, programs);
    addProgram(root, name, program.name, version);
  }
  const modules = join(root, LIB, 'node_modules');
  if (needsLmdb) writeNotices(modules, addPackage(modules, 'lmdb', ROOT));
  strip(root);
  writeCopyright(root, name);
  await writeManuals(root, programs, version);
  await writeCompletions(root, programs);
}

/**
 * @param {string} root
 * @param {string} name of the package
 * @returns {void}
 */
export function writeCopyright(root, name) {
  const others = `Third-party code has its notices beside it, in the files ${NOTICES} and LICENSE below /${LIB}.`;
  write(join(root, 'usr/share/doc', name, 'copyright'), `${readFileSync(join(ROOT, 'LICENSE'), 'utf8')}\n${others}\n`);
}

/**
 * The programs of one app share the bundle of the first.
 * @typedef {{ name: string, app: string, entryPoints: import('../bundle.mjs').EntryPoints }} Program
 * @param {string} root
 * @param {Program} program
 * @param {Program[]} programs all of the package
 * @returns {Promise<void>}
 */
async function addCode(root, program, programs) {
  const [first = program, ...others] = programs.filter(({ app }) => app === program.app);
  const bundle = join(root, LIB, program.name);
  if (program !== first) return write(join(bundle, 'index.js'), `import '../${first.name}/${program.name}.js';\n`);
  const shared = Object.fromEntries(others.map(({ name, entryPoints }) => [name, entryPoints['index'] ?? '']));
  await bundleProgram(bundle, { ...program.entryPoints, ...shared }, { portable: true });
}

/** `owner`: the package, whose programs share one addon. `installation.ts` of `@daos/common` relies on this layout. */
function addProgram(root, owner, name, version) {
  const bundle = join(root, LIB, name);
  cpSync(join(PACKAGING, START), join(bundle, START));
  write(join(bundle, 'package.json'), `${JSON.stringify({ name: 'daos', version, type: 'module' })}\n`);
  write(join(bundle, '.commit'), `${currentCommit()}\n`);
  const addon = join(root, LIB, `${owner}.node`);
  if (!existsSync(addon)) cpSync(join(ROOT, 'packages/native/build/Release/daos_native.node'), addon);
  mkdirSync(join(bundle, 'native'));
  symlinkSync(relative(join(bundle, 'native'), addon), join(bundle, 'native', `${process.platform}-${process.arch}.node`));
  const starter = readFileSync(join(PACKAGING, 'program.sh'), 'utf8');
  write(join(root, 'usr/bin', name), starter.replaceAll('PROGRAM', name).replace('START', join(name, START)));
  chmodSync(join(root, 'usr/bin', name), 0o755);
  if (!name.startsWith('mount.')) return;
  // where mount(8) looks for its helpers
  mkdirSync(join(root, 'usr/sbin'), { recursive: true });
  symlinkSync(`../bin/${name}`, join(root, 'usr/sbin', name));
}

/** Copies an installed package with all that it depends on: what runs, not what it was made of. Returns their directories. */
function addPackage(target, name, from) {
  const source = folderOf(name, from);
  if (source === undefined || existsSync(join(target, name))) return [];
  cpSync(source, join(target, name), { recursive: true, dereference: true, filter: isNeeded });
  const { dependencies = {}, optionalDependencies = {} } = JSON.parse(readFileSync(join(source, 'package.json'), 'utf8'));
  return [source, ...Object.keys({ ...dependencies, ...optionalDependencies }).flatMap((needed) => addPackage(target, needed, source))];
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
