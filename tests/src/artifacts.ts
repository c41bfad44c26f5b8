import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

import { WORKSPACE } from './commands.js';

const { version } = JSON.parse(readFileSync(join(WORKSPACE, 'package.json'), 'utf8')) as { version: string };
const RELEASE = join(WORKSPACE, 'release');
const ARCHIVE = `daos-${version}-${process.platform}-${process.arch}`;

/** The outputs of the targets in `packaging/project.json`, which are made before the tests start. Tests never change them. */
export const ARTIFACTS = {
  version,
  clientPackage: join(RELEASE, `daos-${version}.tgz`),
  localPackage: join(RELEASE, `daos-local-${version}.tgz`),
  archive: join(RELEASE, `${ARCHIVE}.tar.gz`),
  archiveWithNode: join(RELEASE, `${ARCHIVE}-with-node.tar.gz`),
  sdk: join(RELEASE, 'sdk'),
  sanitizedSdk: join(WORKSPACE, 'build/sanitized-sdk'),
  /** The Debian packages of this version. There are none on a host without dpkg. */
  debs: (): string[] => readdirSync(RELEASE).flatMap((name) => (name.includes(`_${version}_`) ? [join(RELEASE, name)] : [])),
} as const;
