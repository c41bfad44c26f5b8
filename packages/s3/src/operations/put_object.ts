import { randomUUID } from 'node:crypto';
import type { OutgoingHttpHeaders } from 'node:http';

import {
  INLINE_BYTES_MAX,
  collect,
  exposureOfAll,
  exposureOfCopy,
  formerBarriers,
  proposeVersionId,
  type Exposure,
  type KeyInfo,
  type OpenKey,
} from '@daos/dfs/keyspace';

import { parseAlgorithm } from '../body/checksums.js';
import { DigestedData, type Content } from '../body/digests.js';
import { BODY_BYTES_MAX, objectPayload } from '../body/payload.js';
import { S3Error, toS3Error } from '../errors.js';
import type { Exchange } from '../http/exchange.js';
import { encodeRecord, quoted, recordOf, storedHeadersOf, type Description, type ObjectRecord } from '../object_record.js';
import { objectAclOf, type ObjectAcl } from './acl.js';
import { authorized, inBucket } from './authorized.js';
import { checksumHeaders, checksumXml, type BucketCall } from './call.js';
import { isNotModified, preconditionFailed, writeCondition } from './conditions.js';
import { copySourceOf } from './copy_source.js';
import { expirationHeader, withObject } from './get_object.js';
import { tagsOfHeader } from './tagging.js';
import { earlyVersionHeaders, newVersionHeaders, requireObject } from './versioning.js';

/** What a request says about a new object. */
export type NewObject = Description & ObjectAcl;

/** An object that was just written. */
export type Stored = ObjectRecord & { readonly versionId?: string | undefined };

export async function descriptionOf(call: BucketCall): Promise<NewObject> {
  return { headers: storedHeadersOf(call.exchange), tags: tagsOfHeader(call.exchange), ...(await objectAclOf(call)) };
}

export async function putObject(call: BucketCall): Promise<void> {
  const { exchange, key } = call;
  const [description, content] = [await descriptionOf(call), await contentOf(call)];
  const { etag, checksum, tags, versionId } = await store(call, description, content);
  const stored = { key, size: content.size ?? exchange.receivedBytes, ctimeNs: BigInt(Date.now()) * 1_000_000n };
  const expiration = expirationHeader(call, stored, tags, ({ uid }) => uid === 0 || uid === call.identity.uid);
  exchange.send(200, { etag: quoted(etag), ...checksumHeaders(checksum), ...expiration, ...newVersionHeaders(versionId) });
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
  const isToItself = source.bucket === exchange.target.bucket && source.key === call.key && !algorithm;
  const proposedId = proposeVersionId(Date.now(), randomUUID());
  let ofSource: OutgoingHttpHeaders = {};
  const copy = withCopySource(call, (object, record): Promise<Stored> => {
    const { size, version } = object.info;
    const isRestore = version !== undefined && source.versionId !== undefined;
    if (isToItself && !replacesHeaders && !isRestore) {
      throw new S3Error('InvalidRequest', 'A copy of an object to itself must replace its metadata.');
    }
    // With versioning, it adds a version as any other copy does.
    if (isToItself && !version) return redescribe(call, describe, exposure);
    ofSource = sourceVersionHeaders(object.info);
    if (size > BODY_BYTES_MAX) throw new S3Error('InvalidRequest', 'A source of more than 5 GiB must be copied in parts.');
    const description = { ...describe(record), exposure: exposureOfAll(exposure, [exposureOfSource(call, object.info)]) };
    return store(call, description, new DigestedData(size, object.read(0, size), algorithm ?? record.checksum?.algorithm), proposedId);
  });
  const { etag, checksum, versionId } = await exchange.keepAlive(copy, async () => ({
    ...ofSource,
    ...(await earlyVersionHeaders(call, proposedId)),
  }));
  const result = { LastModified: new Date().toISOString(), ETag: quoted(etag), ...checksumXml(checksum) };
  exchange.sendXml('CopyObjectResult', result, { ...ofSource, ...newVersionHeaders(versionId) });
}

export function sourceVersionHeaders({ version }: KeyInfo): OutgoingHttpHeaders {
  return version ? { 'x-amz-copy-source-version-id': version.id } : {};
}

/** Runs `use` with the object that `x-amz-copy-source` names, if the caller may read it and its conditions hold. */
export async function withCopySource<T>(call: BucketCall, use: (object: OpenKey, record: ObjectRecord) => Promise<T>): Promise<T> {
  const source = copySourceOf(call.exchange);
  const read = (reader: BucketCall): Promise<T> =>
    withObject(reader, (object, record) => {
      if (isNotModified(call.exchange, object.info, record.etag, 'x-amz-copy-source-')) throw preconditionFailed('on the source');
      return use(object, record);
    });
  return inBucket(call, source.bucket, (open) => authorized(open, ['GetObject'], source.key, read, source.versionId)).catch(
    (error: unknown) => {
      throw toS3Error(error).code === 'MethodNotAllowed'
        ? new S3Error('InvalidRequest', 'The source of a copy cannot be a delete marker.')
        : error;
    },
  );
}

/** The directories that the source shares with its copy keep protecting both. */
export function exposureOfSource({ exchange, key }: BucketCall, source: KeyInfo): Exposure {
  const parents = (bucket: string, path: string): string[] => [bucket, ...path.split('/').slice(0, -1)];
  const own = parents(exchange.target.bucket, key);
  const apart = parents(copySourceOf(exchange).bucket, source.key).findIndex((name, depth) => name !== own[depth]);
  const shared = apart < 0 ? source.above.length : apart;
  return exposureOfCopy(source.file, [...source.above.slice(shared), ...formerBarriers(source, shared)]);
}

/** A keyspace reads a small body before its first RPC. That is kept, so that the request can run again in a recreated bucket. */
async function contentOf(call: BucketCall): Promise<Content> {
  const { exchange } = call;
  if (exchange.content) return exchange.content;
  const payload = objectPayload(call);
  if (payload.size === undefined || payload.size > INLINE_BYTES_MAX) return payload;
  return (exchange.content = { size: payload.size, data: await collect(payload.data, payload.size), digests: payload.digests });
}

export async function store(
  call: BucketCall,
  { exposure, ...description }: NewObject,
  content: Content,
  proposedId?: string,
): Promise<Stored> {
  const { exchange, bucket, key, identity } = call;
  const record = (): ObjectRecord => ({ etag: content.digests.etag, checksum: content.digests.checksum, ...description });
  const request = { size: content.size, data: content.data, condition: writeCondition(exchange, identity), exposure };
  if (call.hasNextActor && !exchange.content) await bucket.keyspace.checkPut(key, identity, request);
  const versionId = await bucket.keyspace.put(key, identity, { annotation: () => encodeRecord(record()), proposedId, ...request });
  return { ...record(), versionId };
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
  return recordOf(requireObject(before, undefined));
}

function isReplaced(exchange: Exchange, what: 'metadata' | 'tagging'): boolean {
  const directive = exchange.header(`x-amz-${what}-directive`) ?? 'COPY';
  if (directive === 'COPY' || directive === 'REPLACE') return directive === 'REPLACE';
  throw new S3Error('InvalidArgument', `x-amz-${what}-directive must be COPY or REPLACE.`);
}
