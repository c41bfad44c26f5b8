// @ts-check
// Unpacks conda packages without conda. A package is a zip file of two archives: `info-*.tar.zst` and `pkg-*.tar.zst`.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';

import { fail, run } from '../workspace.mjs';

/**
 * @typedef {object} CondaPackage
 * @property {string} name
 * @property {string} version
 * @property {string} license an SPDX expression
 * @property {string[]} licenseTexts
 * @property {string} root its files
 */

/**
 * @param {string} file
 * @param {string} work gets a directory for the package
 * @param {string} prefix where the binaries will be installed
 * @returns {Promise<CondaPackage>}
 */
export async function unpackConda(file, work, prefix) {
  for (const program of ['unzip', 'zstd']) {
    if (spawnSync(program, ['-h']).error) fail(`${basename(file)} cannot be unpacked without the program ${program}: install it`);
  }
  const root = join(work, basename(file, '.conda'));
  mkdirSync(root, { recursive: true });
  await run('unzip', ['-q', file, '*.tar.zst', '-d', root], { what: `unpacking ${file}` });
  for (const archive of readdirSync(root)) {
    await run('tar', ['-C', root, '--no-same-owner', '-I', 'zstd', '-xf', join(root, archive)], { what: `unpacking ${file}` });
  }
  /** @type {{ paths: { _path: string, file_mode?: string, prefix_placeholder?: string }[] }} */
  const { paths } = JSON.parse(readFileSync(join(root, 'info/paths.json'), 'utf8'));
  for (const { _path: path, file_mode: mode, prefix_placeholder: placeholder } of paths) {
    if (placeholder && mode === 'binary') relocate(join(root, path), placeholder, prefix);
  }
  /** @type {{ name: string, version: string, license: string }} */
  const { name, version, license } = JSON.parse(readFileSync(join(root, 'info/index.json'), 'utf8'));
  const licenseTexts = ['info/licenses', 'share/licenses']
    .filter((directory) => existsSync(join(root, directory)))
    .flatMap((directory) => readdirSync(join(root, directory), { recursive: true, withFileTypes: true }))
    .filter((entry) => entry.isFile())
    .map((entry) => readFileSync(join(entry.parentPath, entry.name), 'utf8').trim());
  return { name, version, license, licenseTexts, root };
}

/**
 * Replaces the build directory in the C strings of a binary, and pads them to their old length. Otherwise OpenSSL would load its
 * configuration and modules from below /home/conda, which any account of that name could fill.
 * @type {(file: string, placeholder: string, prefix: string) => void}
 */
function relocate(file, placeholder, prefix) {
  const content = readFileSync(file);
  for (let start = content.indexOf(placeholder); start >= 0; start = content.indexOf(placeholder, start + 1)) {
    const end = content.indexOf(0, start);
    const text = content.toString('latin1', start, end).replaceAll(placeholder, prefix);
    content.fill(0, start, end).write(text, start, 'latin1');
  }
  writeFileSync(file, content);
}
