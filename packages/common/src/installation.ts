import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

import { DAOS_VERSION } from './daos_version.js';

/*
 * A program runs from a checkout, or from its directory `lib/daos/NAME` in a package. Either one has a `package.json` named "daos", and
 * beside it the file `.commit`. The commit is not compiled in, because each commit would then invalidate every cached bundle.
 */

/** What identifies a build, under the names that it has in JSON output. */
export interface Build {
  readonly package_version: string;
  /** Abbreviated, with `-dirty` after uncommitted changes; `unknown` for sources without git history. */
  readonly commit: string;
}

interface Installation {
  readonly directory: string;
  readonly build: Build;
}

const UNKNOWN = 'unknown';
let found: Installation | undefined;

/** The build that this process runs. */
export function currentBuild(): Build {
  return installation().build;
}

/** For example `package 0.2.0, commit 01ccceaa`. */
export function buildText(): string {
  const { package_version: version, commit } = currentBuild();
  return `package ${version}, commit ${commit}`;
}

/** What `version` and `--version` print, without a newline. `details` follow DAOS's version, as in DAOS. */
export function versionLine(program: string, details = ''): string {
  return `${program} version ${DAOS_VERSION}${details} (${buildText()})`;
}

/** The script that Node.js runs to start another program of this installation. `app` is its directory below `apps`. */
export function programScript(app: string, name: string): string {
  const { directory } = installation();
  return isPackaged(directory) ? join(directory, '..', name, 'start.mjs') : join(directory, 'apps', app, 'bin', `${name}.mjs`);
}

/** The directory in which users find the commands of this installation. */
export function commandDirectory(): string {
  const { directory } = installation();
  return join(directory, isPackaged(directory) ? '../../../bin' : 'node_modules/.bin');
}

function isPackaged(directory: string): boolean {
  return existsSync(join(directory, 'start.mjs'));
}

function installation(): Installation {
  return (found ??= findInstallation(dirname(fileURLToPath(import.meta.url))));
}

function findInstallation(directory: string): Installation {
  const { name, version = UNKNOWN } = JSON.parse(textOf(directory, 'package.json') ?? '{}') as { name?: string; version?: string };
  if (name === 'daos') return { directory, build: { package_version: version, commit: textOf(directory, '.commit')?.trim() || UNKNOWN } };
  if (directory === dirname(directory)) throw new Error('this installation of DAOS has lost its package.json: install it again');
  return findInstallation(dirname(directory));
}

function textOf(directory: string, name: string): string | undefined {
  const path = join(directory, name);
  return existsSync(path) ? readFileSync(path, 'utf8') : undefined;
}
