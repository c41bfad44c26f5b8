// What a system's content says about its owner, read before anything is changed.
import type { Pool } from '@daos/client';
import { isDaosError } from '@daos/common';
import { poolGetAcl, type ControlClient } from '@daos/control';
import { dfsMount } from '@daos/dfs';
import { AccessKeys } from '@daos/s3/keys';

import type { SystemFolder } from '../folder.js';
import { CONTAINER_LABEL, POOL_LABEL } from '../storage/defaults.js';
import { describeAccount, type Account } from './account.js';
import { actingAs } from './acting.js';

type Ids = Pick<Account, 'uid' | 'gid'>;

/** For a system without a record. The pool has the names; the owner's oldest key has the IDs, or else the root directory of `home`. */
export async function findFormerOwner(folder: SystemFolder, client: ControlClient, own: Account): Promise<Account> {
  const { ownerUser, ownerGroup } = await poolGetAcl(client, POOL_LABEL);
  const [user, group] = [ownerUser.replace(/@$/, ''), ownerGroup.replace(/@$/, '')];
  if (user === 'root' && own.uid === 0) return own;
  const ids = await actingAs(folder, { user: ownerUser, groups: [ownerGroup] }, POOL_LABEL, async (pool) => {
    await using keys = await AccessKeys.open(pool, { create: false }).catch(unlessUnusable);
    const key = (await keys?.list())?.find(({ identity }) => identity.user === user);
    return key?.identity ?? (await ownerOfHome(pool, user !== own.user).catch(unlessUnusable));
  });
  const { uid, gid } = ids ?? own;
  return user === own.user && uid === own.uid ? own : { user, group, uid, gid };
}

/** The root of a shared container may have been given to one of its users, so it does not prove a change by itself. */
async function ownerOfHome(pool: Pool, hasChanged: boolean): Promise<Ids | undefined> {
  await using container = await pool.contOpen(CONTAINER_LABEL);
  const isShared = (await container.getAcl()).entries.some((entry) => !/:(OWNER|GROUP)@:/.test(entry));
  if (isShared && !hasChanged) return undefined;
  await using dfs = await dfsMount(container);
  return await dfs.stat('/');
}

/** Throws if the key of another user would come to own the files. One whose account is gone has no access. */
export async function checkIdIsFree(folder: SystemFolder, from: Account, to: Account): Promise<void> {
  if (from.uid === to.uid || to.uid === 0) return;
  await actingAs(folder, { user: `${from.user}@`, groups: [`${from.group}@`] }, POOL_LABEL, async (pool) => {
    await using keys = await AccessKeys.open(pool, { create: false }).catch(unlessUnusable);
    for (const { id, identity } of (await keys?.list()) ?? []) {
      if (identity.uid !== to.uid || [from.user, to.user].includes(identity.user) || (await keys?.hadAccount(identity))) continue;
      throw new Error(
        `cannot take the system over from ${describeAccount(from)}: access key ${id} of user ${identity.user} has the user ID ${to.uid} ` +
          'too, and would gain its files. Start it under another user ID; you can then revoke that key',
      );
    }
  });
}

function unlessUnusable(error: unknown): undefined {
  if (!isDaosError(error, 'NONEXIST', 'NO_PERM', 'RF')) throw error;
  return undefined;
}
