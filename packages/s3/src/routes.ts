// The supported operations. A request with any other method, subresource or feature header gets 501 before it has any effect.
import type { Action } from './access/actions.js';
import { notImplemented } from './errors.js';
import { getArchive } from './extensions/archive.js';
import * as ownKeys from './extensions/own_keys.js';
import { rename } from './extensions/rename.js';
import * as snapshots from './extensions/snapshots.js';
import type { Exchange } from './http/exchange.js';
import { checkDistinct } from './http/target.js';
import { CONTENT_HEADERS } from './object_record.js';
import * as acl from './operations/acl.js';
import { authorized, inBucket } from './operations/authorized.js';
import { createBucket, deleteBucket, headBucket, listBuckets } from './operations/buckets.js';
import type { BucketCall, Call, Services } from './operations/call.js';
import { completeMultipartUpload } from './operations/complete_upload.js';
import { withEitherPlus } from './operations/copy_source.js';
import { deleteBucketCors, getBucketCors, putBucketCors } from './operations/cors.js';
import { deleteObject, deleteObjects } from './operations/delete_objects.js';
import { OVERRIDE_PREFIX, getObject, getObjectAttributes } from './operations/get_object.js';
import { listObjects, listObjectsV2 } from './operations/list_objects.js';
import { listObjectVersions } from './operations/list_versions.js';
import * as multipart from './operations/multipart.js';
import { postObject } from './operations/post_object.js';
import { copyObject, putObject } from './operations/put_object.js';
import * as settings from './operations/settings.js';
import * as tagging from './operations/tagging.js';
import { getBucketVersioning, parseVersionId, putBucketVersioning } from './operations/versioning.js';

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

/** An operation that takes an action of a bucket policy, and perhaps others. */
function as(action: Action, run: (call: BucketCall) => Promise<void>, others: readonly Action[] = []): Route['run'] {
  return (call) => {
    const { bucket, key, query } = call.exchange.target;
    const versionId = parseVersionId(query.get('versionId'));
    return inBucket(call, bucket, (open) =>
      authorized(open, [action, ...others, ...impliedActions(call.exchange, action)], key, run, versionId),
    );
  };
}

/** As in S3, a write takes the actions of what its headers do besides. Comparing an ETag is reading. */
function impliedActions(exchange: Exchange, action: Action): Action[] {
  if (action !== 'PutObject' && action !== 'DeleteObject') return [];
  const actions: Action[] = [];
  if (acl.isAudience(acl.cannedAclOf(exchange))) actions.push('PutObjectAcl');
  if (exchange.header('x-amz-tagging')) actions.push('PutObjectTagging');
  if (['if-match', 'if-none-match'].some((name) => (exchange.header(name) ?? '*') !== '*')) actions.push('GetObject');
  return actions;
}

const { absent, unset } = settings;
const noObjectLock = absent('InvalidRequest', 'object lock');
const LIST = ['prefix', 'delimiter', 'encoding-type'];
const OVERRIDES = CONTENT_HEADERS.map((name) => OVERRIDE_PREFIX + name);
const GET = ['versionId', 'partNumber', ...OVERRIDES];

/** Queries of features that cannot be enabled. */
const UNCONFIGURED = [
  [
    'GetBucketEncryption',
    'encryption',
    'GetEncryptionConfiguration',
    absent('ServerSideEncryptionConfigurationNotFoundError', 'encryption'),
  ],
  [
    'GetObjectLockConfiguration',
    'object-lock',
    'GetBucketObjectLockConfiguration',
    absent('ObjectLockConfigurationNotFoundError', 'object lock'),
  ],
  ['GetBucketWebsite', 'website', 'GetBucketWebsite', absent('NoSuchWebsiteConfiguration', 'website')],
  ['GetBucketReplication', 'replication', 'GetReplicationConfiguration', absent('ReplicationConfigurationNotFoundError', 'replication')],
  ['GetBucketOwnershipControls', 'ownershipControls', 'GetBucketOwnershipControls', absent('OwnershipControlsNotFoundError', 'ownership')],
  ['GetBucketLogging', 'logging', 'GetBucketLogging', unset('BucketLoggingStatus')],
  ['GetBucketNotificationConfiguration', 'notification', 'GetBucketNotification', unset('NotificationConfiguration')],
  ['GetBucketAccelerateConfiguration', 'accelerate', 'GetAccelerateConfiguration', unset('AccelerateConfiguration')],
  ['GetBucketRequestPayment', 'requestPayment', 'GetBucketRequestPayment', unset('RequestPaymentConfiguration', { Payer: 'BucketOwner' })],
] as const;

