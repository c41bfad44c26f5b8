// @ts-check
// Makes the wheel of pydaos: the Python sources of bindings/python, with the libraries and the bridge of an SDK inside the package.
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, readdirSync, realpathSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';

import { strip } from './release/files.mjs';
import { writeApiVersion } from './sdk.mjs';
import { ROOT, rootManifest } from './workspace.mjs';

const DAOS_SOVERSION = '2';
/** By their sonames, because a wheel cannot hold symbolic links. Only DAOS's pydaos.raw loads the last two. */
const LIBRARIES = ['libgurt.so.4', `libdaos.so.${DAOS_SOVERSION}`, 'libdfs.so', 'libduns.so', 'libdaos_common.so', 'libdaos_tests.so'];
const BRIDGE = 'lib/daos/bridge';
/** ctypes ties it to no version of Python. */
const TAG = `py3-none-linux_${process.arch === 'arm64' ? 'aarch64' : 'x86_64'}`;

/**
 * @param {string} prefix of an SDK
 * @param {string} directory where the wheel is put
 * @returns {Promise<string>} its path
 */
export async function makeWheel(prefix, directory) {
  const { version, license } = rootManifest();
  const wheel = join(directory, `pydaos-${version}-${TAG}.whl`);
  const info = `pydaos-${version}.dist-info`;
  const work = mkdtempSync(join(tmpdir(), 'daos-wheel-'));
  try {
    const sdk = join(work, 'pydaos/_sdk');
    cpSync(join(ROOT, 'bindings/python/pydaos'), join(work, 'pydaos'), { recursive: true, filter: except('__pycache__') });
    // The link to the Node.js of this machine means nothing on another.
    cpSync(join(prefix, BRIDGE), join(sdk, BRIDGE), { recursive: true, filter: except('node') });
    for (const name of LIBRARIES) cpSync(realpathSync(join(prefix, 'lib64', name)), join(sdk, 'lib64', name));
    writeApiVersion(join(sdk, 'lib64'), DAOS_SOVERSION);
    strip(sdk);
    cpSync(join(ROOT, 'LICENSE'), join(work, info, 'LICENSE'));
    for (const [name, lines] of Object.entries(metadataOf(version, license))) writeLines(join(work, info, name), lines);
    const files = readdirSync(work, { recursive: true, encoding: 'utf8' }).filter((path) => statSync(join(work, path)).isFile());
    writeLines(join(work, info, 'RECORD'), [...files.map((path) => recordOf(work, path)), `${info}/RECORD,,`]);
    mkdirSync(directory, { recursive: true });
    // The build needs python3 anyway, for node-gyp. Its archiver keeps the mode of the bridge's launcher.
    await promisify(execFile)('python3', ['-m', 'zipfile', '--create', wheel, 'pydaos', info], { cwd: work });
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
  return wheel;
}

/** @type {(version: string, license: string) => Record<string, string[]>} */
function metadataOf(version, license) {
  return {
    METADATA: [
      'Metadata-Version: 2.1',
      'Name: pydaos',
      `Version: ${version}`,
      'Summary: DAOS for Python: dictionaries, NumPy arrays, transactions, an fsspec file system and PyTorch datasets',
      `License: ${license}`,
      'Classifier: Typing :: Typed',
      'Requires-Python: >=3.9',
      ...['numpy', 'fsspec', 'torch'].flatMap((name) => [`Provides-Extra: ${name}`, `Requires-Dist: ${name}; extra == "${name}"`]),
    ],
    WHEEL: ['Wheel-Version: 1.0', 'Generator: daos', 'Root-Is-Purelib: false', `Tag: ${TAG}`],
    'entry_points.txt': ['[fsspec.specs]', 'daos = pydaos.fs:DaosFileSystem'],
  };
}

/** @type {(directory: string, path: string) => string} */
function recordOf(directory, path) {
  const bytes = readFileSync(join(directory, path));
  return `${path},sha256=${createHash('sha256').update(bytes).digest('base64url')},${bytes.length}`;
}

/** @type {(name: string) => (path: string) => boolean} */
function except(name) {
  return (path) => basename(path) !== name;
}

/** @type {(path: string, lines: readonly string[]) => void} */
function writeLines(path, lines) {
  writeFileSync(path, `${lines.join('\n')}\n`);
}
