import type { OutgoingHttpHeaders } from 'node:http';
import { posix } from 'node:path';

import { isDfsError } from '@daos/dfs';
import { canRemove, type KeyInfo, type KeyOpenOptions, type OpenKey, type User } from '@daos/dfs/keyspace';
import mime from 'mime';

import { PUBLIC } from '../access/access.js';
import { typeOf } from '../body/checksums.js';
import { enforcerOf } from '../buckets/expiring_keys.js';
import { expiryOf, type Expirable } from '../buckets/lifecycle.js';
import { S3Error, notImplemented } from '../errors.js';
import { headerValue, type Exchange } from '../http/exchange.js';
import { parseRange, type ByteRange } from '../http/range.js';
import { uriEncode } from '../http/target.js';
import type { XmlFields } from '../http/xml.js';
import {
  BINARY_TYPE,
  PARTS_MAX,
  lastModifiedOf,
  partsOf,
  quoted,
  recordOf,
  type ObjectPart,
  type ObjectRecord,
  type Pairs,
} from '../object_record.js';
import { PAGE_ITEMS_MAX, checksumHeaders, checksumXml, integerParameter, parseInteger, type BucketCall } from './call.js';
import { isNotModified } from './conditions.js';
import { absence, versionHeaders } from './versioning.js';

export const OVERRIDE_PREFIX = 'response-';

/** Runs `use` with one version of a key. A key that is not a valid path does not exist. */
export async function withObject<T>(
  { bucket, access, key, versionId, identity }: BucketCall,
  use: (object: OpenKey, record: ObjectRecord) => Promise<T> | T,
  wanted: Pick<KeyOpenOptions, 'isWhole' | 'isInfoOnly'> = {},
): Promise<T> {
  let object: OpenKey | undefined;
  try {
    object = await bucket.keyspace.open(key, identity, { ...wanted, versionId, findsMarker: true });
  } catch (error) {
    if (!isDfsError(error, 'EINVAL')) throw error;
  }
  // As in S3, whoever may not list a bucket does not learn which keys are missing.
  if (!object || object.info.version?.isMarker) {
    const isHidden = identity === PUBLIC && access.actors(['ListBucket'], '').length === 0;
    throw isHidden ? access.denial(['GetObject'], key) : absence(object?.info, versionId);
  }
  try {
    const record = recordOf(object.info);
    if (identity === PUBLIC && !(await access.isPublished(object.info, record))) throw access.denial(['GetObject'], key);
    return await use(object, record);
  } finally {
    await object.close();
  }
}

/** Announces only a removal that the rules can carry out. */
export function expirationHeader(
  { bucket, access, expirer }: BucketCall,
  object: Expirable,
  tags: Pairs,
  mayRemove: (user: User) => boolean,
): OutgoingHttpHeaders {
  const { lifecycle } = access.settings;
  const user = lifecycle && enforcerOf(bucket, lifecycle, access.acls).user;
  const expiry = user && mayRemove(user) && expiryOf(lifecycle.value, object, tags, expirer.dayMs);
  return expiry
    ? { 'x-amz-expiration': `expiry-date="${new Date(expiry.timeMs).toUTCString()}", rule-id="${uriEncode(expiry.rule.id)}"` }
    : {};
}

