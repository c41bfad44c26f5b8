// @ts-check
import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** @type {(path: string, content: string | Uint8Array) => void} */
export function write(path, content) {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content);
}

/**
 * Removes the symbols, which are four fifths of their size, from all addons and libraries below a directory.
 * @param {string} directory
 * @returns {void}
 */
export function strip(directory) {
  const binaries = readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && /\.(node|so[.\d]*)$/.test(entry.name))
    .map((entry) => join(entry.parentPath, entry.name));
  if (binaries.length > 0) execFileSync('strip', ['--strip-unneeded', ...binaries]);
}
