// The actions that bucket policies name, without their prefix `s3:`.
import type { Need } from '../buckets/bucket.js';

const OBJECT_NEEDS = {
  GetObject: 'read',
  GetObjectAcl: 'read',
  GetObjectTagging: 'read',
  GetObjectRetention: 'read',
  GetObjectLegalHold: 'read',
  ListMultipartUploadParts: 'read',
  GetObjectVersion: 'read',
  GetObjectVersionAcl: 'read',
  GetObjectVersionTagging: 'read',
  PutObjectVersionAcl: 'write',
  PutObjectVersionTagging: 'write',
  DeleteObjectVersion: 'write',
  DeleteObjectVersionTagging: 'write',
  PutObject: 'write',
  PutObjectAcl: 'write',
  PutObjectTagging: 'write',
  DeleteObject: 'write',
  DeleteObjectTagging: 'write',
  AbortMultipartUpload: 'write',
} as const satisfies Record<string, Need>;

const BUCKET_NEEDS = {
  ListBucket: 'read',
  ListBucketVersions: 'read',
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
  PutBucketVersioning: 'configure',
  PutLifecycleConfiguration: 'configure',
  DeleteBucketPolicy: 'configure',
  DeleteBucket: 'destroy',
} as const satisfies Record<string, Need>;

export type Action = keyof typeof OBJECT_NEEDS | keyof typeof BUCKET_NEEDS;

/** What each action needs in the container's ACL. */
export const NEED_OF: Readonly<Record<Action, Need>> = { ...OBJECT_NEEDS, ...BUCKET_NEEDS };

export const ACTIONS_BY_NAME: ReadonlyMap<string, Action> = new Map([
  ...(Object.keys(NEED_OF) as Action[]).map((action) => [action, action] as const),
  ['GetObjectAttributes', 'GetObject'],
  ['GetObjectVersionAttributes', 'GetObjectVersion'],
]);

/** What an action becomes when its request names a version. */
const ON_VERSION: Partial<Readonly<Record<Action, Action>>> = {
  GetObject: 'GetObjectVersion',
  GetObjectAcl: 'GetObjectVersionAcl',
  GetObjectTagging: 'GetObjectVersionTagging',
  PutObjectAcl: 'PutObjectVersionAcl',
  PutObjectTagging: 'PutObjectVersionTagging',
  DeleteObject: 'DeleteObjectVersion',
  DeleteObjectTagging: 'DeleteObjectVersionTagging',
  ListBucket: 'ListBucketVersions',
};
const PLAIN = new Map(Object.entries(ON_VERSION).map(([plain, onVersion]) => [onVersion, plain as Action]));

export function actionOn(action: Action, versionId: string | undefined): Action {
  return versionId === undefined ? action : (ON_VERSION[action] ?? action);
}

/** The counterpart of an action on versions; any other action itself. */
export function plainAction(action: Action): Action {
  return PLAIN.get(action) ?? action;
}

/** Both of a pair, or one that has no counterpart twice. */
export function pairOf(action: Action): readonly [plain: Action, onVersion: Action] {
  const plain = plainAction(action);
  return [plain, ON_VERSION[plain] ?? plain];
}

/** Actions of S3 and MinIO that the gateway refuses whatever a policy says. A policy may name them beside others. */
export const UNPERFORMED_ACTIONS: readonly string[] = [
  ...['PutObjectRetention', 'PutObjectLegalHold', 'BypassGovernanceRetention', 'PutBucketObjectLockConfiguration', 'RestoreObject'],
  ...['GetObjectTorrent', 'GetObjectVersionTorrent', 'GetObjectVersionForReplication', 'ObjectOwnerOverrideToBucketOwner'],
  ...['ReplicateObject', 'ReplicateDelete', 'ReplicateTags', 'DeleteBucketWebsite', 'ListenBucketNotification'],
  ...['Logging', 'Notification', 'OwnershipControls', 'RequestPayment', 'Website'].map((name) => `PutBucket${name}`),
  ...['Accelerate', 'Encryption', 'Replication'].map((name) => `Put${name}Configuration`),
  ...['Analytics', 'IntelligentTiering', 'Inventory', 'Metrics'].flatMap((name) => [`Get${name}Configuration`, `Put${name}Configuration`]),
];

export function isOnObject(action: Action): boolean {
  return action in OBJECT_NEEDS;
}
