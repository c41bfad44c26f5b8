// S3's ACLs, as far as canned ACLs express them. `private` is a file mode; the others are grants of the user who sets them.
import type { Exposure } from '@daos/dfs/keyspace';

import type { Audience } from '../access/access.js';
import { readDocument } from '../body/payload.js';
import { S3Error, notImplemented } from '../errors.js';
import type { Exchange } from '../http/exchange.js';
import { Typed, parseXml, type XmlFields } from '../http/xml.js';
import { encodeRecord, recordOf, type Description } from '../object_record.js';
import { ownerXml, type BucketCall, type Call } from './call.js';
import { withObject } from './get_object.js';
import { requireObject, versionHeaders } from './versioning.js';

const GROUPS: Readonly<Record<Audience, string>> = {
  'public-read': 'http://acs.amazonaws.com/groups/global/AllUsers',
  'authenticated-read': 'http://acs.amazonaws.com/groups/global/AuthenticatedUsers',
};
/** The last two leave access to the container's ACL and the default mode. */
export const CANNED_ACLS = ['private', ...Object.keys(GROUPS), 'bucket-owner-full-control', 'bucket-owner-read'];

/** An ACL as it is stored with an object. */
export interface ObjectAcl extends Pick<Description, 'audience' | 'grant'> {
  readonly exposure?: Exposure | undefined;
}

export function cannedAclOf(exchange: Exchange): string | undefined {
  return exchange.header('x-amz-acl')?.toLowerCase() || undefined;
}

export function isAudience(acl: string | undefined): acl is Audience {
  return acl !== undefined && Object.hasOwn(GROUPS, acl);
}

/** A setting that would not take effect is refused. */
export function checkPublic({ allowsAnonymous }: Call, what: string): void {
  if (allowsAnonymous) return;
  throw new S3Error('AccessDenied', `${what} needs anonymous access, which the operator can enable with "daos_s3 --allow-anonymous".`);
}

export async function objectAclOf(call: BucketCall, acl = cannedAclOf(call.exchange)): Promise<ObjectAcl> {
  const audience = audienceOf(call, acl);
  if (!audience) return { audience, grant: undefined, exposure: acl === 'private' ? { granted: 0, denied: 0o077 } : undefined };
  const grant = await call.grants.issue(call.identity, [call.bucket.container.uuid, audience, call.key]);
  return { audience, grant, exposure: { granted: 0o044, denied: 0 } };
}

/** It shows a group only while the grant to it is in effect. One that was restored from another container is shown apart. */
export function getObjectAcl(call: BucketCall): Promise<void> {
  return withObject(call, async ({ info }, record) => {
    const { audience, grant } = record;
    const isRestored = grant?.container !== undefined && grant.container !== call.bucket.container.uuid;
    sendAcl(call, info.uid, (await call.access.isPublished(info, record)) ? audience : undefined, isRestored ? audience : undefined);
  });
}

export async function putObjectAcl(call: BucketCall): Promise<void> {
  const { exchange, bucket, key, versionId, identity } = call;
  const { exposure, ...acl } = await objectAclOf(call, await requestedAcl(call));
  const before = await bucket.keyspace.annotate(key, identity, { setsTime: false, exposure, versionId }, (current) =>
    encodeRecord({ ...recordOf(current), ...acl }),
  );
  exchange.send(200, versionHeaders(requireObject(before, versionId).version));
}

export async function getBucketAcl(call: BucketCall): Promise<void> {
  const { acl } = call.access.settings;
  sendAcl(call, await call.bucket.keyspace.rootUid(), acl?.grantor && call.access.honorsAcls ? acl.value : undefined);
}

export async function putBucketAcl(call: BucketCall): Promise<void> {
  await setBucketAcl(call, await requestedAcl(call));
  call.exchange.send(200);
}

export function setBucketAcl(call: BucketCall, acl: string): Promise<void> {
  return call.bucket.configureAs(call.identity, 's3.acl', audienceOf(call, acl));
}

function audienceOf(call: BucketCall, acl: string | undefined): Audience | undefined {
  if (!isAudience(acl) || call.ignoresPublicAcls) return undefined;
  if (acl === 'public-read') checkPublic(call, 'The ACL public-read');
  if (call.access.settings.block.BlockPublicAcls)
    throw new S3Error('AccessDenied', `The public access block of the bucket forbids ${acl}.`);
  return acl;
}

/** In the header, or as the document that a canned ACL stands for. */
async function requestedAcl(call: BucketCall): Promise<string> {
  const [canned, document] = [cannedAclOf(call.exchange), await readDocument(call)];
  if (canned !== undefined && document.length > 0) throw new S3Error('InvalidRequest', 'Send either x-amz-acl or a document, not both.');
  if (canned !== undefined) return canned;
  const root = parseXml(document, 'AccessControlPolicy');
  const owner = root.child('Owner')?.optional('ID')?.trim();
  const audiences = (root.child('AccessControlList')?.all('Grant') ?? []).flatMap((grant) => {
    const [grantee, permission] = [grant.child('Grantee'), grant.required('Permission').trim()];
    if (owner !== undefined && grantee?.optional('ID')?.trim() === owner && permission === 'FULL_CONTROL') return [];
    const [audience] = Object.entries(GROUPS).find(([, uri]) => uri === grantee?.optional('URI')?.trim()) ?? [];
    if (audience === undefined || permission !== 'READ') throw notImplemented(`An ACL other than ${CANNED_ACLS.slice(0, 3).join(', ')}`);
    return [audience];
  });
  return Object.keys(GROUPS).find((audience) => audiences.includes(audience)) ?? 'private';
}

function sendAcl({ exchange, identity }: BucketCall, uid: number, audience: Audience | undefined, suspended?: Audience): void {
  const Owner = ownerXml(uid, identity);
  const grants: XmlFields[] = [{ Grantee: new Typed('CanonicalUser', Owner), Permission: 'FULL_CONTROL' }];
  if (audience) grants.unshift({ Grantee: new Typed('Group', { URI: GROUPS[audience] }), Permission: 'READ' });
  exchange.sendXml('AccessControlPolicy', {
    Owner,
    AccessControlList: { Grant: grants },
    SuspendedGrantee: isAudience(suspended) ? GROUPS[suspended] : undefined,
  });
}
