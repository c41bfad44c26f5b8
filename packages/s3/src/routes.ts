// The supported operations. A request with any other method, parameter or feature header gets 501 before it has any effect.
import type { Need } from './buckets/bucket.js';
import { notImplemented } from './errors.js';
import type { Exchange } from './http/exchange.js';
import { CONTENT_HEADERS } from './object_record.js';
import { createBucket, deleteBucket, getBucketLocation, getBucketVersioning, headBucket, listBuckets } from './operations/buckets.js';
import { checkVersion, type BucketCall, type Call } from './operations/call.js';
import { completeMultipartUpload } from './operations/complete_upload.js';
import { deleteBucketCors, getBucketCors, putBucketCors } from './operations/cors.js';
import { deleteObject, deleteObjects } from './operations/delete_objects.js';
import { OVERRIDE_PREFIX, getObject, getObjectAttributes } from './operations/get_object.js';
import { listObjectVersions, listObjects, listObjectsV2 } from './operations/list_objects.js';
import * as multipart from './operations/multipart.js';
import { copyObject, putObject } from './operations/put_object.js';
import * as tagging from './operations/tagging.js';

export interface Route {
  readonly name: string;
  /** The method, and `/`, `/bucket` or `/bucket/key`. */
  readonly request: string;
  /** The parameter that selects the operation, or `copy` for the header x-amz-copy-source. */
  readonly selectors: readonly string[];
  readonly parameters: readonly string[];
  readonly run: (call: Call) => Promise<void>;
}

function route(name: string, pattern: string, run: Route['run'], parameters: readonly string[] = []): Route {
  const [request = '', ...selectors] = pattern.split('?');
  return { name, request, selectors, parameters, run };
}

function inBucket(need: Need, run: (call: BucketCall) => Promise<void>): Route['run'] {
  return (call) => {
    const { exchange, identity, chain, buckets } = call;
    const { bucket: label, key } = exchange.target;
    return buckets.use(
      label,
      async (bucket) => {
        await bucket.authorize(identity, need);
        await run({ exchange, identity, chain, buckets, bucket, key });
      },
      { canRepeat: () => exchange.isUntouched },
    );
  };
}

const LIST = ['prefix', 'delimiter', 'encoding-type'];
const GET = ['versionId', 'partNumber', ...CONTENT_HEADERS.map((name) => OVERRIDE_PREFIX + name)];