/** GetObject and HeadObject. */
export function getObject(call: BucketCall): Promise<void> {
  const { exchange } = call;
  const isGet = exchange.method === 'GET';
  const send = async (object: OpenKey, record: ObjectRecord): Promise<void> => {
    const { info } = object;
    const [etag, modified] = [quoted(record.etag), lastModifiedOf(info).toUTCString()];
    const headers: OutgoingHttpHeaders = { etag, 'last-modified': modified, ...versionHeaders(info.version) };
    if (isNotModified(exchange, info, record.etag)) {
      for (const [name, value] of record.headers) if (name === 'cache-control' || name === 'expires') headers[name] = value;
      return exchange.send(304, headers);
    }
    headers['accept-ranges'] = 'bytes';
    headers['x-content-type-options'] = 'nosniff';
    headers['content-type'] = typeByExtension(info.key);
    // The rules for current versions do not apply to others.
    if (info.version?.retiredMs === undefined)
      Object.assign(
        headers,
        expirationHeader(call, info, record.tags, (user) => canRemove(user, info)),
      );
    for (const [name, value] of record.headers) headers[name] = value;
    // The route admits only those of content headers.
    for (const [name, value] of exchange.query) {
      if (!name.startsWith(OVERRIDE_PREFIX)) continue;
      // Anybody could otherwise have a public file served as HTML.
      if (!call.caller.identity) throw new S3Error('InvalidRequest', `${name} needs a signed request.`);
      headers[name.slice(OVERRIDE_PREFIX.length)] = headerValue(name, value);
    }
    if (record.tags.length > 0) headers['x-amz-tagging-count'] = record.tags.length;
    const part = requestedPart(exchange, info, record);
    if (part && record.parts) headers['x-amz-mp-parts-count'] = partsOf(record).length;
    const range = part?.length ? part : requestedRange(exchange, info, [etag, modified]);
    const { offset, length } = range ?? { offset: 0, length: part ? 0 : info.size };
    if (range) headers['content-range'] = `bytes ${offset}-${offset + length - 1}/${info.size}`;
    // Clients compare the checksum with the bytes that they receive.
    const checksum = part ? part.checksum : range ? undefined : record.checksum;
    if (record.checksum && checksum && exchange.header('x-amz-checksum-mode')?.toUpperCase() === 'ENABLED') {
      Object.assign(headers, checksumHeaders(checksum), { 'x-amz-checksum-type': typeOf(record.checksum) });
    }
    headers['content-length'] = length;
    const status = range ? 206 : 200;
    if (!isGet || object.content) return exchange.send(status, headers, object.content?.subarray(offset, offset + length));
    await exchange.stream(status, headers, object.read(offset, length));
  };
  return withObject(call, send, { isWhole: isGet && exchange.header('range') === undefined, isInfoOnly: !isGet });
}

export function getObjectAttributes(call: BucketCall): Promise<void> {
  const { exchange } = call;
  const wanted = (exchange.header('x-amz-object-attributes') ?? '').split(',').map((name) => name.trim());
  return withObject(call, ({ info }, record) => {
    const attributes = {
      ETag: record.etag,
      Checksum: record.checksum && checksumXml(record.checksum),
      ObjectParts: record.parts && partsXml(exchange, record),
      StorageClass: 'STANDARD',
      ObjectSize: info.size,
    };
    if (!wanted.every((name) => Object.hasOwn(attributes, name))) {
      throw new S3Error('InvalidArgument', `x-amz-object-attributes must list some of ${Object.keys(attributes).join(', ')}.`);
    }
    const chosen = Object.fromEntries(Object.entries(attributes).filter(([name]) => wanted.includes(name)));
    exchange.sendXml('GetObjectAttributesResponse', chosen, {
      'last-modified': lastModifiedOf(info).toUTCString(),
      ...versionHeaders(info.version),
    });
  });
}

export function typeByExtension(key: string): string {
  return mime.getType(posix.extname(key)) ?? BINARY_TYPE;
}

/** Undefined for the whole object. */
function requestedRange(exchange: Exchange, { size }: KeyInfo, validators: readonly string[]): ByteRange | undefined {
  const [header, ifRange] = [exchange.header('range'), exchange.header('if-range')];
  return header === undefined || (ifRange && !validators.includes(ifRange)) ? undefined : parseRange(header, size);
}

/** An object that was not uploaded in parts is its own part 1. */
function requestedPart(exchange: Exchange, { size }: KeyInfo, record: ObjectRecord): ObjectPart | undefined {
  const number = integerParameter(exchange, 'partNumber', 1, PARTS_MAX);
  if (number === undefined) return undefined;
  if (exchange.header('range') !== undefined) throw new S3Error('InvalidRequest', 'A request can have a Range or a partNumber, not both.');
  if (record.uploadId !== undefined && !record.parts) throw notImplemented('partNumber for an object with so many different part sizes');
  const part = (record.parts ? partsOf(record) : [{ number: 1, offset: 0, length: size, checksum: record.checksum }])[number - 1];
  if (!part) throw new S3Error('InvalidPart', `The object has no part ${number}.`);
  return part;
}

function partsXml(exchange: Exchange, record: ObjectRecord): XmlFields {
  const [limit = PAGE_ITEMS_MAX, marker = 0] = ['x-amz-max-parts', 'x-amz-part-number-marker'].map((name) =>
    parseInteger(name, exchange.header(name)),
  );
  const parts = partsOf(record);
  const page = parts.slice(marker, marker + Math.min(limit, PAGE_ITEMS_MAX));
  return {
    PartsCount: parts.length,
    PartNumberMarker: marker,
    NextPartNumberMarker: marker + page.length,
    MaxParts: limit,
    IsTruncated: marker + page.length < parts.length,
    Part: page.map(({ number, length, checksum }) => ({ PartNumber: number, Size: length, ...checksumXml(checksum, { withType: false }) })),
  };
}
