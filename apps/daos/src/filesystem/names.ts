import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { parseUnsigned } from '@daos/gurt';
import { userNames } from '@daos/native';

const users = new Map<number, string>();
const groups = new Map<number, string>();

/** Asks for the names of an owner, for `userName` and `groupName`. */
export async function learnOwner({ uid, gid }: { readonly uid: number; readonly gid: number }): Promise<void> {
  if (users.has(uid) && groups.has(gid)) return;
  // A host that cannot be asked has numbers.
  const found = await userNames(uid, gid).catch(() => undefined);
  users.set(uid, found?.user ?? String(uid));
  groups.set(gid, found?.group ?? String(gid));
}

/** Name of a user that was learnt; the number when it has none. */
export function userName(uid: number): string {
  return users.get(uid) ?? String(uid);
}

export function groupName(gid: number): string {
  return groups.get(gid) ?? String(gid);
}

/** Number of a user or group by name or number; undefined when there is none. */
export async function ownerId(kind: 'user' | 'group', text: string): Promise<number | undefined> {
  if (parseUnsigned(text) !== undefined) return parseUnsigned(text, 0, 2 ** 32 - 2);
  return databaseField(kind === 'user' ? 'passwd' : 'group', text, 2);
}

/** Number of a user's primary group; undefined for an unknown user. */
export function loginGroup(user: string): Promise<number | undefined> {
  return databaseField('passwd', user, 3);
}

async function databaseField(database: 'passwd' | 'group', key: string, index: number): Promise<number | undefined> {
  try {
    const { stdout } = await promisify(execFile)('getent', [database, '--', key]);
    return Number(stdout.split(':')[index]);
  } catch {
    return undefined;
  }
}