/** The first that matches applies. */
export const ROUTES: readonly Route[] = [
  route('ListParts', 'GET /bucket/key?uploadId', inBucket('read', multipart.listParts), ['max-parts', 'part-number-marker']),
  route('GetObjectTagging', 'GET /bucket/key?tagging', inBucket('read', tagging.getObjectTagging), ['versionId']),
  route('GetObjectAttributes', 'GET /bucket/key?attributes', inBucket('read', getObjectAttributes), ['versionId']),
  route('GetObject', 'GET /bucket/key', inBucket('read', getObject), GET),
  route('HeadObject', 'HEAD /bucket/key', inBucket('read', getObject), GET),
  route('UploadPartCopy', 'PUT /bucket/key?uploadId?copy', inBucket('write', multipart.uploadPartCopy), ['partNumber']),
  route('UploadPart', 'PUT /bucket/key?uploadId', inBucket('write', multipart.uploadPart), ['partNumber']),
  route('PutObjectTagging', 'PUT /bucket/key?tagging', inBucket('write', tagging.putObjectTagging), ['versionId']),
  route('CopyObject', 'PUT /bucket/key?copy', inBucket('write', copyObject)),
  route('PutObject', 'PUT /bucket/key', inBucket('write', putObject)),
  route('CreateMultipartUpload', 'POST /bucket/key?uploads', inBucket('write', multipart.createMultipartUpload)),
  route('CompleteMultipartUpload', 'POST /bucket/key?uploadId', inBucket('write', completeMultipartUpload)),
  route('AbortMultipartUpload', 'DELETE /bucket/key?uploadId', inBucket('write', multipart.abortMultipartUpload)),
  route('DeleteObjectTagging', 'DELETE /bucket/key?tagging', inBucket('write', tagging.deleteObjectTagging), ['versionId']),
  route('DeleteObject', 'DELETE /bucket/key', inBucket('write', deleteObject), ['versionId']),
  route('ListObjectsV2', 'GET /bucket?list-type', inBucket('read', listObjectsV2), [
    ...LIST,
    'max-keys',
    'continuation-token',
    'start-after',
    'fetch-owner',
  ]),
  route('ListObjectVersions', 'GET /bucket?versions', inBucket('read', listObjectVersions), [
    ...LIST,
    'max-keys',
    'key-marker',
    'version-id-marker',
  ]),
  route('ListMultipartUploads', 'GET /bucket?uploads', inBucket('read', multipart.listMultipartUploads), [
    ...LIST,
    'max-uploads',
    'key-marker',
    'upload-id-marker',
  ]),
  route('GetBucketLocation', 'GET /bucket?location', inBucket('read', getBucketLocation)),
  route('GetBucketVersioning', 'GET /bucket?versioning', inBucket('read', getBucketVersioning)),
  route('GetBucketCors', 'GET /bucket?cors', inBucket('read', getBucketCors)),
  route('GetBucketTagging', 'GET /bucket?tagging', inBucket('read', tagging.getBucketTagging)),
  route('ListObjects', 'GET /bucket', inBucket('read', listObjects), [...LIST, 'max-keys', 'marker']),
  route('HeadBucket', 'HEAD /bucket', inBucket('read', headBucket)),
  route('PutBucketCors', 'PUT /bucket?cors', inBucket('configure', putBucketCors)),
  route('PutBucketTagging', 'PUT /bucket?tagging', inBucket('configure', tagging.putBucketTagging)),
  route('CreateBucket', 'PUT /bucket', createBucket),
  route('DeleteObjects', 'POST /bucket?delete', inBucket('write', deleteObjects)),
  route('DeleteBucketCors', 'DELETE /bucket?cors', inBucket('configure', deleteBucketCors)),
  route('DeleteBucketTagging', 'DELETE /bucket?tagging', inBucket('configure', tagging.deleteBucketTagging)),
  route('DeleteBucket', 'DELETE /bucket', inBucket('read', deleteBucket)),
  route('ListBuckets', 'GET /', listBuckets, ['prefix', 'max-buckets', 'continuation-token']),
];

/** Signatures, headers that a presigner has moved into the query, and the `x-` parameters that S3 reserves for logs. */
const COMMON_PARAMETER = /^(x-.*|AWSAccessKeyId|Signature|Expires|content-type|content-md5)$/i;
const UNSUPPORTED_HEADER =
  /^x-amz-((copy-source-)?server-side-encryption|object-lock-|grant-|website-redirect-|write-offset-|rename-|if-match-initiated-time|(source-)?expected-bucket-owner|mfa)/;
/** Headers of unsupported features, with the values that ask for what the gateway does anyway. */
const DEFAULT_VALUES = new Map([
  ['x-amz-acl', ['private', 'bucket-owner-full-control']],
  ['x-amz-storage-class', ['standard']],
  ['x-amz-bucket-object-lock-enabled', ['false']],
  ['x-amz-object-ownership', ['bucketownerenforced']],
]);

export function routeOf(exchange: Exchange): Route {
  const { method, query, target } = exchange;
  const request = `${method} ${target.key !== '' ? '/bucket/key' : target.bucket !== '' ? '/bucket' : '/'}`;
  const isSelected = (selector: string): boolean => (selector === 'copy' ? 'x-amz-copy-source' in exchange.headers : query.has(selector));
  const found = ROUTES.find((candidate) => candidate.request === request && candidate.selectors.every(isSelected));
  if (!found) throw notImplemented(`This ${request} request`);
  for (const name of query.keys()) {
    const isKnown = found.parameters.includes(name) || (name !== 'copy' && found.selectors.includes(name)) || COMMON_PARAMETER.test(name);
    if (!isKnown) throw notImplemented(`${request}?${name}`);
  }
  for (const name in exchange.headers) {
    const value = exchange.header(name) ?? '';
    if (UNSUPPORTED_HEADER.test(name)) throw notImplemented(`The header ${name}`);
    if (value !== '' && DEFAULT_VALUES.get(name)?.includes(value.toLowerCase()) === false) throw notImplemented(`"${name}: ${value}"`);
  }
  checkVersion(query.get('versionId'));
  return found;
}
