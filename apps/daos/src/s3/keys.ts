import { userInfo } from 'node:os';

import type { Pool } from '@daos/client';
import { isDaosError } from '@daos/common';
import { formatTable } from '@daos/control';
import type { VerbContext, VerbResult } from '@daos/control/cli';
import { AccessKeys, lookUpUser, type AccessKey, type Identity } from '@daos/s3/keys';

import { failAs, withPool } from '../session.js';

/** `daos s3 create-key`. Its output can be sourced by a shell. */
export async function runCreate(context: VerbContext): Promise<VerbResult> {
  const identity = await identityOf(context);
  const create = async (pool: Pool): Promise<AccessKey> => {
    await using keys = await AccessKeys.open(pool, { create: true });
    return await keys.create(identity);
  };
  const key = await withPool(context, context.args[0], { mode: 'rw' }, (pool) =>
    create(pool).catch(failAs('failed to create an access key')),
  );
  context.io.print(`export AWS_ACCESS_KEY_ID=${key.id}\nexport AWS_SECRET_ACCESS_KEY=${key.secret}\n`);
  return { json: { ...describe(key), secret_access_key: key.secret } };
}

/** `daos s3 list-keys`. */
export async function runList(context: VerbContext): Promise<VerbResult> {
  const found = ((await withKeys(context, 'failed to list the access keys', (keys) => keys.list())) ?? []).map(describe);
  const rows = found.map(({ access_key_id: id, user, uid, created }) => ({
    'Access Key': id,
    User: user,
    UID: String(uid),
    Created: created,
  }));
  context.io.print(rows.length === 0 ? 'No access keys.\n' : formatTable(['Access Key', 'User', 'UID', 'Created'], rows));
  return { json: found };
}

/** `daos s3 revoke-key`. */
export async function runRevoke(context: VerbContext): Promise<VerbResult> {
  const id = context.args[1] ?? '';
  const failure = `failed to revoke access key ${id}`;
  if (!(await withKeys(context, failure, (keys) => keys.revoke(id).then(() => true))))
    throw new Error(`${failure}: the pool has no access keys`);
  context.io.print(`Revoked access key ${id}\n`);
  return undefined;
}

/** Undefined when the pool has never had a key. */
function withKeys<T>(context: VerbContext, failure: string, work: (keys: AccessKeys) => Promise<T>): Promise<T | undefined> {
  return withPool(context, context.args[0], { mode: 'ro' }, async (pool) => {
    await using keys = await AccessKeys.open(pool, { create: false }).catch((error: unknown) =>
      isDaosError(error, 'NONEXIST') ? undefined : failAs(failure)(error),
    );
    return keys && (await work(keys).catch(failAs(failure)));
  });
}

async function identityOf({ options }: VerbContext): Promise<Identity> {
  const { user: name, uid, gid, group } = options as { user?: string; uid?: number; gid?: number; group?: string };
  const user = name ?? userInfo().username;
  const known = await lookUpUser(user);
  if (known && (uid ?? gid ?? group) !== undefined) {
    throw new Error(`this host knows user "${user}" (uid ${known.uid}): omit --uid, --gid and --group, or name another --user`);
  }
  if (known) return known;
  if (uid === undefined) throw new Error(`this host does not know user "${user}": check the name, or add --uid`);
  return { user, uid, gid: gid ?? uid, gids: [gid ?? uid], groups: [group ?? user] };
}

function describe({ id, identity: { user, uid }, createdMs }: AccessKey): {
  access_key_id: string;
  user: string;
  uid: number;
  created: string;
} {
  return { access_key_id: id, user, uid, created: new Date(createdMs).toISOString() };
}
