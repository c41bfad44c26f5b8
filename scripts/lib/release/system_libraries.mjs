// @ts-check
// The versions of the C and C++ libraries that a package needs. They depend on the machine that compiled each binary, so they are read
// from the symbol versions in the binaries themselves.
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

/**
 * The GCC release that introduced each `GLIBCXX_3.4.N` (libstdc++ manual, "ABI Policy and Guidelines"), by its lowest N.
 * @type {[number, number][]}
 */
const GCC_OF_GLIBCXX = [
  [34, 15],
  [33, 14],
  [31, 13],
  [30, 12],
  [29, 11],
  [26, 9],
  [25, 8],
  [23, 7],
  [22, 6],
  [0, 5],
];

/**
 * @param {string} root the files of a package
 * @returns {string[]} Debian dependencies; none for a package without binaries
 */
export function systemLibrariesOf(root) {
  const files = readdirSync(root, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  const binaries = files
    .map((entry) => readFileSync(join(entry.parentPath, entry.name)))
    .filter((content) => content.subarray(0, 4).toString('latin1') === '\x7fELF')
    .map((content) => content.toString('latin1'));
  /** @type {(pattern: RegExp) => number} */
  const highest = (pattern) => Math.max(...binaries.flatMap((text) => [...text.matchAll(pattern)].map(([, minor]) => Number(minor))));
  const glibc = highest(/\0GLIBC_2\.(\d+)/g);
  const carriesGlibcxx = files.some(({ name }) => name === 'libstdc++.so.6');
  const glibcxx = carriesGlibcxx ? -1 : highest(/\0GLIBCXX_3\.4\.(\d+)/g);
  const [, gcc] = GCC_OF_GLIBCXX.find(([lowest]) => glibcxx >= lowest) ?? [];
  const uuid = binaries.some((text) => text.includes('\0libuuid.so.1\0')) ? ['libuuid1'] : [];
  return [...(glibc >= 0 ? [`libc6 (>= 2.${glibc})`] : []), ...(gcc === undefined ? [] : [`libstdc++6 (>= ${gcc})`]), ...uuid];
}
