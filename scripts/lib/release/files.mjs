// @ts-check
import { execFileSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { linkSync, mkdirSync, readFileSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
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
  const binaries = filesBelow(directory).filter((path) => /\.(node|so[.\d]*)$/.test(path));
  if (binaries.length > 0) execFileSync('strip', ['--strip-unneeded', ...binaries]);
}

/**
 * Makes hard links of the files below a directory that have the same mode and content, such as the chunks that several bundles have.
 * @param {string} directory
 * @returns {void}
 */
export function linkDuplicates(directory) {
  /** @type {Map<string, string>} */
  const originals = new Map();
  for (const path of filesBelow(directory)) {
    const key = `${statSync(path).mode} ${hash('sha256', readFileSync(path))}`;
    const original = originals.get(key);
    if (original === undefined) originals.set(key, path);
    else {
      rmSync(path);
      linkSync(original, path);
    }
  }
}

/** @type {(directory: string) => string[]} */
function filesBelow(directory) {
  return readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name));
}
