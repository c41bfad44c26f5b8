import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

import { DaosError } from '@daos/common';
import type { User } from '@daos/dfs/keyspace';
import { userNames } from '@daos/native';

/** A user as both kinds of access control know it: ACLs by name, and file modes by number. */
export interface Identity extends User {
  readonly user: string;
  /** The primary group comes first. */
  readonly groups: readonly string[];
}

/** As a bucket policy names it. */
export interface Principal {
  readonly kind: 'user' | 'group';
  readonly name: string;
}

export function isPrincipal({ user, groups }: Identity, { kind, name }: Principal): boolean {
  return kind === 'user' ? user === name : groups.includes(name);
}

/** File modes do not apply to it. */
export const SUPERUSER: User = { uid: 0, gid: 0, gids: [] };

const LOOKUP_TIMEOUT_MS = 10_000;

/** Asks the name service of this host. Undefined for an unknown user. */
export async function lookUpUser(user: string): Promise<Identity | undefined> {
  const id = async (flag: string): Promise<number[]> => {
    const { stdout } = await promisify(execFile)('id', [flag, '--', user], { timeout: LOOKUP_TIMEOUT_MS });
    return stdout.trim().split(' ').map(Number);
  };
  try {
    const [[uid = NaN], gids] = await Promise.all([id('-u'), id('-G')]);
    const [gid = NaN] = gids;
    const names = await userNames(uid, gid);
    return { user: names.user ?? user, uid, gid, gids, groups: [names.group ?? String(gid), ...names.groups] };
  } catch (error) {
    // A minimal container image has no `id`, and knows no users either.
    const { code } = error as { code?: unknown };
    if (code === 1 || code === 'ENOENT') return undefined;
    throw new DaosError('MISC', `cannot look up user "${user}": ${String(error)}`, { cause: error });
  }
}

/** False too when the name service of this host cannot tell. */
export function isHostGroup(name: string): Promise<boolean> {
  return promisify(execFile)('getent', ['--', 'group', name], { timeout: LOOKUP_TIMEOUT_MS }).then(
    ({ stdout }) => stdout.startsWith(`${name}:`),
    () => false,
  );
}
