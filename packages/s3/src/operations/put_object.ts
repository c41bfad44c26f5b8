import { INLINE_BYTES_MAX, collect, exposureOfAll, exposureOfCopy, type Exposure, type KeyInfo, type OpenKey } from '@daos/dfs/keyspace';

import { parseAlgorithm } from '../body/checksums.js';
import { DigestedData, type Content } from '../body/digests.js';
import { BODY_BYTES_MAX, objectPayload } from '../body/payload.js';
import { S3Error, noSuchKey } from '../errors.js';
import type { Exchange } from '../http/exchange.js';
import { encodeRecord, quoted, recordOf, storedHeadersOf, type Description, type ObjectRecord } from '../object_record.js';
import { objectAclOf, type ObjectAcl } from './acl.js';
import { authorized, inBucket } from './authorized.js';
import { checksumHeaders, checksumXml, type BucketCall } from './call.js';
import { isNotModified, preconditionFailed, writeCondition } from './conditions.js';
import { copySourceOf } from './copy_source.js';
import { expirationHeader, withObject } from './get_object.js';
import { tagsOfHeader } from './tagging.js';

/** What a request says about a new object. */
export type NewObject = Description & ObjectAcl;

export async function descriptionOf(call: BucketCall): Promise<NewObject> {
  return { headers: storedHeadersOf(call.exchange), tags: tagsOfHeader(call.exchange), ...(await objectAclOf(call)) };
}

export async function putObject(call: BucketCall): Promise<void> {
  const { exchange, key } = call;
  const [description, content] = [await descriptionOf(call), await contentOf(call)];
  const { etag, checksum, tags } = await store(call, description, content);
  const stored = { key, size: content.size ?? exchange.receivedBytes, ctimeNs: BigInt(Date.now()) * 1_000_000n };
  const expiration = expirationHeader(call, stored, tags, ({ uid }) => uid === 0 || uid === call.identity.uid);
  exchange.send(200, { etag: quoted(etag), ...checksumHeaders(checksum), ...expiration });
}

export async function copyObject(call: BucketCall): Promise<void> {
  const { exchange } = call;
  const [replacesHeaders, replacesTags] = [isReplaced(exchange, 'metadata'), isReplaced(exchange, 'tagging')];
  const { exposure, ...acl } = await objectAclOf(call);
  const describe = (source: Description): Description => ({
    headers: replacesHeaders ? storedHeadersOf(exchange) : source.headers,
    tags: replacesTags ? tagsOfHeader(exchange) : source.tags,
    ...acl,
  });
  const named = exchange.header('x-amz-checksum-algorithm');
  const algorithm = named === undefined ? undefined : parseAlgorithm(named);
  const source = copySourceOf(exchange);
  const isInPlace = source.bucket === exchange.target.bucket && source.key === call.key && !algorithm;
  const copy = withCopySource(call, (object, record) => {
    if (isInPlace && !replacesHeaders) throw new S3Error('InvalidRequest', 'A copy of an object to itself must replace its metadata.');
    if (isInPlace) return redescribe(call, describe, exposure);
    const { size } = object.info;
    if (size > BODY_BYTES_MAX) throw new S3Error('InvalidRequest', 'A source of more than 5 GiB must be copied in parts.');
    const description = { ...describe(record), exposure: exposureOfAll(exposure, [exposureOfSource(call, object.info)]) };
    return store(call, description, new DigestedData(size, object.read(0, size), algorithm ?? record.checksum?.algorithm));
  });
  const { etag, checksum } = await exchange.keepAlive(copy);
  exchange.sendXml('CopyObjectResult', { LastModified: new Date().toISOString(), ETag: quoted(etag), ...checksumXml(checksum) });
}

/** Runs `use` with the object that `x-amz-copy-source` names, if the caller may read it and its conditions hold. */
export async function withCopySource<T>(call: BucketCall, use: (object: OpenKey, record: ObjectRecord) => Promise<T>): Promise<T> {
  const source = copySourceOf(call.exchange);
  const read = (reader: BucketCall): Promise<T> =>
    withObject(reader, (object, record) => {
      if (isNotModified(call.exchange, object.info, record.etag, 'x-amz-copy-source-')) throw preconditionFailed('on the source');
      return use(object, record);
    });
  return inBucket(call, source.bucket, (open) => authorized(open, ['GetObject'], source.key, read));
}

/** The directories that the source shares with its copy keep protecting both. */
export function exposureOfSource({ exchange, key }: BucketCall, source: KeyInfo): Exposure {
  const parents = (bucket: string, path: string): string[] => [bucket, ...path.split('/').slice(0, -1)];
  const own = parents(exchange.target.bucket, key);
  const apart = parents(copySourceOf(exchange).bucket, source.key).findIndex((name, depth) => name !== own[depth]);
  return exposureOfCopy(source.file, apart < 0 ? [] : source.above.slice(apart));
}

/** A keyspace reads a small body before its first RPC. That is kept, so that the request can run again in a recreated bucket. */
async function contentOf(call: BucketCall): Promise<Content> {
  const { exchange } = call;
  if (exchange.content) return exchange.content;
  const payload = objectPayload(call);
  if (payload.size === undefined || payload.size > INLINE_BYTES_MAX) return payload;
  return (exchange.content = { size: payload.size, data: await collect(payload.data, payload.size), digests: payload.digests });
}

export async function store(call: BucketCall, { exposure, ...description }: NewObject, content: Content): Promise<ObjectRecord> {
  const { exchange, bucket, key, identity } = call;
  const record = (): ObjectRecord => ({ etag: content.digests.etag, checksum: content.digests.checksum, ...description });
  const request = { size: content.size, data: content.data, condition: writeCondition(exchange, identity), exposure };
  if (call.hasNextActor && !exchange.content) await bucket.keyspace.checkPut(key, identity, request);
  await bucket.keyspace.put(key, identity, { annotation: () => encodeRecord(record()), ...request });
  return record();
}

/** Changes metadata without copying the data. */
async function redescribe(
  call: BucketCall,
  describe: (current: Description) => Description,
  exposure: ObjectAcl['exposure'],
): Promise<ObjectRecord> {
  const { exchange, bucket, key, identity } = call;
  const before = await bucket.keyspace.annotate(key, identity, { setsTime: true, exposure }, (current) => {
    const record = recordOf(current);
    writeCondition(exchange, identity)?.(current);
    if (isNotModified(exchange, current, record.etag, 'x-amz-copy-source-')) throw preconditionFailed('on the source');
    return encodeRecord({ ...record, ...describe(record) });
  });
  if (!before) throw noSuchKey();
  return recordOf(before);
}

function isReplaced(exchange: Exchange, what: 'metadata' | 'tagging'): boolean {
  const directive = exchange.header(`x-amz-${what}-directive`) ?? 'COPY';
  if (directive === 'COPY' || directive === 'REPLACE') return directive === 'REPLACE';
  throw new S3Error('InvalidArgument', `x-amz-${what}-directive must be COPY or REPLACE.`);
}
