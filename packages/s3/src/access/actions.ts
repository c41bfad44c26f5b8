// The actions that bucket policies name, without their prefix `s3:`.
import type { Need } from '../buckets/bucket.js';

/** The most that an action can destroy or expose. */
export type Risk =
  /** It changes nothing that decides what is kept, or who reads it. */
  | 'none'
  /** It shows data or names to its caller. */
  | 'reads'
  /** It replaces or removes a current object or an upload. Versioning keeps what was stored. */
  | 'replaces'
  /** It can give one object readers, for as long as the caller's key can read it. */
  | 'publishes'
  /** It destroys a version for good. */
  | 'purges'
  /** As `purges`, if it tags what is stored already, and a lifecycle rule selects noncurrent versions by their tags. */
  | 'purgesByRule'
  /** As a setting, which outlives the key and ignores its limits, it can destroy versions, or give objects readers. */
  | 'purgesBySetting'
  | 'exposesBySetting'
  /** It destroys the settings that protect the bucket's name. */
  | 'dropsSettings';

export interface ActionClass {
  readonly on: 'object' | 'bucket';
  /** In the container's ACL. */
  readonly need: Need;
  readonly risk: Risk;
}

const onObject = (need: Need, risk: Risk): ActionClass => ({ on: 'object', need, risk });
const onBucket = (need: Need, risk: Risk): ActionClass => ({ on: 'bucket', need, risk });
const READS_SETTING = onBucket('read', 'none');

/** The one table by which limited keys, policies and the container's ACL judge an action. */
export const ACTIONS = {
  GetObject: onObject('read', 'reads'),
  GetObjectAcl: onObject('read', 'reads'),
  GetObjectTagging: onObject('read', 'reads'),
  GetObjectRetention: onObject('read', 'reads'),
  GetObjectLegalHold: onObject('read', 'reads'),
  ListMultipartUploadParts: onObject('read', 'reads'),
  GetObjectVersion: onObject('read', 'reads'),
  GetObjectVersionAcl: onObject('read', 'reads'),
  GetObjectVersionTagging: onObject('read', 'reads'),
  PutObjectVersionAcl: onObject('write', 'publishes'),
  PutObjectVersionTagging: onObject('write', 'purgesByRule'),
  DeleteObjectVersion: onObject('write', 'purges'),
  DeleteObjectVersionTagging: onObject('write', 'replaces'),
  PutObject: onObject('write', 'replaces'),
  PutObjectAcl: onObject('write', 'publishes'),
  PutObjectTagging: onObject('write', 'purgesByRule'),
  DeleteObject: onObject('write', 'replaces'),
  DeleteObjectTagging: onObject('write', 'replaces'),
  AbortMultipartUpload: onObject('write', 'replaces'),
  ListBucket: onBucket('read', 'reads'),
  ListBucketVersions: onBucket('read', 'reads'),
  ListBucketMultipartUploads: onBucket('read', 'reads'),
  GetAccelerateConfiguration: READS_SETTING,
  GetBucketAcl: READS_SETTING,
  GetBucketCORS: READS_SETTING,
  GetBucketLocation: READS_SETTING,
  GetBucketLogging: READS_SETTING,
  GetBucketNotification: READS_SETTING,
  GetBucketObjectLockConfiguration: READS_SETTING,
  GetBucketOwnershipControls: READS_SETTING,
  GetBucketPolicy: READS_SETTING,
  GetBucketPolicyStatus: READS_SETTING,
  GetBucketPublicAccessBlock: READS_SETTING,
  GetBucketRequestPayment: READS_SETTING,
  GetBucketTagging: READS_SETTING,
  GetBucketVersioning: READS_SETTING,
  GetBucketWebsite: READS_SETTING,
  GetEncryptionConfiguration: READS_SETTING,
  GetLifecycleConfiguration: READS_SETTING,
  GetReplicationConfiguration: READS_SETTING,
  PutBucketAcl: onBucket('configure', 'exposesBySetting'),
  // A page still needs a signature, or a public object.
  PutBucketCORS: onBucket('configure', 'none'),
  PutBucketPolicy: onBucket('configure', 'exposesBySetting'),
  PutBucketPublicAccessBlock: onBucket('configure', 'exposesBySetting'),
  PutBucketTagging: onBucket('configure', 'none'),
  // While it is suspended, a write destroys the null version.
  PutBucketVersioning: onBucket('configure', 'purgesBySetting'),
  PutLifecycleConfiguration: onBucket('configure', 'purgesBySetting'),
  DeleteBucketPolicy: onBucket('configure', 'exposesBySetting'),
  DeleteBucket: onBucket('destroy', 'dropsSettings'),
} as const satisfies Record<string, ActionClass>;

export type Action = keyof typeof ACTIONS;

export const ACTIONS_BY_NAME: ReadonlyMap<string, Action> = new Map([
  ...(Object.keys(ACTIONS) as Action[]).map((action) => [action, action] as const),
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
  return ACTIONS[action].on === 'object';
}
