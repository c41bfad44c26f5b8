// The versioning status of a bucket, and how requests and responses name versions.
import type { OutgoingHttpHeaders } from 'node:http';

import { NULL_VERSION, isVersionId, type Deleted, type KeyInfo } from '@daos/dfs/keyspace';

import { readDocument } from '../body/payload.js';
import { S3Error, noSuchKey, notImplemented } from '../errors.js';
import { malformedXml, parseXml } from '../http/xml.js';
import { lastModifiedOf } from '../object_record.js';
import type { BucketCall } from './call.js';

const STATUS_NAMES = { enabled: 'Enabled', suspended: 'Suspended' } as const;

export async function getBucketVersioning({ exchange, bucket }: BucketCall): Promise<void> {
  const status = await bucket.keyspace.versioning();
  exchange.sendXml('VersioningConfiguration', { Status: status && STATUS_NAMES[status] });
}

export async function putBucketVersioning(call: BucketCall): Promise<void> {
  const { exchange, bucket, access } = call;
  const status = parseVersioning(await readDocument(call));
  if (status === 'suspended') access.requireUnlimited('Suspending versioning');
  await bucket.keyspace.setVersioning(status);
  bucket.settings.invalidate();
  exchange.send(200);
}

export function parseVersioning(document: Buffer): keyof typeof STATUS_NAMES {
  const root = parseXml(document, 'VersioningConfiguration');
  const [status, mfa] = [root.optional('Status')?.trim(), root.optional('MfaDelete')?.trim() ?? 'Disabled'];
  const other = root.otherThan(['Status', 'MfaDelete']);
  if (other !== undefined) throw notImplemented(`${other} in a versioning configuration`);
  if (mfa !== 'Disabled') throw mfa === 'Enabled' ? notImplemented('MFA delete') : malformedXml('MfaDelete must be Enabled or Disabled');
  if (status === undefined) throw new S3Error('IllegalVersioningConfigurationException', 'The configuration needs a Status.');
  if (status !== 'Enabled' && status !== 'Suspended') throw malformedXml('Status must be Enabled or Suspended');
  return status === 'Enabled' ? 'enabled' : 'suspended';
}

/** An empty ID names no version. */
export function parseVersionId(text: string | undefined): string | undefined {
  if (!text || isVersionId(text)) return text || undefined;
  throw new S3Error('InvalidArgument', 'The version ID is not valid: take it from a listing of the versions, or use "null".');
}

/** Of a read or a deletion. A bucket that has never been versioned has none. */
export function versionHeaders(version: Deleted | undefined): Record<string, string> {
  return version ? { 'x-amz-version-id': version.id, ...(version.isMarker && { 'x-amz-delete-marker': 'true' }) } : {};
}

/** Of a write. While versioning is suspended, it has none. */
export function newVersionHeaders(versionId: string | undefined): OutgoingHttpHeaders {
  return versionId === undefined || versionId === NULL_VERSION ? {} : { 'x-amz-version-id': versionId };
}

/** Of a write that has not ended yet, and was given this ID. */
export async function earlyVersionHeaders({ bucket }: BucketCall, proposedId: string): Promise<OutgoingHttpHeaders> {
  return newVersionHeaders((await bucket.keyspace.versioning()) === 'enabled' ? proposedId : undefined);
}

/** For a request that needs an object, and has found nothing or a delete marker. */
export function absence(marker: KeyInfo | undefined, versionId: string | undefined): S3Error {
  if (!marker) return versionId === undefined ? noSuchKey() : new S3Error('NoSuchVersion', 'The key has no such version.');
  const headers = { ...versionHeaders(marker.version), 'last-modified': lastModifiedOf(marker).toUTCString() };
  if (versionId === undefined) return new S3Error('NoSuchKey', 'The latest version of the key is a delete marker.', headers);
  return new S3Error('MethodNotAllowed', 'The version is a delete marker, which can only be deleted.', { ...headers, allow: 'DELETE' });
}

/** Throws unless a request has found an object. */
export function requireObject(info: KeyInfo | undefined, versionId: string | undefined): KeyInfo {
  if (!info || info.version?.isMarker) throw absence(info, versionId);
  return info;
}
