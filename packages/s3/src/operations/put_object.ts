import { exposureOfCopy, type OpenKey } from '@daos/dfs/keyspace';

import { parseAlgorithm } from '../body/checksums.js';
import { DigestedData } from '../body/digests.js';
import { BODY_BYTES_MAX, objectPayload } from '../body/payload.js';
import { S3Error, noSuchKey } from '../errors.js';
import type { Exchange } from '../http/exchange.js';
import { parseQuery, splitAt, uriDecode } from '../http/target.js';
import { encodeRecord, quoted, recordOf, storedHeadersOf, type Description, type ObjectRecord } from '../object_record.js';
import { objectAclOf, type ObjectAcl } from './acl.js';
import { authorized, inBucket } from './authorized.js';
import { checkVersion, checksumHeaders, checksumXml, type BucketCall } from './call.js';
import { isNotModified, preconditionFailed, writeCondition } from './conditions.js';
import { expirationHeader, withObject } from './get_object.js';
import { tagsOfHeader } from './tagging.js';

/** What a request says about a new object. */
export type NewObject = Description & ObjectAcl;

export async function descriptionOf(call: BucketCall): Promise<NewObject> {
  return { headers: storedHeadersOf(call.exchange), tags: tagsOfHeader(call.exchange), ...(await objectAclOf(call)) };
}

export async function putObject(call: BucketCall): Promise<void> {
  const { exchange, key } = call;
  const [description, content] = [await descriptionOf(call), objectPayload(call)];
  const { etag, checksum, tags } = await store(call, description, content);
  const stored = { key, size: content.size ?? exchange.receivedBytes, ctimeNs: BigInt(Date.now()) * 1_000_000n };
  exchange.send(200, { etag: quoted(etag), ...checksumHeaders(checksum), ...expirationHeader(call, stored, tags) });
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
  if (isInPlace && !replacesHeaders) throw new S3Error('InvalidRequest', 'A copy of an object to itself must replace its metadata.');
  const copy = withCopySource(call, (object, record) => {
    if (isInPlace) return redescribe(call, describe, exposure);
    const { size } = object.info;
    if (size > BODY_BYTES_MAX) throw new S3Error('InvalidRequest', 'A source of more than 5 GiB must be copied in parts.');
    const description = { ...describe(record), exposure: exposure ?? exposureOfCopy(object.info.file) };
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

export async function store(call: BucketCall, { exposure, ...description }: NewObject, content: DigestedData): Promise<ObjectRecord> {
  const { exchange, bucket, key, identity } = call;
  const record = (): ObjectRecord => ({ etag: content.digests.etag, checksum: content.digests.checksum, ...description });
  const request = { size: content.size, data: content.data, condition: writeCondition(exchange, identity), exposure };
  if (call.hasNextActor) await bucket.keyspace.checkPut(key, identity, request);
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

function copySourceOf(exchange: Exchange): { bucket: string; key: string } {
  const [path, query] = splitAt(Buffer.from(exchange.header('x-amz-copy-source') ?? '', 'latin1').toString(), '?');
  checkVersion(parseQuery(query).get('versionId'));
  // As in S3, a plus sign is a space. s5cmd relies on that.
  const [bucket, key] = splitAt(uriDecode(path.replaceAll('+', ' ')).replace(/^\//, ''), '/');
  if (bucket === '' || key === '') throw new S3Error('InvalidArgument', 'x-amz-copy-source must have the form BUCKET/KEY.');
  return { bucket, key };
}

function isReplaced(exchange: Exchange, what: 'metadata' | 'tagging'): boolean {
  const directive = exchange.header(`x-amz-${what}-directive`) ?? 'COPY';
  if (directive === 'COPY' || directive === 'REPLACE') return directive === 'REPLACE';
  throw new S3Error('InvalidArgument', `x-amz-${what}-directive must be COPY or REPLACE.`);
}
