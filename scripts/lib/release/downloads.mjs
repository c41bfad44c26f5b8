// @ts-check
// Files that a release takes from the network. Each is pinned by its SHA-256, and is downloaded once per user.
import { spawnSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { homedir } from 'node:os';
import { basename, join, resolve } from 'node:path';

import { fail } from '../workspace.mjs';

/** @typedef {{ url: string, sha256: string }} Pin */

/** A stalled connection must not hang a build. */
const CURL_LIMITS = ['--connect-timeout', '20', '--speed-limit', '1000', '--speed-time', '60', '--retry', '2'];

/**
 * Reads lines of `URL#SHA256`, as in conda's explicit lock files.
 * @param {string} file
 * @returns {Pin[]}
 */
export function readPins(file) {
  const lines = readFileSync(file, 'utf8').split('\n');
  return lines
    .filter((line) => /^[^#@]/.test(line))
    .map((line) => {
      const [, url, sha256] = /^(\S+)#([0-9a-f]{64})$/.exec(line) ?? [];
      return url && sha256 ? { url, sha256 } : fail(`${file}: "${line}" is not URL#SHA256`);
    });
}

/**
 * Returns the path of each file. Its hash is checked on every use, because users also copy files into the directory.
 * @param {readonly Pin[]} pins
 * @param {string} remedy for a host that cannot download
 * @returns {string[]}
 */
export function download(pins, remedy) {
  const cacheHome = process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache');
  const directory = resolve(process.env['DAOS_DOWNLOADS'] || join(cacheHome, 'daos/downloads'));
  /** @type {(pin: Pin) => string} */
  const pathOf = ({ url }) => join(directory, basename(url));
  mkdirSync(directory, { recursive: true });
  return pins.map((pin) => {
    const path = pathOf(pin);
    if (existsSync(path)) return matches(path, pin) ? path : fail(`${path} does not have the SHA-256 ${pin.sha256}: remove it`);
    const problem = fetchFile(pin, path);
    if (problem === undefined) return path;
    const missing = pins.filter((other) => !existsSync(pathOf(other))).map(({ url }) => `\n  ${url}`);
    return fail(
      `cannot download ${pin.url}: ${problem}\nCopy these files into ${directory} (DAOS_DOWNLOADS), or ${remedy}:${missing.join('')}`,
    );
  });
}

/**
 * Uses curl because Node.js 20 ignores `https_proxy`. Returns why it failed.
 * @type {(pin: Pin, path: string) => string | undefined}
 */
function fetchFile(pin, path) {
  // Other builds share the directory.
  const draft = `${path}.${process.pid}`;
  try {
    const args = ['--fail', '--silent', '--show-error', '--location', ...CURL_LIMITS, '--output', draft, pin.url];
    const { error, status, stderr } = spawnSync('curl', args, { encoding: 'utf8' });
    if (error) return `cannot run curl (${error.message})`;
    if (status !== 0) return stderr.trim().split('\n').at(-1) || 'curl was interrupted';
    if (!matches(draft, pin)) return `the file does not have the SHA-256 ${pin.sha256}`;
    renameSync(draft, path);
    return undefined;
  } finally {
    rmSync(draft, { force: true });
  }
}

/** @type {(path: string, pin: Pin) => boolean} */
function matches(path, { sha256 }) {
  return hash('sha256', readFileSync(path)) === sha256;
}
