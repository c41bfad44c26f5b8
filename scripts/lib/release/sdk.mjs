// @ts-check
// The C SDK as two packages: what programs need to run, and what is needed to compile them.
import { cpSync, mkdirSync, readdirSync, renameSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';

import { writePkgConfigs } from '../sdk.mjs';
import { strip } from './files.mjs';

const DEBIAN_LIBDIR = `lib/${process.arch === 'arm64' ? 'aarch64' : 'x86_64'}-linux-gnu`;
/** Where the loaders of RHEL and SUSE look. */
export const ARCHIVE_LIBDIR = 'lib64';

/**
 * Lays both out below `work`, each in the directory of its name.
 * @param {string} sdk the prefix of an SDK
 * @param {string} work
 * @param {string} version
 * @param {string} [libdir] below `usr`
 * @returns {{ name: string, summary: string, depends?: string[], recommends?: string[], hasLibraries?: boolean }[]}
 */
export function makeSdkTrees(sdk, work, version, libdir = DEBIAN_LIBDIR) {
  const [runtime, development] = [join(work, 'daos-libs/usr'), join(work, 'daos-devel/usr')];
  // The link to the Node.js of this machine means nothing on another.
  const copy = { recursive: true, verbatimSymlinks: true, filter: (/** @type {string} */ path) => basename(path) !== 'node' };
  cpSync(join(sdk, 'lib/daos'), join(runtime, 'lib/daos'), copy);
  cpSync(join(sdk, 'lib64'), join(runtime, libdir), copy);
  cpSync(join(sdk, 'include'), join(development, 'include'), copy);
  writePkgConfigs(runtime, libdir);
  strip(runtime);
  // libdfs.so and libduns.so have no version, so programs load them by that name.
  const linkerNames = readdirSync(join(runtime, libdir), { withFileTypes: true }).filter(
    (entry) => entry.isSymbolicLink() && entry.name.endsWith('.so'),
  );
  for (const path of [join(libdir, 'pkgconfig'), ...linkerNames.map(({ name }) => join(libdir, name))]) {
    mkdirSync(dirname(join(development, path)), { recursive: true });
    renameSync(join(runtime, path), join(development, path));
  }
  return [
    { name: 'daos-libs', summary: 'libdaos, libdfs, libduns and libgurt', recommends: ['daos-client'], hasLibraries: true },
    {
      name: 'daos-devel',
      summary: 'headers for C programs that use DAOS',
      depends: [`daos-libs (= ${version})`],
      recommends: ['uuid-dev'],
    },
  ];
}
