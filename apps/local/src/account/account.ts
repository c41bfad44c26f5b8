import { userNames } from '@daos/native';
import { lookUpUser, type Identity } from '@daos/s3/keys';

/** ACLs know an account by its names, and files by its IDs. */
export interface Account {
  readonly user: string;
  readonly group: string;
  readonly uid: number;
  readonly gid: number;
}

/** That of this process. As in the agent's credentials, an ID without a name is called by its number. */
export async function ownAccount(): Promise<Account> {
  const [uid, gid] = [process.geteuid?.() ?? 0, process.getegid?.() ?? 0];
  const { user = String(uid), group = String(gid) } = await userNames(uid, gid);
  return { user, group, uid, gid };
}

/** For an access key. */
export async function ownIdentity(): Promise<Identity> {
  const { user, group, uid, gid } = await ownAccount();
  return (await lookUpUser(user)) ?? { user, uid, gid, gids: [gid], groups: [group] };
}

export function isSameAccount(a: Account, b: Account): boolean {
  return a.user === b.user && a.group === b.group && a.uid === b.uid && a.gid === b.gid;
}

export function describeAccount({ user, uid, gid }: Account): string {
  return `${user} (${uid}:${gid})`;
}