const readSnapshot = as('GetObject', snapshots.getSnapshotObject, ['GetObjectVersion']);

/** What S3 lacks. A snapshot has earlier files, so a denial of versions applies to it too. */
const EXTENSIONS: readonly Route[] = [
  route('ListSnapshots', 'GET /bucket?daos-snapshots', as('ListBucket', snapshots.listSnapshots, ['ListBucketVersions']), ['prefix']),
  route('ListSnapshotObjects', 'GET /bucket?daos-snapshot', as('ListBucket', snapshots.listSnapshotObjects, ['ListBucketVersions']), [
    ...LIST,
    'max-keys',
    'marker',
  ]),
  route('GetSnapshotObject', 'GET /bucket/key?daos-snapshot', readSnapshot, OVERRIDES),
  route('HeadSnapshotObject', 'HEAD /bucket/key?daos-snapshot', readSnapshot, OVERRIDES),
  route(
    'RestoreSnapshotObject',
    'PUT /bucket/key?daos-snapshot',
    as('PutObject', snapshots.restoreSnapshotObject, ['GetObject', 'GetObjectVersion']),
  ),
  route('Rename', 'POST /bucket/key?daos-rename', as('PutObject', rename)),
  route('GetZip', 'GET /bucket?daos-zip', as('ListBucket', getArchive), ['prefix', 'names', 'dry-run']),
  route('ListKeys', 'GET /?daos-keys', ownKeys.listKeys),
  route('CreateKey', 'POST /?daos-keys', ownKeys.createKey),
  route('RevokeKey', 'DELETE /?daos-keys', ownKeys.revokeKey, ['id']),
];

