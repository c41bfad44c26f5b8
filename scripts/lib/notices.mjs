// @ts-check
// The licence notices of third-party code. They lie beside each bundle, so every package that has the bundle has them too.
import { existsSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';

import { ROOT } from './workspace.mjs';

export const NOTICES = 'THIRD_PARTY_NOTICES';
/** Compiled into the addon. */
export const ADDON_SOURCE = join(ROOT, 'node_modules/node-addon-api/napi.h');
const NOTICE_FILE = /^(licen[cs]e|copying|copyright|notice)(?!.*\.[cm]?js$)/i;
/**
 * Libraries that are linked into a package's binary, by their directories in that package.
 * @type {Record<string, string[]>}
 */
const LINKED = { lmdb: ['dependencies/lmdb/libraries/liblmdb', 'dependencies/lz4/lib'] };

/**
 * Writes the notices of all npm packages that contain one of `inputs`. An input that is itself a bundle lists its own inputs in the file
 * `INPUT.inputs.json`, relative to the workspace.
 * @param {string} directory
 * @param {readonly string[]} inputs
 * @returns {void}
 */
export function writeNotices(directory, inputs) {
  /** @type {(input: string) => string[]} */
  const nested = (input) => (existsSync(`${input}.inputs.json`) ? JSON.parse(readFileSync(`${input}.inputs.json`, 'utf8')) : []);
  const paths = inputs.flatMap((input) => [resolve(input), ...nested(input).map((path) => resolve(ROOT, path))]);
  const packages = new Set(paths.flatMap((path) => /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path) ?? []));
  const sections = [...new Set([...packages].map(noticeOf))].sort();
  writeFileSync(join(directory, NOTICES), ['This directory contains the following third-party software.\n', ...sections].join('\n'));
}

/**
 * A package without a licence file is credited with what its manifest says.
 * @type {(directory: string) => string}
 */
function noticeOf(directory) {
  const { name, version, license, author } = JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8'));
  const texts = ['.', ...(LINKED[name] ?? [])]
    .flatMap((part) => readdirSync(join(directory, part), { withFileTypes: true }))
    .filter((entry) => entry.isFile() && NOTICE_FILE.test(entry.name))
    .map((entry) => readFileSync(join(entry.parentPath, entry.name), 'utf8').trim());
  if (texts.length === 0 && !license) throw new Error(`${name} states no licence, so it cannot be distributed`);
  const credit = `Author: ${author?.name ?? author ?? `the authors of ${name}`}. Licence text: https://spdx.org/licenses/${license}.html`;
  return `${'='.repeat(80)}\n${name} ${version} (${license})\n\n${texts.join('\n\n') || credit}\n`;
}
