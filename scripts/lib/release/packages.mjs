// @ts-check
// What machines install: Debian packages and archives, from trees that are laid out already.
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { rootManifest, run } from '../workspace.mjs';
import { PACKAGES } from './contents.mjs';
import { hasDpkg, makeDeb } from './deb.mjs';
import { linkDuplicates } from './files.mjs';
import { NODE_PREFIX, layOutNode } from './node.mjs';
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
 * Adds the pinned Node.js, which the programs prefer: one more Debian package, and the archive of `makePackages` with it.
 * @param {string | undefined} sdk its prefix
 * @param {Destination} destination
 * @returns {Promise<void>}
 */
export function makeNodePackages(sdk, { to, quick }) {
  return inWorkDirectory(to, async (work) => {
    const root = join(work, 'daos-node');
    const nodeVersion = await layOutNode(join(root, NODE_PREFIX), join(work, 'conda'));
    if (sdk !== undefined) {
      // The SDK's own code cache fits only the Node.js that built it.
      const env = { ...process.env, DAOS_NODE: join(root, NODE_PREFIX, 'bin/node'), NODE_OPTIONS: '' };
      execFileSync(join(sdk, 'lib/daos/bridge/daos_bridge'), ['--write-cache', '--beside-node'], { env });
    }
    if (!quick) {
      await run('tar', ['-C', work, '-xzf', join(to, `${TOP}.tar.gz`)], { what: 'tar' });
      cpSync(root, join(work, TOP), COPY);
      await archive(work, join(to, `${TOP}-with-node.tar.gz`));
    }
    const definition = { name: 'daos-node', summary: `Node.js ${nodeVersion} for the programs of DAOS` };
    if (hasDpkg()) makeDeb(root, definition, version, to, { quick });
  });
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