/** The first that matches applies. */
export const ROUTES: readonly Route[] = [
  ...EXTENSIONS,
  route('ListParts', 'GET /bucket/key?uploadId', as('ListMultipartUploadParts', multipart.listParts), ['max-parts', 'part-number-marker']),
  route('GetObjectTagging', 'GET /bucket/key?tagging', as('GetObjectTagging', tagging.getObjectTagging), ['versionId']),
  route('GetObjectAttributes', 'GET /bucket/key?attributes', as('GetObject', getObjectAttributes), ['versionId']),
  route('GetObjectAcl', 'GET /bucket/key?acl', as('GetObjectAcl', acl.getObjectAcl), ['versionId']),
  route('GetObjectRetention', 'GET /bucket/key?retention', as('GetObjectRetention', noObjectLock), ['versionId']),
  route('GetObjectLegalHold', 'GET /bucket/key?legal-hold', as('GetObjectLegalHold', noObjectLock), ['versionId']),
  route('GetObject', 'GET /bucket/key', as('GetObject', getObject), GET),
  route('HeadObject', 'HEAD /bucket/key', as('GetObject', getObject), GET),
  route('UploadPartCopy', 'PUT /bucket/key?uploadId?copy', withEitherPlus(as('PutObject', multipart.uploadPartCopy)), ['partNumber']),
  route('UploadPart', 'PUT /bucket/key?uploadId', as('PutObject', multipart.uploadPart), ['partNumber']),
  route('PutObjectTagging', 'PUT /bucket/key?tagging', as('PutObjectTagging', tagging.putObjectTagging), ['versionId']),
  route('PutObjectAcl', 'PUT /bucket/key?acl', as('PutObjectAcl', acl.putObjectAcl), ['versionId']),
  route('CopyObject', 'PUT /bucket/key?copy', withEitherPlus(as('PutObject', copyObject))),
  route('PutObject', 'PUT /bucket/key', as('PutObject', putObject)),
  route('CreateMultipartUpload', 'POST /bucket/key?uploads', as('PutObject', multipart.createMultipartUpload)),
  route('CompleteMultipartUpload', 'POST /bucket/key?uploadId', as('PutObject', completeMultipartUpload)),
  route('AbortMultipartUpload', 'DELETE /bucket/key?uploadId', as('AbortMultipartUpload', multipart.abortMultipartUpload)),
  route('DeleteObjectTagging', 'DELETE /bucket/key?tagging', as('DeleteObjectTagging', tagging.deleteObjectTagging), ['versionId']),
  route('DeleteObject', 'DELETE /bucket/key', as('DeleteObject', deleteObject), ['versionId']),
  route('ListObjectsV2', 'GET /bucket?list-type', as('ListBucket', listObjectsV2), [
    ...LIST,
    'max-keys',
    'continuation-token',
    'start-after',
    'fetch-owner',
    'metadata',
  ]),
  route('ListObjectVersions', 'GET /bucket?versions', as('ListBucketVersions', listObjectVersions), [
    ...LIST,
    'max-keys',
    'key-marker',
    'version-id-marker',
    'metadata',
  ]),
  route('ListMultipartUploads', 'GET /bucket?uploads', as('ListBucketMultipartUploads', multipart.listMultipartUploads), [
    ...LIST,
    'max-uploads',
    'key-marker',
    'upload-id-marker',
  ]),
  route('GetBucketLocation', 'GET /bucket?location', as('GetBucketLocation', unset('LocationConstraint', ''))),
  route('GetBucketVersioning', 'GET /bucket?versioning', as('GetBucketVersioning', getBucketVersioning)),
  route('GetBucketCors', 'GET /bucket?cors', as('GetBucketCORS', getBucketCors)),
  route('GetBucketTagging', 'GET /bucket?tagging', as('GetBucketTagging', tagging.getBucketTagging)),
  route('GetBucketAcl', 'GET /bucket?acl', as('GetBucketAcl', acl.getBucketAcl)),
  route('GetBucketPolicy', 'GET /bucket?policy', as('GetBucketPolicy', settings.getBucketPolicy)),
  route('GetBucketPolicyStatus', 'GET /bucket?policyStatus', as('GetBucketPolicyStatus', settings.getBucketPolicyStatus)),
  route('GetPublicAccessBlock', 'GET /bucket?publicAccessBlock', as('GetBucketPublicAccessBlock', settings.getPublicAccessBlock)),
  route('GetBucketLifecycleConfiguration', 'GET /bucket?lifecycle', as('GetLifecycleConfiguration', settings.getBucketLifecycle)),
  ...UNCONFIGURED.map(([name, selector, action, run]) => route(name, `GET /bucket?${selector}`, as(action, run))),
  route('ListObjects', 'GET /bucket', as('ListBucket', listObjects), [...LIST, 'max-keys', 'marker']),
  route('HeadBucket', 'HEAD /bucket', as('ListBucket', headBucket)),
  route('PutBucketCors', 'PUT /bucket?cors', as('PutBucketCORS', putBucketCors)),
  route('PutBucketTagging', 'PUT /bucket?tagging', as('PutBucketTagging', tagging.putBucketTagging)),
  route('PutBucketAcl', 'PUT /bucket?acl', as('PutBucketAcl', acl.putBucketAcl)),
  route('PutBucketPolicy', 'PUT /bucket?policy', as('PutBucketPolicy', settings.putBucketPolicy)),
  route('PutPublicAccessBlock', 'PUT /bucket?publicAccessBlock', as('PutBucketPublicAccessBlock', settings.putPublicAccessBlock)),
  route('PutBucketLifecycleConfiguration', 'PUT /bucket?lifecycle', as('PutLifecycleConfiguration', settings.putBucketLifecycle)),
  route('PutBucketVersioning', 'PUT /bucket?versioning', as('PutBucketVersioning', putBucketVersioning)),
  route('CreateBucket', 'PUT /bucket', createBucket),
  route('DeleteObjects', 'POST /bucket?delete', (call) => inBucket(call, call.exchange.target.bucket, deleteObjects)),
  route('PostObject', 'POST /bucket', as('PutObject', postObject)),
  route('DeleteBucketPolicy', 'DELETE /bucket?policy', as('DeleteBucketPolicy', settings.deletion('s3.policy'))),
  route('DeleteBucketLifecycle', 'DELETE /bucket?lifecycle', as('PutLifecycleConfiguration', settings.deletion('s3.lifecycle'))),
  route('DeletePublicAccessBlock', 'DELETE /bucket?publicAccessBlock', as('PutBucketPublicAccessBlock', settings.deletePublicAccessBlock)),
  route('DeleteBucketCors', 'DELETE /bucket?cors', as('PutBucketCORS', deleteBucketCors)),
  route('DeleteBucketTagging', 'DELETE /bucket?tagging', as('PutBucketTagging', tagging.deleteBucketTagging)),
  route('DeleteBucket', 'DELETE /bucket', as('DeleteBucket', deleteBucket)),
  route('ListBuckets', 'GET /', listBuckets, ['prefix', 'max-buckets', 'continuation-token']),
];

