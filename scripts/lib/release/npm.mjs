// @ts-check
// The two npm packages: `daos`, the client library, and `daos-local`, all programs.
import { cpSync, mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';

import { copyAddon, makeLibrary } from '../library.mjs';
import { ROOT, npm, rootManifest } from '../workspace.mjs';
import { strip } from './files.mjs';

/** The fields of the repository's `package.json` that each package takes over. */
const COMMON_FIELDS = ['version', 'license', 'engines'];
const CLIENT_FIELDS = ['name', 'description', 'type', 'main', 'types', 'exports', 'files'];
/** Both depend on the platform. npm installs lmdb's binary for the user's, and our addon comes with its sources. */
const PLATFORM_FILES = /^(node_modules|native|.*\.node)$/;

/** @type {(names: readonly string[]) => object} */
const fieldsOf = (names) => Object.fromEntries(Object.entries(rootManifest()).filter(([name]) => names.includes(name)));

/**
 * @param {string} to
 * @returns {Promise<void>}
 */
export function makeClientPackage(to) {
  return pack(to, 'docs/getting-started/library.md', async (directory) => {
    await makeLibrary({ target: join(directory, 'dist'), types: true });
    return fieldsOf(CLIENT_FIELDS);
  });
}

/**
 * @param {string} programs the trees that `makePrograms` has laid out
 * @param {string} to has the client package, which comes along for the quickstart's programs
 * @returns {Promise<void>}
 */
export function makeLocalPackage(programs, to) {
  return pack(to, 'docs/getting-started/quickstart.md', async (directory) => {
    for (const path of readdirSync(programs).flatMap((tree) => ['bin', 'lib/daos'].map((part) => ({ tree, part })))) {
      const filter = (/** @type {string} */ source) => !PLATFORM_FILES.test(basename(source));
      cpSync(join(programs, path.tree, 'usr', path.part), join(directory, path.part), { recursive: true, filter });
    }
    cpSync(join(to, `daos-${rootManifest().version}.tgz`), join(directory, 'daos.tgz'));
    copyAddon(join(directory, 'lib/daos/native'));
    strip(join(directory, 'lib/daos/native'));
    const { version: lmdb } = JSON.parse(readFileSync(join(ROOT, 'node_modules/lmdb/package.json'), 'utf8'));
    return {
      name: 'daos-local',
      description: 'A complete DAOS system with one command, and all programs of DAOS',
      bin: Object.fromEntries(readdirSync(join(directory, 'bin')).map((name) => [name, `bin/${name}`])),
      dependencies: { lmdb },
    };
  });
}

/**
 * @param {string} to
 * @param {string} readme
 * @param {(directory: string) => Promise<object>} fill lays out the files, and returns the package's own fields
 * @returns {Promise<void>}
 */
async function pack(to, readme, fill) {
  const directory = mkdtempSync(join(tmpdir(), 'daos-pack-'));
  try {
    const manifest = { ...(await fill(directory)), ...fieldsOf(COMMON_FIELDS), os: ['linux'] };
    writeFileSync(join(directory, 'package.json'), `${JSON.stringify(manifest, null, 2)}\n`);
    cpSync(join(ROOT, 'LICENSE'), join(directory, 'LICENSE'));
    cpSync(join(ROOT, readme), join(directory, 'README.md'));
    mkdirSync(to, { recursive: true });
    await npm(['pack', directory, '--pack-destination', to, '--ignore-scripts']);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
