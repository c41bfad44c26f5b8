import type { OutgoingHttpHeaders } from 'node:http';

import type { KeyInfo, OpenKey } from '@daos/dfs/keyspace';
import { isDfsError } from '@daos/dfs';

import { S3Error, noSuchKey, notImplemented } from '../errors.js';
import { headerValue, type Exchange } from '../http/exchange.js';
import { parseRange, type ByteRange } from '../http/range.js';
import { CONTENT_HEADERS, lastModifiedOf, quoted, recordOf, type ObjectRecord } from '../object_record.js';
import { checksumHeaders, checksumXml, integerParameter, type BucketCall } from './call.js';
import { isNotModified } from './conditions.js';

export const PARTS_MAX = 10_000;

/** Runs `use` with one version of a key. A key that is not a valid path does not exist. */
export async function withObject<T>(
  { bucket, key, identity }: Pick<BucketCall, 'bucket' | 'key' | 'identity'>,
  use: (object: OpenKey, record: ObjectRecord) => Promise<T> | T,
  isWhole = false,
): Promise<T> {
  const object = await bucket.keyspace.open(key, identity, { isWhole }).catch((error: unknown) => {
    if (!isDfsError(error, 'EINVAL')) throw error;
  });
  if (!object) throw noSuchKey();
  try {
    return await use(object, recordOf(object.info));
  } finally {
    await object.close();
  }
}

/** GetObject and HeadObject. */
export function getObject(call: BucketCall): Promise<void> {
  const { exchange } = call;
  const isGet = exchange.method === 'GET';
  const send = async (object: OpenKey, record: ObjectRecord): Promise<void> => {
    const { info } = object;
    const validators = { etag: quoted(record.etag), 'last-modified': lastModifiedOf(info).toUTCString() };
    if (isNotModified(exchange, info, record.etag)) {
      return exchange.send(304, {
        ...validators,
        ...Object.fromEntries(record.headers.filter(([name]) => /^(cache-control|expires)$/.test(name))),
      });
    }
    const headers: OutgoingHttpHeaders = { ...validators, 'accept-ranges': 'bytes', 'content-type': 'application/octet-stream' };
    for (const [name, value] of record.headers) headers[name] = value;
    for (const name of CONTENT_HEADERS) {
      const override = exchange.query.get(`response-${name}`);
      if (override !== undefined) headers[name] = headerValue(`response-${name}`, override);
    }
    if (record.tags.length > 0) headers['x-amz-tagging-count'] = record.tags.length;
    if (record.parts && exchange.query.has('partNumber')) headers['x-amz-mp-parts-count'] = partCountOf(record);
    const range = rangeOf(exchange, info, record, Object.values(validators));
    const { offset, length } = range ?? { offset: 0, length: info.size };
    if (range) headers['content-range'] = `bytes ${offset}-${offset + length - 1}/${info.size}`;
    else if (exchange.header('x-amz-checksum-mode')?.toUpperCase() === 'ENABLED') Object.assign(headers, checksumHeaders(record.checksum));
    headers['content-length'] = length;
    await exchange.stream(range ? 206 : 200, headers, isGet ? object.read(offset, length) : []);
  };
  return withObject(call, send, isGet && exchange.header('range') === undefined);
}

export function getObjectAttributes(call: BucketCall): Promise<void> {
  const { exchange } = call;
  const wanted = (exchange.header('x-amz-object-attributes') ?? '').split(',').map((name) => name.trim());
  return withObject(call, ({ info }, record) => {
    const attributes = {
      ETag: record.etag,
      Checksum: record.checksum && checksumXml(record.checksum),
      ObjectParts: record.parts && { PartsCount: partCountOf(record) },
      StorageClass: 'STANDARD',
      ObjectSize: info.size,
    };
    if (!wanted.every((name) => Object.hasOwn(attributes, name))) {
      throw new S3Error('InvalidArgument', `x-amz-object-attributes must list some of ${Object.keys(attributes).join(', ')}.`);
    }
    const chosen = Object.fromEntries(Object.entries(attributes).filter(([name]) => wanted.includes(name)));
    exchange.sendXml('GetObjectAttributesResponse', chosen, { 'last-modified': lastModifiedOf(info).toUTCString() });
  });
}

/** Undefined for the whole object. */
function rangeOf(exchange: Exchange, { size }: KeyInfo, record: ObjectRecord, validators: readonly string[]): ByteRange | undefined {
  const [header, ifRange] = [exchange.header('range'), exchange.header('if-range')];
  const number = integerParameter(exchange, 'partNumber', 1, PARTS_MAX);
  if (number === undefined)
    return header === undefined || (ifRange && !validators.includes(ifRange)) ? undefined : parseRange(header, size);
  if (header !== undefined) throw new S3Error('InvalidRequest', 'A request can have a Range or a partNumber, not both.');
  if (record.uploadId !== undefined && !record.parts) throw notImplemented('partNumber for an object with so many different part sizes');
  let [offset, rest] = [0, number - 1];
  for (const [count, length] of record.parts ?? [[1, size]]) {
    if (rest < count) return size === 0 ? undefined : { offset: offset + rest * length, length };
    [offset, rest] = [offset + count * length, rest - count];
  }
  throw new S3Error('InvalidPartNumber', `The object has no part ${number}.`);
}

function partCountOf({ parts = [] }: ObjectRecord): number {
  return parts.reduce((sum, [count]) => sum + count, 0);
}
