// @ts-check
// The C SDK as two packages: what programs need to run, and what is needed to compile them.
import { mkdirSync, readdirSync, renameSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { makeSdk } from '../sdk.mjs';
import { makeWheel } from '../wheel.mjs';

const LIBDIR = `lib/${process.arch === 'arm64' ? 'aarch64' : 'x86_64'}-linux-gnu`;

/**
 * Lays both out below `work`, each in the directory of its name.
 * @param {string} work
 * @param {string} version
 * @param {readonly string[]} [cflags]
 * @returns {Promise<{ name: string, summary: string, depends?: string[], recommends?: string[], hasLibraries?: boolean }[]>}
 */
export async function makeSdkTrees(work, version, cflags = ['-O2', '-s']) {
  const [runtime, development] = [join(work, 'daos-libs/usr'), join(work, 'daos-devel/usr')];
  await makeSdk(runtime, { libdir: LIBDIR, cflags });
  // libdfs.so and libduns.so have no version, so programs load them by that name.
  const linkerNames = readdirSync(join(runtime, LIBDIR), { withFileTypes: true }).filter(
    (entry) => entry.isSymbolicLink() && entry.name.endsWith('.so'),
  );
  for (const path of ['include', join(LIBDIR, 'pkgconfig'), ...linkerNames.map(({ name }) => join(LIBDIR, name))]) {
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

/**
 * Makes the Python wheel in `directory`, from the libraries that `makeSdkTrees` has laid out.
 * @param {string} work
 * @param {string} directory
 * @returns {Promise<string>} its path
 */
export function makeSdkWheel(work, directory) {
  return makeWheel(join(work, 'daos-libs/usr'), LIBDIR, directory);
}
