import { randomBytes } from 'node:crypto';

import type { KeyInfo, ListResult } from '@daos/dfs/keyspace';

import { actionOn } from '../access/actions.js';
import { typeOf } from '../body/checksums.js';
import { S3Error } from '../errors.js';
import type { Exchange } from '../http/exchange.js';
import { formatQuery, uriEncode } from '../http/target.js';
import type { XmlFields } from '../http/xml.js';
import { bareRecordOf, lastModifiedOf, quoted, recordOf, type ObjectRecord } from '../object_record.js';
import { PAGE_ITEMS_MAX, integerParameter, ownerXml, type BucketCall } from './call.js';
import { typeByExtension } from './get_object.js';

/** A continuation token: its version, the ID of the listing, and the last key. */
const TOKEN = /^1([0-9a-f]{16})([\w-]+)$/;
/** Not every name of a header can be that of an XML element. */
const ELEMENT_NAME = /^[\w.-]+$/;

/** The parameters that all listings share. */
export class ListParameters {
  readonly prefix: string;
  readonly delimiter: string;
  readonly limit: number;
  readonly encodingType: string | undefined;

  constructor(exchange: Exchange, limitName: string) {
    const { query } = exchange;
    this.prefix = query.get('prefix') ?? '';
    this.delimiter = query.get('delimiter') ?? '';
    this.limit = Math.min(integerParameter(exchange, limitName) ?? PAGE_ITEMS_MAX, PAGE_ITEMS_MAX);
    this.encodingType = query.get('encoding-type');
    if ((this.encodingType ?? 'url') !== 'url') throw new S3Error('InvalidArgument', 'encoding-type must be "url".');
  }

  encode(text: string | undefined): string | undefined {
    return this.encodingType === undefined || text === undefined ? text : uriEncode(text, true);
  }

  get xml(): XmlFields {
    return { Prefix: this.encode(this.prefix), Delimiter: this.encode(this.delimiter || undefined), EncodingType: this.encodingType };
  }

  prefixesXml(prefixes: readonly string[]): XmlFields[] {
    return prefixes.map((prefix) => ({ Prefix: this.encode(prefix) }));
  }
}

export async function listObjects(call: BucketCall): Promise<void> {
  const { exchange } = call;
  const marker = exchange.query.get('marker') ?? '';
  const { page, parameters, head } = await list(call, marker);
  exchange.sendXml('ListBucketResult', {
    ...head,
    // botocore does not decode the prefix of this operation.
    Prefix: parameters.prefix,
    Marker: parameters.encode(marker),
    NextMarker: parameters.encode(page.next),
    Contents: await objectsXml(call, parameters, page.keys, true),
    CommonPrefixes: parameters.prefixesXml(page.prefixes),
  });
}

export async function listObjectsV2(call: BucketCall): Promise<void> {
  const { exchange } = call;
  const { query } = exchange;
  if (query.get('list-type') !== '2') throw new S3Error('InvalidArgument', 'list-type must be 2.');
  const [token, startAfter] = [query.get('continuation-token'), query.get('start-after')];
  const { listing, after } = token ? parseToken(token) : { listing: randomBytes(8).toString('hex'), after: startAfter ?? '' };
  const { page, parameters, head } = await list(call, after, listing);
  exchange.sendXml('ListBucketResult', {
    ...head,
    KeyCount: page.keys.length + page.prefixes.length,
    StartAfter: parameters.encode(startAfter),
    ContinuationToken: token,
    NextContinuationToken: page.next && `1${listing}${Buffer.from(page.next).toString('base64url')}`,
    Contents: await objectsXml(call, parameters, page.keys, query.get('fetch-owner') === 'true'),
    CommonPrefixes: parameters.prefixesXml(page.prefixes),
  });
}

async function list(
  { exchange, bucket, access, identity }: BucketCall,
  after: string,
  listing?: string,
): Promise<{ page: ListResult; parameters: ListParameters; head: XmlFields }> {
  const parameters = new ListParameters(exchange, 'max-keys');
  const { prefix, delimiter, limit } = parameters;
  const others = access.actors(['ListBucket'], '').filter((actor) => actor !== identity);
  const page = await bucket.keyspace.list(identity, { prefix, delimiter, after, limit, others, ...(listing && { listing }) });
  return {
    page,
    parameters,
    head: { Name: exchange.target.bucket, ...parameters.xml, MaxKeys: limit, IsTruncated: page.next !== undefined },
  };
}

function parseToken(token: string): { listing: string; after: string } {
  const [, listing, key] = TOKEN.exec(token) ?? [];
  if (listing === undefined || key === undefined) throw new S3Error('InvalidArgument', 'The continuation token is not valid.');
  return { listing, after: Buffer.from(key, 'base64url').toString() };
}

/** The digest of a short file reveals its content, so only those who may read a file see it. */
export async function objectsXml(
  call: BucketCall,
  parameters: ListParameters,
  keys: readonly KeyInfo[],
  hasOwner: boolean,
): Promise<XmlFields[]> {
  const objects: XmlFields[] = [];
  const hasMetadata = call.exchange.query.get('metadata') === 'true';
  for (const info of keys) {
    const record = recordOf(info);
    const shown = (await call.access.mayRead(info, record, actionOn('GetObject', oldVersionOf(info)))) ? record : bareRecordOf(info);
    const object = objectXml(parameters, info, shown, hasOwner ? ownerXml(info.uid, call.identity) : undefined);
    objects.push(hasMetadata && shown === record ? { ...object, ...(await metadataXml(call, info, record)) } : object);
  }
  return objects;
}

/** MinIO's extension, by which `mc find` selects. It capitalizes the names of user metadata. */
async function metadataXml({ access }: BucketCall, info: KeyInfo, record: ObjectRecord): Promise<XmlFields> {
  const UserMetadata: Record<string, string> = { 'content-type': typeByExtension(info.key) };
  for (const [name, value] of record.headers) {
    const element = name.startsWith('x-') ? name.replace(/(?<=^|-)[a-z]/g, (letter) => letter.toUpperCase()) : name;
    if (ELEMENT_NAME.test(element)) UserMetadata[element] = Buffer.from(value, 'latin1').toString();
  }
  const showsTags = record.tags.length > 0 && (await access.mayRead(info, record, actionOn('GetObjectTagging', oldVersionOf(info))));
  return { UserMetadata, UserTags: showsTags ? formatQuery(record.tags) : undefined };
}

function oldVersionOf({ version }: KeyInfo): string | undefined {
  return version?.retiredMs === undefined ? undefined : version.id;
}

function objectXml(parameters: ListParameters, info: KeyInfo, { etag, checksum }: ObjectRecord, Owner: XmlFields | undefined): XmlFields {
  return {
    Key: parameters.encode(info.key),
    LastModified: lastModifiedOf(info).toISOString(),
    ETag: quoted(etag),
    ChecksumAlgorithm: checksum?.algorithm,
    ChecksumType: checksum && typeOf(checksum),
    Size: info.size,
    Owner,
    StorageClass: 'STANDARD',
  };
}
