// The first half of a handover: the owners and ACLs of a pool and its containers.
import { isDeepStrictEqual } from 'node:util';

import type { ContainerAcl, Pool } from '@daos/client';
import { PoolProp } from '@daos/common';
import { containerSetOwner, poolGetAcl, poolOverwriteAcl, poolSetProp, type ControlClient } from '@daos/control';

import type { SystemFolder } from '../folder.js';
import { actingAs, unlessRefused } from './acting.js';
import type { Handover } from './owner_record.js';

type Change = Pick<Handover, 'from' | 'to'>;

/** The pool comes last, and each owner after its ACL, so the former account can repeat what was interrupted. */
export async function handOverNames(folder: SystemFolder, client: ControlClient, uuid: string, change: Change): Promise<void> {
  const { from, to } = change;
  if (from.user === to.user) return;
  const { entries, ownerUser, ownerGroup } = await poolGetAcl(client, uuid);
  await actingAs(folder, { user: `${from.user}@`, groups: [`${from.group}@`] }, uuid, async (pool) => {
    for (const { uuid: container } of await pool.contList()) {
      const acl = await unlessRefused(readAcl(pool, container));
      if (!acl) continue;
      const next = aclForHeir(acl, change);
      if (!isDeepStrictEqual(next.entries, acl.entries)) {
        // The buckets of other users name the gateway's account, and only their owners can change that.
        const groups = [acl.group, ownerGroup, ...entries.flatMap((entry) => /^A:G:([^:]+)/.exec(entry)?.[1] ?? [])] as const;
        await actingAs(folder, { user: acl.owner, groups }, uuid, (owned) => writeAcl(owned, container, next.entries));
      }
      if (next.owner !== acl.owner) await containerSetOwner(client, uuid, container, { user: next.owner, group: next.group });
    }
  });
  const next = aclForHeir({ entries, owner: ownerUser, group: ownerGroup }, change);
  await poolOverwriteAcl(client, uuid, next.entries);
  await poolSetProp(client, uuid, [
    { number: PoolProp.OWNER, value: { $case: 'strval', value: next.owner } },
    { number: PoolProp.OWNER_GROUP, value: { $case: 'strval', value: next.group } },
  ]);
}

/** A shared group keeps its access. The former account's private group loses it, and the new group, which may have other members, gets none. */
export function aclForHeir({ entries, owner, group }: ContainerAcl, { from, to }: Change): ContainerAcl {
  const [former, heir] = [`${from.user}@`, `${to.user}@`];
  const isFor = (principal: string, entry: string): boolean => entry.includes(`::${principal}:`);
  const isNamed = entries.some((entry) => isFor(former, entry));
  const leavesGroup = owner === former && group === former && to.group !== from.user;
  return {
    owner: owner === former ? heir : owner,
    group: leavesGroup ? `${to.group}@` : group,
    entries: entries
      .filter((entry) => !(isNamed && isFor(heir, entry)) && !(leavesGroup && entry.includes(':GROUP@:')))
      .map((entry) => entry.replace(`::${former}:`, () => `::${heir}:`)),
  };
}

async function readAcl(pool: Pool, uuid: string): Promise<ContainerAcl> {
  await using container = await pool.contOpen(uuid, { force: true });
  return await container.getAcl();
}

async function writeAcl(pool: Pool, uuid: string, entries: readonly string[]): Promise<void> {
  await using container = await pool.contOpen(uuid, { mode: 'rw', force: true });
  await container.overwriteAcl(entries);
}
