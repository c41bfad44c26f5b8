// `?daos-keys`: the holder of an access key lists, creates and revokes the keys that derive from it.
import { isDaosError } from '@daos/common';

import { DERIVED_KEYS_MAX } from '../access/derived_keys.js';
import { flawOfScopes, isLimited, isWithin, type KeyLimits } from '../access/key_limits.js';
import type { AccessKey } from '../access/keys.js';
import { readDocument } from '../body/payload.js';
import { S3Error } from '../errors.js';
import { uriEncode } from '../http/target.js';
import { malformedXml, parseXml, type XmlFields } from '../http/xml.js';
import type { Call } from '../operations/call.js';
import { requireSignatureV4 } from './signed.js';

const REQUEST_BYTES_MAX = 16 * 1024;
const TIME = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z$/;

export async function listKeys(call: Call): Promise<void> {
  const own = await signingKeyOf(call);
  const derived = await call.grants.authenticator.store.derivedFrom(own);
  call.exchange.sendXml('ListKeysResult', { User: own.identity.user, Caller: keyXml(own), Key: derived.map(keyXml) });
}

export async function createKey(call: Call): Promise<void> {
  const parent = await signingKeyOf(call);
  if (parent.parent) throw new S3Error('AccessDenied', `This key was created by key ${parent.parent.id}, so it cannot create others.`);
  const limits = limitsOf(await readDocument(call), parent.limits ?? {});
  const key = await call.grants.authenticator.store.derive(parent, limits);
  if (!key) throw new S3Error('InvalidRequest', `An access key can have created at most ${DERIVED_KEYS_MAX} others: revoke one first.`);
  call.exchange.sendXml('CreateKeyResult', { ...keyXml(key), SecretAccessKey: key.secret }, { 'cache-control': 'no-store' });
}

/** The keys of others look like keys that do not exist. */
export async function revokeKey(call: Call): Promise<void> {
  const { store } = call.grants.authenticator;
  const [own, id = ''] = [await signingKeyOf(call), call.exchange.query.get('id')];
  if ((await store.find(id))?.parent?.id !== own.id)
    throw new S3Error('AccessDenied', 'A key can revoke only the keys that it has created.');
  await store.revoke(id).catch((error: unknown) => {
    if (!isDaosError(error, 'NONEXIST')) throw error;
  });
  call.exchange.send(204);
}

/** Not from the cache: a key that was just revoked creates nothing. */
async function signingKeyOf(call: Call): Promise<AccessKey> {
  requireSignatureV4(call);
  const key = await call.grants.authenticator.store.find(call.caller.keyId ?? '');
  if (!key) throw new S3Error('InvalidAccessKeyId', 'The access key was revoked.');
  return key;
}

/** A limit that the request omits is that of the parent. */
function limitsOf(document: Buffer, parent: KeyLimits): KeyLimits {
  if (document.length > REQUEST_BYTES_MAX)
    throw new S3Error('MaxMessageLengthExceeded', `The limits of a key can have at most ${REQUEST_BYTES_MAX} bytes.`);
  const request = parseXml(document, 'CreateKey');
  const unknown = request.otherThan(['Scope', 'ReadOnly', 'Expiration']);
  if (unknown !== undefined) throw malformedXml(`${unknown} is not a limit of a key`);
  const [scopes, readOnly, expiration] = [
    request.all('Scope').map(({ text }) => text),
    request.optional('ReadOnly'),
    request.optional('Expiration'),
  ];
  if (readOnly !== undefined && readOnly !== 'true' && readOnly !== 'false') throw malformedXml('ReadOnly must be true or false');
  const flaw = flawOfScopes(scopes, 'Scope');
  if (flaw !== undefined) throw new S3Error('InvalidArgument', `${flaw}.`);
  if (expiration !== undefined && !(TIME.test(expiration) && Date.parse(expiration) > Date.now()))
    throw new S3Error('InvalidArgument', 'Expiration must be a future time in UTC, such as 2030-01-31T12:00:00Z.');
  const limits = {
    scopes: scopes.length > 0 ? scopes : parent.scopes,
    isReadOnly: readOnly === undefined ? parent.isReadOnly : readOnly === 'true' || undefined,
    expiresMs: expiration === undefined ? parent.expiresMs : Date.parse(expiration),
  };
  if (!isWithin(limits, parent))
    throw new S3Error('AccessDenied', 'A new key cannot have more rights or a later expiry than the key that creates it.');
  if (!isLimited(limits)) throw new S3Error('InvalidArgument', 'A new key needs a limit: a bucket, read-only access or an expiry.');
  return limits;
}

function keyXml({ id, createdMs, limits = {}, parent }: AccessKey): XmlFields {
  return {
    AccessKeyId: id,
    CreatedBy: parent?.id,
    CreationDate: new Date(createdMs).toISOString(),
    Scope: limits.scopes?.map((scope) => uriEncode(scope, true)),
    ReadOnly: limits.isReadOnly === true,
    Expiration: limits.expiresMs === undefined ? undefined : new Date(limits.expiresMs).toISOString(),
  };
}
