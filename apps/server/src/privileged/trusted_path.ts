import { constants, lstatSync, readlinkSync, statSync, type Stats } from 'node:fs';
import { join } from 'node:path';

import { DaosError } from '@daos/common';

const WRITABLE_BY_OTHERS = constants.S_IWGRP | constants.S_IWOTH;
const STICKY = 0o1000;
/** The kernel's limit. */
const LINKS_MAX = 40;

/**
 * DER_NO_PERM if a user other than root could make an absolute path lead elsewhere, now or later: each directory that its lookup passes,
 * also behind symbolic links, must be root's alone. The last entries need not exist.
 */
export function checkOnlyRootCanRedirect(path: string): void {
  const pending = path.split('/');
  let directory = '/';
  let links = 0;
  for (let name = pending.shift(); name !== undefined; name = pending.shift()) {
    if (name === '' || name === '.') continue;
    const entry = lstatSync(join(directory, name), { throwIfNoEntry: false });
    const parent = lstatSync(directory);
    const isProtected = isRoots(parent) || (parent.uid === 0 && (parent.mode & STICKY) !== 0 && entry?.uid === 0);
    if (!isProtected) {
      const remedy = 'use a path whose directories only root owns and can write';
      throw new DaosError('NO_PERM', `${path} is not trusted, because users other than root can change ${directory}: ${remedy}`);
    }
    if (!entry) return;
    if (!entry.isSymbolicLink()) {
      directory = join(directory, name);
      continue;
    }
    if (++links > LINKS_MAX) throw new DaosError('INVAL', `${path} has a loop of symbolic links`);
    const target = readlinkSync(join(directory, name));
    if (target.startsWith('/')) directory = '/';
    pending.unshift(...target.split('/'));
  }
}

/** DER_NO_PERM if a user other than root could change what a file says. */
export function checkOnlyRootCanWrite(path: string): void {
  checkOnlyRootCanRedirect(path);
  const found = statSync(path, { throwIfNoEntry: false });
  if (!found || isRoots(found)) return;
  throw new DaosError('NO_PERM', `users other than root can change ${path}: run "chown root ${path}" and "chmod go-w ${path}"`);
}

function isRoots({ uid, mode }: Stats): boolean {
  return uid === 0 && (mode & WRITABLE_BY_OTHERS) === 0;
}
