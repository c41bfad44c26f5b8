// @ts-check
// What machines install: Debian packages and archives, from trees that are laid out already.
import { cpSync, existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';

import { fail, rootManifest, run } from '../workspace.mjs';
import { PACKAGES } from './contents.mjs';
import { hasDpkg, makeDeb } from './deb.mjs';
import { linkDuplicates } from './files.mjs';
import { ARCHIVE_LIBDIR, makeSdkTrees } from './sdk.mjs';

/** @typedef {{ to: string, quick?: boolean | undefined }} Destination `quick`: uncompressed Debian packages, and no archive beside them */

const { version } = rootManifest();
/** The top directory of an archive. */
const TOP = `daos-${version}-${process.platform}-${process.arch}`;
const COPY = { recursive: true, verbatimSymlinks: true };

/**
 * The packages of all programs and, with `sdk`, of the C libraries, and one archive of the same.
 * @param {string} programs the trees that `makePrograms` has laid out
 * @param {string | undefined} sdk its prefix
 * @param {Destination} destination
 * @returns {Promise<void>}
 */
export function makePackages(programs, sdk, { to, quick }) {
  return inWorkDirectory(to, async (work) => {
    for (const { name } of PACKAGES) for (const tree of [name, TOP]) cpSync(join(programs, name), join(work, tree), COPY);
    if (hasDpkg()) {
      const definitions = [...PACKAGES, ...(sdk === undefined ? [] : makeSdkTrees(sdk, work, version))];
      for (const definition of definitions) makeDeb(join(work, definition.name), definition, version, to, { quick });
      if (quick) return;
    }
    const trees = sdk === undefined ? [] : makeSdkTrees(sdk, join(work, 'archive'), version, ARCHIVE_LIBDIR);
    for (const { name } of trees) cpSync(join(work, 'archive', name), join(work, TOP), COPY);
    linkDuplicates(join(work, TOP, 'usr/lib/daos'));
    await archive(work, join(to, `${TOP}.tar.gz`));
  });
}

/**
 * Adds this Node.js, which the programs prefer: one more Debian package, and the archive of `makePackages` with it.
 * @param {Destination} destination
 * @returns {Promise<void>}
 */
export function makeNodePackages({ to, quick }) {
  checkNodeAlone();
  return inWorkDirectory(to, async (work) => {
    const root = join(work, 'daos-node');
    const target = join(root, 'usr/lib/daos/node');
    cpSync(process.execPath, join(target, 'bin/node'));
    await run('strip', ['--strip-unneeded', join(target, 'bin/node')], { what: 'strip' });
    cpSync(nodeLicence(), join(target, 'LICENSE'));
    if (!quick) {
      await run('tar', ['-C', work, '-xzf', join(to, `${TOP}.tar.gz`)], { what: 'tar' });
      cpSync(root, join(work, TOP), COPY);
      await archive(work, join(to, `${TOP}-with-node.tar.gz`));
    }
    const definition = { name: 'daos-node', summary: `Node.js ${process.versions.node} for the programs of DAOS` };
    if (hasDpkg()) makeDeb(root, definition, version, to, { quick });
  });
}

/**
 * Node.js of some distributions is spread over many libraries.
 * @returns {void}
 */
function checkNodeAlone() {
  const isSpread = Object.entries(process.config.variables).some(([name, value]) => name.startsWith('node_shared') && value === true);
  if (isSpread) fail('this Node.js needs libraries of this machine: run this with one of nodejs.org, or leave it out with --no-node');
}

/** @returns {string} */
function nodeLicence() {
  const prefix = join(dirname(process.execPath), '..');
  const places = ['LICENSE', 'share/doc/node/LICENSE', 'share/doc/nodejs/LICENSE', 'share/doc/nodejs/copyright'];
  const found = places.map((path) => join(prefix, path)).find(existsSync);
  return found ?? fail(`the licence of Node.js is not in ${prefix}: run this with one of nodejs.org, or leave it out with --no-node`);
}

/**
 * Files without their directories: unpacked over a root directory, it leaves the permissions of what is there.
 * @type {(work: string, file: string) => Promise<void>}
 */
function archive(work, file) {
  const list = `find "$1" ! -type d -print0 | tar --null --files-from=- --owner=0 --group=0 --numeric-owner -czf "$2"`;
  return run('sh', ['-c', `cd "$0" && ${list}`, work, TOP, file], { what: 'tar' });
}

/** @type {(to: string, make: (work: string) => Promise<void>) => Promise<void>} */
async function inWorkDirectory(to, make) {
  mkdirSync(to, { recursive: true });
  const work = mkdtempSync(join(tmpdir(), 'daos-release-'));
  try {
    await make(work);
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}
