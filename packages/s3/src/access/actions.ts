// The actions that bucket policies name, without their prefix `s3:`.
import type { Need } from '../buckets/bucket.js';

const OBJECT_NEEDS = {
  GetObject: 'read',
  GetObjectAcl: 'read',
  GetObjectTagging: 'read',
  GetObjectRetention: 'read',
  GetObjectLegalHold: 'read',
  ListMultipartUploadParts: 'read',
  PutObject: 'write',
  PutObjectAcl: 'write',
  PutObjectTagging: 'write',
  DeleteObject: 'write',
  DeleteObjectTagging: 'write',
  AbortMultipartUpload: 'write',
} as const satisfies Record<string, Need>;

const BUCKET_NEEDS = {
  ListBucket: 'read',
  ListBucketMultipartUploads: 'read',
  GetAccelerateConfiguration: 'read',
  GetBucketAcl: 'read',
  GetBucketCORS: 'read',
  GetBucketLocation: 'read',
  GetBucketLogging: 'read',
  GetBucketNotification: 'read',
  GetBucketObjectLockConfiguration: 'read',
  GetBucketOwnershipControls: 'read',
  GetBucketPolicy: 'read',
  GetBucketPolicyStatus: 'read',
  GetBucketPublicAccessBlock: 'read',
  GetBucketRequestPayment: 'read',
  GetBucketTagging: 'read',
  GetBucketVersioning: 'read',
  GetBucketWebsite: 'read',
  GetEncryptionConfiguration: 'read',
  GetLifecycleConfiguration: 'read',
  GetReplicationConfiguration: 'read',
  PutBucketAcl: 'configure',
  PutBucketCORS: 'configure',
  PutBucketPolicy: 'configure',
  PutBucketPublicAccessBlock: 'configure',
  PutBucketTagging: 'configure',
  PutLifecycleConfiguration: 'configure',
  DeleteBucketPolicy: 'configure',
  DeleteBucket: 'destroy',
} as const satisfies Record<string, Need>;

export type Action = keyof typeof OBJECT_NEEDS | keyof typeof BUCKET_NEEDS;

/** What each action needs in the container's ACL. */
export const NEED_OF: Readonly<Record<Action, Need>> = { ...OBJECT_NEEDS, ...BUCKET_NEEDS };

/** The only version of an object is the current one, so the actions on versions are other names for those on objects. */
export const ACTIONS_BY_NAME: ReadonlyMap<string, Action> = new Map([
  ...(Object.keys(NEED_OF) as Action[]).map((action) => [action, action] as const),
  ...(
    ['GetObject', 'GetObjectAcl', 'GetObjectTagging', 'PutObjectAcl', 'PutObjectTagging', 'DeleteObject', 'DeleteObjectTagging'] as const
  ).map((action) => [action.replace('Object', 'ObjectVersion'), action] as const),
  ['ListBucketVersions', 'ListBucket'],
  ['GetObjectAttributes', 'GetObject'],
  ['GetObjectVersionAttributes', 'GetObject'],
]);

/** Actions of S3 and MinIO that the gateway refuses whatever a policy says. A policy may name them beside others. */
export const UNPERFORMED_ACTIONS: readonly string[] = [
  ...['PutObjectRetention', 'PutObjectLegalHold', 'BypassGovernanceRetention', 'PutBucketObjectLockConfiguration', 'RestoreObject'],
  ...['GetObjectTorrent', 'GetObjectVersionTorrent', 'GetObjectVersionForReplication', 'ObjectOwnerOverrideToBucketOwner'],
  ...['ReplicateObject', 'ReplicateDelete', 'ReplicateTags', 'DeleteBucketWebsite', 'ListenBucketNotification'],
  ...['Logging', 'Notification', 'OwnershipControls', 'RequestPayment', 'Versioning', 'Website'].map((name) => `PutBucket${name}`),
  ...['Accelerate', 'Encryption', 'Replication'].map((name) => `Put${name}Configuration`),
  ...['Analytics', 'IntelligentTiering', 'Inventory', 'Metrics'].flatMap((name) => [`Get${name}Configuration`, `Put${name}Configuration`]),
];

export function isOnObject(action: Action): boolean {
  return action in OBJECT_NEEDS;
}
