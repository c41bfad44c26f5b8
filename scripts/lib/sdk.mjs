// @ts-check
// Builds the C SDK from bindings/c: headers and stubs from the table, the libraries, and the bundle of the bridge.
import { execFile } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, isAbsolute, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';

import { bundleScript } from './bundle.mjs';
import { ROOT, fail } from './workspace.mjs';

const SOURCES = join(ROOT, 'bindings/c');
const API_VERSION = '2.8.0';
const WARNINGS = ['-Wall', '-Wextra', '-Wno-unused-parameter', '-Wshadow'];

/**
 * In the order in which they are linked. `headers`: those that it implements. Two are empty: build scripts of applications probe for them.
 * @type {{ name: string, version?: string, headers?: RegExp, needs: string[] }[]}
 */
const LIBRARIES = [
  { name: 'gurt', version: '4.9.0', headers: /^(gurt\/|daos_errno)/, needs: [] },
  { name: 'cart', version: '4.9.0', needs: ['gurt'] },
  { name: 'daos_common', needs: ['gurt'] },
  { name: 'daos', version: API_VERSION, headers: /^daos(?!_errno|_fs|_uns|\/tests_lib)/, needs: ['gurt'] },
  { name: 'daos_tests', headers: /^daos\/tests_lib/, needs: [] },
  { name: 'dfs', headers: /^daos_fs/, needs: ['daos', 'gurt'] },
  { name: 'duns', headers: /^daos_uns/, needs: ['daos', 'gurt'] },
];

/** @type {(directory: string, extension: string) => string[]} */
const filesIn = (directory, extension) =>
  readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith(extension));

/** @type {(path: string, text: string) => void} */
function write(path, text) {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
}

/**
 * Writes the public headers to `include`, and the libraries' generated sources to `work`.
 * @param {string} include
 * @param {string} work
 * @returns {Promise<void>}
 */
export async function generateSources(include, work) {
  const { publicHeader, privateHeaders, librarySource } = await import(pathToFileURL(join(SOURCES, 'dist/src/generate/sources.js')).href);
  const all = filesIn(join(SOURCES, 'include'), '.h');
  for (const header of all) write(join(include, header), publicHeader(header, readFileSync(join(SOURCES, 'include', header), 'utf8')));
  for (const [name, text] of Object.entries(privateHeaders())) write(join(work, name), text);
  for (const { name, headers } of LIBRARIES)
    write(join(work, `${name}.c`), headers ? librarySource(all.filter((header) => headers.test(header))) : '');
}

/**
 * Puts `include`, `lib64` with the libraries and their pkg-config files, and `lib/daos/bridge` below `prefix`.
 * @param {string} prefix
 * @param {{ sanitize?: boolean | undefined }} [options] for tests: with AddressSanitizer, UndefinedBehaviorSanitizer and -Werror
 * @returns {Promise<void>}
 */
