// @ts-check
// The Node.js that a release carries: conda-forge's build with the libraries that it loads, as pinned in packaging/node.
import { execFileSync } from 'node:child_process';
import { chmodSync, cpSync, existsSync, readFileSync, realpathSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';

import { NOTICES } from '../notices.mjs';
import { ROOT, fail, run } from '../workspace.mjs';
import { unpackConda } from './conda.mjs';
import { download, readPins } from './downloads.mjs';
import { strip, write } from './files.mjs';

/** @typedef {import('./conda.mjs').CondaPackage} CondaPackage */

/** Below the root of a package. */
export const NODE_PREFIX = 'usr/lib/daos/node';
const NODE_MAJOR = 24;
const PINS = join(ROOT, 'packaging/node');
const PLATFORM = `${process.platform}-${process.arch}`;
/** Where Debian and Ubuntu, RHEL and Fedora, and Arch Linux keep the text. */
const GPL_PATHS = ['/usr/share/common-licenses/GPL-3', '/usr/share/licenses/tar/COPYING', '/usr/share/licenses/spdx/GPL-3.0-only.txt'];
const REMEDY = 'leave out Node.js with "npm run release -- --no-node"';

/**
 * Lays out `bin/node`, its libraries and their licences. Returns its version.
 * @param {string} target
 * @param {string} work a directory for temporary files
 * @returns {Promise<string>}
 */
export async function layOutNode(target, work) {
  const [pins, node] = [join(PINS, `${PLATFORM}.txt`), join(target, 'bin/node')];
  if (existsSync(pins)) await copyPinned(readPins(pins), target, work);
  else copyRunning(target);
  await run('strip', ['--strip-unneeded', node], { what: 'strip' });
  strip(target);
  // This also shows that no library is missing.
  return execFileSync(node, ['--print', 'process.versions.node'], { env: {}, encoding: 'utf8' }).trim();
}

/** @type {(pins: import('./downloads.mjs').Pin[], target: string, work: string) => Promise<void>} */
async function copyPinned(pins, target, work) {
  /** @type {CondaPackage[]} */
  const packages = [];
  for (const file of download(pins, REMEDY)) packages.push(await unpackConda(file, work, `/${NODE_PREFIX}`));
  // The loop also visits what it adds. The binaries find `lib` by their run path; what no package has comes from the host, as glibc does.
  const paths = new Set(['bin/node']);
  for (const path of paths) {
    const source = packages.map(({ root }) => join(root, path)).find(existsSync);
    if (source === undefined) continue;
    cpSync(realpathSync(source), join(target, path));
    // conda's files are writable by their group.
    chmodSync(join(target, path), 0o755);
    const dynamic = execFileSync('readelf', ['--dynamic', source], { encoding: 'utf8' });
    for (const [, library] of dynamic.matchAll(/\(NEEDED\).*\[(.+)\]/g)) paths.add(`lib/${library}`);
  }
  const notices = packages.map((unpacked, i) => noticeOf(unpacked, pins[i]?.url ?? ''));
  write(join(target, NOTICES), ['This directory contains the following third-party software.\n', ...notices].join('\n'));
  write(join(target, 'LICENSE'), `${packages.find(({ name }) => name === 'nodejs')?.licenseTexts.join('\n\n')}\n`);
}

/** @type {(unpacked: CondaPackage, url: string) => string} */
function noticeOf({ name, version, license, licenseTexts }, url) {
  const texts = name === 'nodejs' ? ['See LICENSE.'] : [...licenseTexts];
  if (name === 'libstdcxx') {
    // The package has only the exception to the GPL, which requires its own text and directions to the source.
    const source = `Source: https://ftp.gnu.org/gnu/gcc/gcc-${version}/, built by the recipe in info/recipe of ${basename(url)}.`;
    texts.push(source, gplText());
  }
  const text = texts.join('\n\n') || `Licence text: https://spdx.org/licenses/${license}.html`;
  return `${'='.repeat(80)}\n${name} ${version} (${license})\n${url}\n\n${text}\n`;
}

/** @returns {string} */
function gplText() {
  const path = GPL_PATHS.find(existsSync) ?? fail(`libstdc++ needs the text of the GPL 3: copy it to ${GPL_PATHS[0]}, or ${REMEDY}`);
  return readFileSync(path, 'utf8');
}

/**
 * For a platform without pins.
 * @type {(target: string) => void}
 */
function copyRunning(target) {
  const prefix = join(dirname(process.execPath), '..');
  const places = ['LICENSE', 'share/doc/node/LICENSE', 'share/doc/nodejs/LICENSE', 'share/doc/nodejs/copyright'];
  const licence = places.map((path) => join(prefix, path)).find(existsSync);
  // Node.js of some distributions is spread over many libraries.
  const isSpread = Object.entries(process.config.variables).some(([name, value]) => name.startsWith('node_shared') && value === true);
  if (!process.versions.node.startsWith(`${NODE_MAJOR}.`) || isSpread || licence === undefined) {
    fail(`packaging/node pins no Node.js for ${PLATFORM}: run this with Node.js ${NODE_MAJOR} of nodejs.org, or ${REMEDY}`);
  }
  cpSync(process.execPath, join(target, 'bin/node'));
  cpSync(licence, join(target, 'LICENSE'));
}
