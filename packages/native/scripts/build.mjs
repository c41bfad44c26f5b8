// @ts-check
// The nx target `addon`: builds the addon from source with node-gyp.
import { spawnSync } from 'node:child_process';
import { existsSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { delimiter, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

import { nodeDir } from './headers.mjs';

const ROOT = join(dirname(fileURLToPath(import.meta.url)), '..');

/**
 * @param {string} command
 * @returns {boolean}
 */
function isOnPath(command) {
  if (command.includes('/')) return existsSync(command);
  return (process.env.PATH ?? '').split(delimiter).some((dir) => existsSync(join(dir, command)));
}

/** @returns {string[]} the build tools that this machine lacks */
function missingTools() {
  const [compiler = 'g++'] = (process.env.CXX ?? 'g++').split(' ');
  /** @type {[string, boolean][]} */
  const needed = [
    ['Python 3 (python3)', isOnPath(process.env.PYTHON ?? 'python3')],
    ['make (make)', isOnPath('make')],
    [`a C++ compiler (${compiler})`, isOnPath(compiler) || (!process.env.CXX && (isOnPath('c++') || isOnPath('clang++')))],
  ];
  return needed.filter(([, found]) => !found).map(([name]) => name);
}

/** @returns {number} the exit status */
function main() {
  const missing = missingTools();
  if (missing.length > 0) {
    console.error(
      `The native addon needs ${missing.join(' and ')}: on Debian or Ubuntu, apt-get install python3 make g++; on Fedora, dnf install python3 make gcc-c++.`,
    );
    return 1;
  }
  // make cannot tell that libfabric's headers have been installed since
  rmSync(join(ROOT, 'build/Release/obj.target/daos_native/src/cc/fabric'), { recursive: true, force: true });
  const gyp = createRequire(import.meta.url).resolve('node-gyp/bin/node-gyp.js');
  const nodedir = nodeDir();
  const args = [gyp, 'configure', 'build', '--release', '--jobs=max', '--loglevel=error', ...(nodedir ? [`--nodedir=${nodedir}`] : [])];
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { cwd: ROOT, encoding: 'utf8', maxBuffer: 1 << 26 });
  if (status !== 0) {
    console.error(`${stdout}${stderr}\nThe native addon could not be built (packages/native); the compiler's output is above.`);
    return 1;
  }
  return 0;
}

process.exitCode = main();