const ROUTES_BY_REQUEST = new Map(ROUTES.map(({ request }) => [request, ROUTES.filter((route) => route.request === request)]));

/** Signatures, headers that a presigner has moved into the query, and the `x-` parameters that S3 reserves for logs. */
const COMMON_PARAMETER = /^(x-.*|AWSAccessKeyId|Signature|Expires|content-type|content-md5)$/i;
/** Parameters that select an operation in S3 or MinIO, so a read must not ignore them. Links often add others to an object's URL. */
const OBJECT_SUBRESOURCES = [
  'acl',
  'attributes',
  'legal-hold',
  'retention',
  'tagging',
  'uploadId',
  'uploads',
  'lambdaArn',
  'restore',
  'select',
  'torrent',
];
const BUCKET_SUBRESOURCES = [
  ...OBJECT_SUBRESOURCES,
  ...ROUTES.flatMap(({ selectors }) => selectors),
  ...['abac', 'analytics', 'intelligent-tiering', 'inventory', 'metadataConfiguration', 'metadataTable', 'metrics', 'session'],
  ...['events', 'replication-check', 'replication-metrics', 'replication-reset-status', 'usage'],
];
const UNSUPPORTED_HEADER =
  /^x-amz-((copy-source-)?server-side-encryption|object-lock-|grant-|website-redirect-|write-offset-|rename-|if-match-initiated-time|(source-)?expected-bucket-owner|mfa)/;
const ACL_HEADER = /^x-amz-(acl$|grant-)/;
/** Headers of which only some values are supported. */
const SUPPORTED_VALUES = new Map([
  ['x-amz-acl', acl.CANNED_ACLS],
  ['x-amz-transition-default-minimum-object-size', ['all_storage_classes_128k']],
  ['x-amz-storage-class', ['standard', 'reduced_redundancy']],
  ['x-amz-bucket-object-lock-enabled', ['false']],
  ['x-amz-object-ownership', ['bucketownerenforced', 'objectwriter']],
]);

export function routeOf(exchange: Exchange, services: Services): Route {
  const { method, query, target } = exchange;
  const request = `${method} ${target.key !== '' ? '/bucket/key' : target.bucket !== '' ? '/bucket' : '/'}`;
  const isSelected = (selector: string): boolean => (selector === 'copy' ? 'x-amz-copy-source' in exchange.headers : query.has(selector));
  const found = ROUTES_BY_REQUEST.get(request)?.find(({ selectors }) => selectors.every(isSelected));
  if (!found) throw notImplemented(`This ${request} request`);
  const isRead = method === 'GET' || method === 'HEAD';
  const subresources = target.key === '' ? BUCKET_SUBRESOURCES : OBJECT_SUBRESOURCES;
  for (const name of query.keys()) {
    if (!knows(found, name) && (!isRead || subresources.includes(name))) throw notImplemented(`${request}?${name}`);
  }
  if (target.parameters.length > query.size) checkDistinct(target.parameters.filter(([name]) => knows(found, name)));
  checkHeaders(exchange, services);
  return found;
}

/** After the signature is verified. Such a parameter must not reach an operation, or satisfy the condition of a policy. */
export function dropUnknownParameters(exchange: Exchange, found: Route): void {
  if (exchange.query.size === 0) return;
  exchange.target = { ...exchange.target, query: new Map([...exchange.query].filter(([name]) => knows(found, name))) };
}

function knows({ parameters, selectors }: Route, name: string): boolean {
  return parameters.includes(name) || (name !== 'copy' && selectors.includes(name)) || COMMON_PARAMETER.test(name);
}

export function checkHeaders(exchange: Exchange, { ignoresPublicAcls }: Services): void {
  for (const name in exchange.headers) {
    if (ignoresPublicAcls && ACL_HEADER.test(name)) continue;
    const value = exchange.header(name) ?? '';
    if (UNSUPPORTED_HEADER.test(name)) throw notImplemented(`The header ${name}`);
    if (value !== '' && SUPPORTED_VALUES.get(name)?.includes(value.toLowerCase()) === false) throw notImplemented(`"${name}: ${value}"`);
  }
}