export async function makeSdk(prefix, { sanitize = false } = {}) {
  const cflags = sanitize ? ['-g', '-fsanitize=address,undefined', '-fno-sanitize-recover', '-Werror'] : ['-O2', '-g'];
  const work = mkdtempSync(join(tmpdir(), 'daos-sdk-'));
  removeSdk(prefix);
  try {
    await generateSources(join(prefix, 'include'), work);
    writePkgConfigs(prefix, 'lib64');
    writeApiVersion(join(prefix, 'lib64'), API_VERSION);
    for (const library of LIBRARIES) {
      await link(library, join(prefix, 'lib64'), work, [`-I${join(prefix, 'include')}`, ...cflags]).catch((error) =>
        fail(`cannot build the SDK, which needs a C compiler: ${error.message}`),
      );
    }
    await addBridge(join(prefix, 'lib/daos/bridge'));
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}

/**
 * @param {string} prefix
 * @param {string} libdir relative to `prefix`
 * @returns {void}
 */
export function writePkgConfigs(prefix, libdir) {
  for (const library of LIBRARIES) writePkgConfig(library, prefix, libdir);
}

/**
 * DAOS's pydaos.raw reads from this file which `libdaos.so.VERSION` it loads.
 * @param {string} directory of the libraries
 * @param {string} version
 * @returns {void}
 */
export function writeApiVersion(directory, version) {
  write(join(directory, 'daos/API_VERSION'), `${version}\n`);
}

/**
 * Removes the libraries of an earlier build, and nothing else: the prefix may be shared with other software.
 * @param {string} prefix
 * @returns {void}
 */
function removeSdk(prefix) {
  const directory = join(prefix, 'lib64');
  const isOurs = (/** @type {string} */ file) => LIBRARIES.some(({ name }) => file.startsWith(`lib${name}.so`));
  for (const file of existsSync(directory) ? readdirSync(directory).filter(isOurs) : []) rmSync(join(directory, file));
}

/** @type {(library: (typeof LIBRARIES)[number], directory: string, work: string, cflags: readonly string[]) => Promise<void>} */
async function link({ name, version, headers, needs }, directory, work, cflags) {
  const plain = `lib${name}.so`;
  const [file, soname] = version ? [`${plain}.${version}`, `${plain}.${Number.parseInt(version, 10)}`] : [plain, plain];
  const own = headers ? filesIn(join(SOURCES, 'lib', name), '.c').map((source) => join(SOURCES, 'lib', name, source)) : [];
  await promisify(execFile)(process.env['CC'] ?? 'cc', [
    ...['-std=gnu11', '-D_GNU_SOURCE', '-fPIC', '-shared', '-pthread', '-fno-semantic-interposition', ...WARNINGS, ...cflags],
    ...[`-I${work}`, `-I${join(SOURCES, 'lib/daos')}`, ...own, join(work, `${name}.c`), '-o', join(directory, file)],
    // A library stays loaded: its fork handlers and the calls in flight outlive a dlclose.
    `-Wl,-soname,${soname},-rpath,$ORIGIN,-z,nodelete,--no-as-needed`,
    ...['-Xlinker', `--version-script=${join(SOURCES, 'lib/exports.map')}`],
    ...[`-L${directory}`, ...needs.map((needed) => `-l${needed}`), '-ldl'],
    ...(name === 'daos' ? await uuidLibrary() : []),
  ]);
  if (!version) return;
  symlinkSync(file, join(directory, soname));
  symlinkSync(soname, join(directory, plain));
}

/**
 * DAOS's libdaos needs libuuid, and programs such as mpifileutils rely on that to link. Empty where it is not installed.
 * @returns {Promise<string[]>}
 */
async function uuidLibrary() {
  const path = (await promisify(execFile)(process.env['CC'] ?? 'cc', ['-print-file-name=libuuid.so.1'])).stdout.trim();
  return isAbsolute(path) ? [path] : [];
}

/**
 * Its paths are relative to itself, so the SDK can be moved.
 * @type {(library: (typeof LIBRARIES)[number], prefix: string, libdir: string) => void}
 */
function writePkgConfig({ name, version = API_VERSION, needs }, prefix, libdir) {
  const lines = [
    `prefix=\${pcfiledir}/..${libdir.replace(/[^/]+/g, '..').replace(/^/, '/')}`,
    `libdir=\${prefix}/${libdir}`,
    '',
    `Name: ${name}`,
    `Description: lib${name} of DAOS`,
    `Version: ${version}`,
    'Cflags: -I${prefix}/include',
    `Libs: -L\${libdir} -Wl,-rpath,\${libdir} ${[name, ...needs].map((library) => `-l${library}`).join(' ')}`,
  ];
  write(join(prefix, libdir, 'pkgconfig', `${name}.pc`), `${lines.join('\n')}\n`);
}

/** @type {(directory: string) => Promise<void>} */
async function addBridge(directory) {
  await bundleScript(directory, join(SOURCES, 'dist/src/bridge/main.js'));
  cpSync(join(SOURCES, 'lib/daos_bridge'), join(directory, 'daos_bridge'));
  cpSync(join(ROOT, 'packaging/start.mjs'), join(directory, 'start.mjs'));
  cpSync(join(SOURCES, 'dist/src/bridge/load.js'), join(directory, 'index.js'));
  cpSync(
    join(ROOT, 'packages/native/build/Release/daos_native.node'),
    join(directory, 'native', `${process.platform}-${process.arch}.node`),
  );
  write(join(directory, 'package.json'), '{ "type": "module" }\n');
  // Applications run with a PATH of their own, under mpiexec for example.
  symlinkSync(process.execPath, join(directory, 'node'));
  const env = { ...process.env, DAOS_NODE: process.execPath, NODE_OPTIONS: '' };
  await promisify(execFile)(join(directory, 'daos_bridge'), ['--write-cache'], { env });
}
