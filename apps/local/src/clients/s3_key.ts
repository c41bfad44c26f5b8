import { join } from 'node:path';

import { daosInit } from '@daos/client';
import { AccessKeys, type AccessKey, type Credentials } from '@daos/s3/keys';

import { ownIdentity } from '../account/account.js';
import type { SystemFolder } from '../folder.js';
import { POOL_LABEL } from '../local_system.js';
import { readState, writeState } from '../state_file.js';

/** The owner's access key: the `chosen` one, else that of an earlier start unless it was revoked, else a new one. */
export async function ensureAccessKey(
  folder: SystemFolder,
  chosen: Credentials | undefined,
  onStep?: (step: string) => void,
): Promise<AccessKey> {
  await using daos = await daosInit({ agentDir: folder.runDir });
  await using keys = await AccessKeys.open(await daos.poolConnect(POOL_LABEL), { create: true });
  const [, earlierId = ''] = /^export AWS_ACCESS_KEY_ID=(\S+)/m.exec(readState(folder.s3Env)) ?? [];
  if (!chosen) return (await keys.find(earlierId)) ?? (await keys.create(await ownIdentity()));
  const key = await choose(keys, chosen, join(folder.dir, 's3_chosen_key'));
  const others = (await keys.list()).filter(({ id, identity, limits }) => id !== key.id && identity.user === key.identity.user && !limits);
  if (others.some(({ id }) => id === earlierId)) {
    await keys.revoke(earlierId);
    onStep?.(`revoked the access key ${earlierId}, which ${key.id} replaces`);
  }
  // A generated key that s3.env no longer names cannot be told from one that the owner has created.
  const valid = others.map(({ id }) => id).filter((id) => id !== earlierId);
  if (valid.length > 0)
    onStep?.(`other keys with the owner's full access: ${valid.join(', ')}; to revoke one: daos s3 revoke-key ${POOL_LABEL} ID`);
  return key;
}

/** Whoever changes the credentials expects the previous choice to stop working. `record` has its ID from before the key exists. */
async function choose(keys: AccessKeys, chosen: Credentials, record: string): Promise<AccessKey> {
  const [identity, earlierId, present] = [await ownIdentity(), readState(record), await keys.find(chosen.id)];
  if (present && (present.identity.user !== identity.user || present.limits)) {
    throw new Error(`access key ${chosen.id} has limits or belongs to another user: choose another ID, or use "daos s3 revoke-key"`);
  }
  if (earlierId !== chosen.id && (await keys.find(earlierId))) await keys.revoke(earlierId);
  await writeState(record, chosen.id);
  if (present?.secret === chosen.secret) return present;
  if (present) await keys.revoke(chosen.id);
  return keys.create(identity, {}, chosen);
}
