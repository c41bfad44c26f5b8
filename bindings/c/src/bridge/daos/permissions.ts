import { Acl, DaosError, type Ownership, type Requester } from '@daos/common';
import { userNames } from '@daos/native';

import type { permissionQuery } from '../../api/functions/attributes.js';
import type { Arguments } from '../../api/table.js';

/** The numbers of the properties that pools or containers have. */
interface AccessProperties {
  readonly ACL: number;
  readonly OWNER: number;
  readonly OWNER_GROUP: number;
}

/** Evaluates the ACL among some properties for a user of this host. */
export async function returnPermissions(
  { props, uid, gids, perms }: Arguments<typeof permissionQuery>,
  { ACL, OWNER, OWNER_GROUP }: AccessProperties,
  evaluate: (acl: Acl, owner: Ownership, requester: Requester) => number,
): Promise<void> {
  const [entries, user, group] = [ACL, OWNER, OWNER_GROUP].map((wanted) => props.find(({ type }) => type === wanted)?.value);
  if (typeof entries !== 'object' || typeof user !== 'string' || typeof group !== 'string')
    throw new DaosError('INVAL', 'the properties must include the ACL, the owner and the group');
  const groups: string[] = [];
  for (let at = 0; at < gids.capacity; at += 4) groups.push(principalOf((await userNames(uid, gids.bytes.readUInt32LE(at))).group));
  const requester = { user: principalOf((await userNames(uid, 0)).user), groups };
  perms.set(evaluate(entries.length === 0 ? Acl.empty : Acl.parse(entries), { user, group }, requester));
}

function principalOf(name: string | undefined): string {
  if (name === undefined) throw new DaosError('NONEXIST', 'this host does not know the user or one of the groups');
  return `${name}@`;
}
