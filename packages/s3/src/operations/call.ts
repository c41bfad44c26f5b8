import type { Access } from '../access/access.js';
import type { Caller } from '../access/authenticator.js';
import type { Grants } from '../access/grants.js';
import type { Identity } from '../access/identity.js';
import type { SignatureChain } from '../access/signature_v4.js';
import { headerOf, typeOf, type Checksum } from '../body/checksums.js';
import type { Bucket } from '../buckets/bucket.js';
import type { Buckets } from '../buckets/buckets.js';
import type { Expirer } from '../buckets/expirer.js';
import { S3Error } from '../errors.js';
import type { Exchange } from '../http/exchange.js';
import type { XmlFields } from '../http/xml.js';

export const PAGE_ITEMS_MAX = 1000;

/** What all requests of a gateway share. */
export interface Services {
  readonly buckets: Buckets;
  readonly grants: Grants;
  readonly expirer: Expirer;
  readonly allowsAnonymous: boolean;
  readonly ignoresPublicAcls: boolean;
}

/** A request whose signature, if any, was verified. */
export interface Call extends Services {
  readonly exchange: Exchange;
  readonly caller: Caller;
  readonly chain: SignatureChain | undefined;
}

/** One whose bucket is open. */
export interface OpenCall extends Call {
  readonly bucket: Bucket;
  readonly access: Access;
}

/** One attempt of a request, as one of its actors. */
export interface BucketCall extends OpenCall {
  readonly key: string;
  /** Undefined for the latest version. */
  readonly versionId?: string | undefined;
  readonly identity: Identity;
  /** Another actor is tried if this one is refused before the body is consumed. */
  readonly hasNextActor: boolean;
}

/** For the operations that nobody can delegate. */
export function signerOf({ caller: { identity } }: Call): Identity {
  if (!identity) throw new S3Error('AccessDenied', 'This request must be signed.');
  return identity;
}

export function integerParameter({ query }: Exchange, name: string, min?: number, max?: number): number | undefined {
  return parseInteger(name, query.get(name), min, max);
}

export function parseInteger(name: string, text: string | undefined, min = 0, max = 2 ** 31 - 1): number | undefined {
  if (text === undefined) return undefined;
  if (/^\d+$/.test(text) && Number(text) >= min && Number(text) <= max) return Number(text);
  throw new S3Error('InvalidArgument', `${name} must be an integer from ${min} to ${max}.`);
}

export function ownerXml(uid: number, { user, uid: callerUid }: Identity): XmlFields {
  return { ID: uid, DisplayName: uid === callerUid ? user : uid };
}

export function checksumHeaders(checksum: Checksum | undefined): Record<string, string> {
  return checksum ? { [headerOf(checksum.algorithm)]: checksum.value, 'x-amz-checksum-type': typeOf(checksum) } : {};
}

export function checksumXml(checksum: Checksum | undefined, { withType = true } = {}): XmlFields {
  return checksum ? { [`Checksum${checksum.algorithm}`]: checksum.value, ChecksumType: withType ? typeOf(checksum) : undefined } : {};
}
