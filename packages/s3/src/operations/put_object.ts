import type { OpenKey } from '@daos/dfs/keyspace';

import { parseAlgorithm } from '../body/checksums.js';
import { DigestedData } from '../body/digests.js';
import { BODY_BYTES_MAX, objectPayload } from '../body/payload.js';
import { S3Error, noSuchKey } from '../errors.js';
import type { Exchange } from '../http/exchange.js';
import { parseQuery, splitAt, uriDecode } from '../http/target.js';
import { encodeRecord, quoted, recordOf, storedHeadersOf, type Description, type ObjectRecord } from '../object_record.js';
import { checkVersion, checksumHeaders, checksumXml, type BucketCall } from './call.js';
import { isNotModified, preconditionFailed, writeCondition } from './conditions.js';
import { withObject } from './get_object.js';
import { tagsOfHeader } from './tagging.js';

export function descriptionOf(exchange: Exchange): Description {
  return { headers: storedHeadersOf(exchange), tags: tagsOfHeader(exchange) };
}

export async function putObject(call: BucketCall): Promise<void> {
  const { exchange } = call;
  const { etag, checksum } = await store(call, descriptionOf(exchange), objectPayload(call));
  exchange.send(200, { etag: quoted(etag), ...checksumHeaders(checksum) });
}

export async function copyObject(call: BucketCall): Promise<void> {
  const { exchange } = call;
  const [replacesHeaders, replacesTags] = [isReplaced(exchange, 'metadata'), isReplaced(exchange, 'tagging')];
  const describe = (source: Description): Description => ({
    headers: replacesHeaders ? storedHeadersOf(exchange) : source.headers,
    tags: replacesTags ? tagsOfHeader(exchange) : source.tags,
  });
  const named = exchange.header('x-amz-checksum-algorithm');
  const algorithm = named === undefined ? undefined : parseAlgorithm(named);
  const source = copySourceOf(exchange);
  const isInPlace = source.bucket === exchange.target.bucket && source.key === call.key && !algorithm;
  if (isInPlace && !replacesHeaders) throw new S3Error('InvalidRequest', 'A copy of an object to itself must replace its metadata.');
  const copy = withCopySource(call, (object, record) => {
    if (isInPlace) return redescribe(call, describe);
    const { size } = object.info;
    if (size > BODY_BYTES_MAX) throw new S3Error('InvalidRequest', 'A source of more than 5 GiB must be copied in parts.');
    return store(call, describe(record), new DigestedData(size, object.read(0, size), algorithm ?? record.checksum?.algorithm));
  });
  const { etag, checksum } = await exchange.keepAlive(copy);
  exchange.sendXml('CopyObjectResult', { LastModified: new Date().toISOString(), ETag: quoted(etag), ...checksumXml(checksum) });
}

/** Runs `use` with the object that `x-amz-copy-source` names, if the caller may read it and its conditions hold. */
export function withCopySource<T>(call: BucketCall, use: (object: OpenKey, record: ObjectRecord) => Promise<T>): Promise<T> {
  const { exchange, identity, buckets } = call;
  const source = copySourceOf(exchange);
  return buckets.use(source.bucket, async (bucket) => {
    await bucket.authorize(identity, 'read');
    return withObject({ bucket, key: source.key, identity }, (object, record) => {
      if (isNotModified(exchange, object.info, record.etag, 'x-amz-copy-source-')) throw preconditionFailed('on the source');
      return use(object, record);
    });
  });
}

async function store(
  { exchange, bucket, key, identity }: BucketCall,
  description: Description,
  content: DigestedData,
): Promise<ObjectRecord> {
  const { headers, tags } = description;
  const record = (): ObjectRecord => ({ etag: content.digests.etag, checksum: content.digests.checksum, headers, tags });
  const { size, data } = content;
  await bucket.keyspace.put(key, identity, { size, data, annotation: () => encodeRecord(record()), condition: writeCondition(exchange) });
  return record();
}

/** Changes metadata without copying the data. */
async function redescribe(call: BucketCall, describe: (current: Description) => Description): Promise<ObjectRecord> {
  const { exchange, bucket, key, identity } = call;
  const before = await bucket.keyspace.annotate(key, identity, { setsTime: true }, (current) => {
    const record = recordOf(current);
    writeCondition(exchange)?.(current);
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
