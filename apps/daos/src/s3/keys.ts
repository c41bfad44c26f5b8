import { userInfo } from 'node:os';
import { addAbortSignal } from 'node:stream';

import type { Pool } from '@daos/client';
import { isDaosError } from '@daos/common';
import { formatTable, readTextFile } from '@daos/control';
import type { VerbContext, VerbResult } from '@daos/control/cli';
import { shellExports } from '@daos/gurt/internal';
import { AccessKeys, flawOfScopes, lookUpUser, type AccessKey, type Credentials, type Identity, type KeyLimits } from '@daos/s3/keys';

import { failAs, withPool } from '../session.js';

const UNIT_MS: Readonly<Record<string, number>> = { s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };
const SECRET_FILE_BYTES_MAX = 4096;

/** `daos s3 create-key`. Its output can be sourced by a shell. */
export async function runCreate(context: VerbContext): Promise<VerbResult> {
  const key = await addKey(context);
  context.io.print(shellExports({ AWS_ACCESS_KEY_ID: key.id, AWS_SECRET_ACCESS_KEY: key.secret }));
  return { json: { ...describe(key), secret_access_key: key.secret } };
}

/** `daos s3 import-key`. The secret is no argument, because other users can read those. */
export async function runImport(context: VerbContext): Promise<VerbResult> {
  const { secretFile } = context.options as { secretFile?: string };
  if (secretFile === undefined && process.stdin.isTTY) throw new Error('pipe the secret key to this command, or add --secret-file');
  const secret = secretFile === undefined ? await firstLine(context.signal) : readTextFile(secretFile, SECRET_FILE_BYTES_MAX);
  const key = await addKey(context, { id: context.args[1] ?? '', secret: secret.trim() });
  context.io.print(`Imported access key ${key.id} for user ${key.identity.user}\n`);
  return { json: describe(key) };
}

/** Of standard input. */
async function firstLine(signal: AbortSignal): Promise<string> {
  let text = '';
  for await (const chunk of addAbortSignal(signal, process.stdin).setEncoding('utf8')) {
    text += String(chunk);
    if (text.includes('\n') || text.length > SECRET_FILE_BYTES_MAX) break;
  }
  return text.split('\n', 1).join('');
}

async function addKey(context: VerbContext, chosen?: Credentials): Promise<AccessKey> {
  const [limits, identity] = [limitsOf(context), await identityOf(context)];
  const create = async (pool: Pool): Promise<AccessKey> => {
    await using keys = await AccessKeys.open(pool, { create: true });
    const known = chosen && (await keys.find(chosen.id));
    const terms = (key: Omit<AccessKey, 'createdMs'>): string =>
      JSON.stringify([key.secret, key.identity.user, key.identity.uid, key.limits ?? {}]);
    // A script that sets a system up can run again.
    return known && terms(known) === terms({ ...chosen, identity, limits }) ? known : await keys.create(identity, limits, chosen);
  };
  return withPool(context, context.args[0], { mode: 'rw' }, (pool) => create(pool).catch(failAs('failed to create an access key')));
}

/** `daos s3 list-keys`. */
export async function runList(context: VerbContext): Promise<VerbResult> {
  const found = ((await withKeys(context, 'failed to list the access keys', (keys) => keys.list())) ?? []).map(describe);
  const rows = found.map(({ access_key_id: id, user, uid, created, buckets, read_only: isReadOnly, expires, created_by: parent }) => ({
    'Access Key': id,
    User: user,
    UID: String(uid),
    Created: created,
    Limits:
      [
        ...(buckets ?? []).map((scope) => JSON.stringify(scope)),
        isReadOnly && 'read-only',
        expires && `until ${expires}`,
        parent && `created by ${parent}`,
      ]
        .filter(Boolean)
        .join(', ') || 'none',
  }));
  context.io.print(rows.length === 0 ? 'No access keys.\n' : formatTable(['Access Key', 'User', 'UID', 'Created', 'Limits'], rows));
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

function limitsOf({ options }: VerbContext): KeyLimits {
  const { bucket = [], readOnly, expires } = options as { bucket?: string[]; readOnly?: boolean; expires?: string };
  const flaw = flawOfScopes(bucket, '--bucket');
  if (flaw !== undefined) throw new Error(flaw);
  return {
    scopes: bucket.length > 0 ? bucket : undefined,
    isReadOnly: readOnly === true || undefined,
    expiresMs: expires === undefined ? undefined : expiryOf(expires),
  };
}

function expiryOf(text: string): number {
  const [, count, unit = ''] = /^(\d{1,6})([smhd])$/.exec(text) ?? [];
  const isTime = /^\d{4}-\d\d-\d\d(T\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d))?$/.test(text);
  const timeMs = isTime ? Date.parse(text) : Date.now() + Number(count) * (UNIT_MS[unit] ?? NaN);
  if (timeMs > Date.now()) return timeMs;
  throw new Error(`--expires "${text}": expected a duration such as 12h or 30d, or a future time with its zone, such as 2030-01-31T12:00Z`);
}

function describe({ id, identity: { user, uid }, createdMs, limits = {}, parent }: AccessKey): {
  access_key_id: string;
  user: string;
  uid: number;
  created: string;
  buckets: readonly string[] | undefined;
  read_only: boolean | undefined;
  expires: string | undefined;
  created_by: string | undefined;
} {
  const { scopes: buckets, isReadOnly, expiresMs } = limits;
  const expires = expiresMs === undefined ? undefined : new Date(expiresMs).toISOString();
  return {
    access_key_id: id,
    user,
    uid,
    created: new Date(createdMs).toISOString(),
    buckets,
    read_only: isReadOnly,
    expires,
    created_by: parent?.id,
  };
}
