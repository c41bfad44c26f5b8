import { DaosError } from '@daos/common';
import { DfsError, type ErrnoName } from '@daos/dfs';

const STATUS = {
  AccessDenied: 403,
  AccessForbidden: 403,
  AuthorizationHeaderMalformed: 400,
  AuthorizationQueryParametersError: 400,
  BadDigest: 400,
  BadRequest: 400,
  BucketAlreadyExists: 409,
  BucketAlreadyOwnedByYou: 409,
  BucketNotEmpty: 409,
  CopyRequired: 409,
  EntityTooLarge: 400,
  EntityTooSmall: 400,
  IllegalVersioningConfigurationException: 400,
  IncompleteBody: 400,
  InsufficientStorage: 507,
  QuotaExceeded: 403,
  InternalError: 500,
  InvalidAccessKeyId: 403,
  InvalidArgument: 400,
  InvalidBucketName: 400,
  InvalidDigest: 400,
  InvalidPart: 400,
  InvalidPartOrder: 400,
  InvalidPolicyDocument: 400,
  InvalidRange: 416,
  InvalidRequest: 400,
  InvalidTag: 400,
  InvalidURI: 400,
  KeyConflict: 409,
  KeyTooLongError: 400,
  MalformedPOSTRequest: 400,
  MalformedPolicy: 400,
  MalformedTrailerError: 400,
  MalformedXML: 400,
  MaxMessageLengthExceeded: 400,
  MaxPostPreDataLengthExceededError: 400,
  MaxVersionsExceeded: 400,
  MetadataTooLarge: 400,
  MethodNotAllowed: 405,
  MissingContentLength: 411,
  NoSuchBucket: 404,
  NoSuchBucketPolicy: 404,
  NoSuchCORSConfiguration: 404,
  NoSuchKey: 404,
  NoSuchLifecycleConfiguration: 404,
  NoSuchPublicAccessBlockConfiguration: 404,
  NoSuchSnapshot: 404,
  NoSuchTagSet: 404,
  NoSuchUpload: 404,
  NoSuchVersion: 404,
  NoSuchWebsiteConfiguration: 404,
  NotImplemented: 501,
  ObjectLockConfigurationNotFoundError: 404,
  OperationAborted: 409,
  OwnershipControlsNotFoundError: 404,
  PreconditionFailed: 412,
  ReplicationConfigurationNotFoundError: 404,
  RequestHeaderSectionTooLarge: 400,
  RequestTimeTooSkewed: 403,
  RequestTimeout: 400,
  ServerSideEncryptionConfigurationNotFoundError: 404,
  ServiceUnavailable: 503,
  SignatureDoesNotMatch: 403,
  SlowDown: 503,
  XAmzContentSHA256Mismatch: 400,
} as const;

export type S3ErrorCode = keyof typeof STATUS;

/** A failure as the client sees it. */
export class S3Error extends Error {
  override readonly name = 'S3Error';
  readonly status: number;

  constructor(
    readonly code: S3ErrorCode,
    message: string,
    readonly headers: Readonly<Record<string, string>> = {},
  ) {
    super(message);
    this.status = STATUS[code];
  }
}

export function notImplemented(what: string): S3Error {
  return new S3Error('NotImplemented', `${what} is not supported by this gateway.`);
}

export function noSuchKey(): S3Error {
  return new S3Error('NoSuchKey', 'The key does not exist.', { 'x-amz-delete-marker': 'false' });
}

/** The refusals of a keyspace. */
const CODE_OF_ERRNO: Partial<Record<ErrnoName, S3ErrorCode>> = {
  EACCES: 'AccessDenied',
  EBUSY: 'OperationAborted',
  EEXIST: 'KeyConflict',
  EINVAL: 'InvalidArgument',
  EMLINK: 'MaxVersionsExceeded',
  ENAMETOOLONG: 'KeyTooLongError',
  ENOENT: 'NoSuchUpload',
  ENOTDIR: 'KeyConflict',
  ENOTEMPTY: 'BucketNotEmpty',
  ESTALE: 'ServiceUnavailable',
};

const VERSIONS_ADVICE =
  'With versioning, a deletion without a version ID needs space too: list the versions, and delete them by their IDs. Abort unfinished uploads.';

export function toS3Error(error: unknown): S3Error {
  if (error instanceof S3Error) return error;
  if (error instanceof DfsError && error.cause instanceof DaosError) return toS3Error(error.cause);
  if (error instanceof DfsError) return new S3Error(CODE_OF_ERRNO[error.code] ?? 'InternalError', `${error.path}: ${error.detail}.`);
  if (!(error instanceof DaosError)) return new S3Error('InternalError', 'The gateway has failed; see its log.');
  if (error.der === 'NOSPACE') return new S3Error('InsufficientStorage', `No space is left: ${error.detail}. ${VERSIONS_ADVICE}`);
  if (error.der === 'QUOTA_LIMIT')
    return new S3Error('QuotaExceeded', `The bucket has reached a quota: ${error.detail}. ${VERSIONS_ADVICE}`);
  if (error.der === 'NO_PERM') return new S3Error('AccessDenied', `The gateway has no access: ${error.message}`);
  const isPermanent = ['IO', 'CSUM', 'DATA_LOSS', 'RF', 'INVAL', 'DF_INCOMPT'].includes(error.der);
  return new S3Error(isPermanent ? 'InternalError' : 'ServiceUnavailable', error.message);
}
