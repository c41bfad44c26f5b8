// Who may do what in a bucket. The key's limits and the policy's denials refuse a request. Otherwise it runs as one of its *actors*: the
// caller, or else a user who has delegated the action. The container's ACL and the file modes then apply to that user.
import { Permission } from '@daos/common';
import { canRead, type KeyInfo } from '@daos/dfs/keyspace';

import { meetsNeed, unmetNeed, type Bucket } from '../buckets/bucket.js';
import type { LifecycleRule } from '../buckets/lifecycle.js';
import type { Settings } from '../buckets/settings.js';
import { S3Error, toS3Error } from '../errors.js';
import type { ObjectRecord } from '../object_record.js';
import type { Call } from '../operations/call.js';
import { ACTIONS, isOnObject, plainAction, type Action } from './actions.js';
import { factsOf, type UploadFacts } from './facts.js';
import { SUPERUSER, type Identity } from './identity.js';
import { isLimited, limitsAllow } from './key_limits.js';
import type { Policy } from './policy.js';
import type { Facts } from './policy_conditions.js';

/** The actor that reads an object by its ACL. Only the permission bits for others apply to it. */
export const PUBLIC: Identity = { user: 'anonymous', uid: -1, gid: -1, gids: [], groups: [] };

/** The canned ACLs that grant more than the owner has anyway. */
export type Audience = 'public-read' | 'authenticated-read';

/** No policy can keep the container's owner from repairing it. */
const POLICY_ACTIONS: readonly Action[] = ['GetBucketPolicy', 'PutBucketPolicy', 'DeleteBucketPolicy'];
const LIST_ACTIONS: readonly Action[] = ['ListBucket', 'ListBucketVersions', 'ListBucketMultipartUploads'];

export interface Acls {
  readonly pool: Policy;
  readonly container: Policy;
}

export function mayUsePool(pool: Policy, identity: Identity): boolean {
  return (pool.permissionsOf(identity) & (Permission.READ | Permission.GET_PROP)) !== 0;
}

/** The access of one request to one bucket. */
export class Access {
  private readonly facts: Facts;

  private constructor(
    private readonly call: Call,
    private readonly bucket: Bucket,
    readonly acls: Acls,
    readonly settings: Settings,
    upload: UploadFacts | undefined,
  ) {
    this.facts = factsOf(call.exchange, call.caller.identity, upload);
  }

  static async of(call: Call, bucket: Bucket): Promise<Access> {
    const [pool, container, settings] = await Promise.all([call.buckets.policy.get(), bucket.policy.get(), bucket.settings.get()]);
    const { key, query } = call.exchange.target;
    const uploadId = settings.policy && query.get('uploadId');
    const upload = uploadId === undefined ? undefined : await bucket.keyspace.findUpload(key, uploadId, SUPERUSER);
    return new Access(call, bucket, { pool, container }, settings, upload && (JSON.parse(upload.note) as { facts?: UploadFacts }).facts);
  }

  /** Whether S3's ACLs grant anything. */
  get honorsAcls(): boolean {
    return !this.call.ignoresPublicAcls && !this.settings.block.IgnorePublicAcls;
  }

  /** The container's ACL admits the user, or the policy names them. */
  isSharedWith(identity: Identity): boolean {
    const { policy } = this.settings;
    const isDelegate = policy?.grantor && this.aclsAllow(policy.grantor, 'ListBucket') && policy.value.sharesWith(identity);
    return isDelegate === true || this.aclsAllow(identity, 'ListBucket');
  }

  /** In the order in which they are tried: the caller first, so that a grant changes nothing that worked without it. Each may perform all of the actions. */
  actors(actions: readonly Action[], key: string): Identity[] {
    if (actions.some((action) => this.refusal(action, key) !== undefined)) return [];
    const { identity } = this.call.caller;
    const { policy, acl, block, isVersioned } = this.settings;
    const isPublic = this.call.allowsAnonymous && !block.RestrictPublicBuckets;
    const isByPolicy =
      policy && actions.every((action) => policy.value.allows({ identity, action, key, facts: this.facts, isVersioned }, isPublic));
    const isListing = (action: Action): boolean => LIST_ACTIONS.includes(action) && !(isVersioned && action === 'ListBucketVersions');
    const isByAcl = acl && this.isIn(acl.value) && actions.every(isListing);
    const actors = [identity, isByPolicy ? policy.grantor : undefined, isByAcl ? acl.grantor : undefined]
      .filter((actor) => actor !== undefined)
      .filter((actor) => actions.every((action) => this.aclsAllow(actor, action)))
      .filter(({ user }, i, all) => all.findIndex((other) => other.user === user) === i);
    const mayBePublished =
      actions.every((action) => plainAction(action) === 'GetObject') && !(identity && this.aclsAllow(identity, 'GetObject'));
    return mayBePublished ? [...actors, PUBLIC] : actors;
  }

  /** Runs `work` as each actor in turn until one is not refused. `hasNext`: it should be refused before it does what cannot be repeated. */
  async run<T>(actions: readonly Action[], key: string, work: (actor: Identity, hasNext: boolean) => Promise<T>): Promise<T> {
    const actors = this.actors(actions, key);
    for (const [i, actor] of actors.entries()) {
      const hasNext = i < actors.length - 1;
      try {
        return await work(actor, hasNext);
      } catch (error) {
        const isRefused = toS3Error(error).code === 'AccessDenied';
        if (!isRefused || (actor !== PUBLIC && !(hasNext && this.call.exchange.isRepeatable))) throw error;
      }
    }
    throw this.denial(actions, key);
  }

  /** Throws unless the action is possible for some key. */
  requireAny(action: Action): void {
    const { identity, limits } = this.call.caller;
    if (identity && !limits.isReadOnly && this.bucket.keyspace.isWritable && (this.settings.policy || this.aclsAllow(identity, action)))
      return;
    throw this.denial([action], '');
  }

  /** For a setting of which only some values can destroy data. */
  requireUnlimited(what: string): void {
    if (isLimited(this.call.caller.limits)) throw new S3Error('AccessDenied', `${what} needs an access key without limits.`);
  }

  /** The bucket's owner can list and purge all of its history. That is not delegated. */
  ownsHistory(actor: Identity): boolean {
    return actor === this.call.caller.identity && this.acls.container.isOwner(actor);
  }

  /** Whether the object's ACL lets the caller read it: it is meant for them, and whoever has set it can still read the object. */
  async isPublished(info: KeyInfo, { audience, grant }: ObjectRecord): Promise<boolean> {
    if (!audience || !grant || !this.isIn(audience)) return false;
    const grantor = await this.call.grants.grantorOf(grant, [this.bucket.container.uuid, audience, info.key]);
    return grantor !== undefined && this.aclsAllow(grantor, 'GetObject') && canRead(grantor, info) && canRead(PUBLIC, info);
  }

  async mayRead(info: KeyInfo, record: ObjectRecord, action: Action = 'GetObject'): Promise<boolean> {
    const actors = this.actors([action], info.key);
    if (actors.some((actor) => actor !== PUBLIC && canRead(actor, info))) return true;
    return actors.includes(PUBLIC) && this.isPublished(info, record);
  }

  denial(actions: readonly Action[], key: string): S3Error {
    const { identity } = this.call.caller;
    const { container } = this.acls;
    const reason = actions.map((action) => this.refusal(action, key)).find((text) => text !== undefined);
    if (reason !== undefined || !identity)
      return new S3Error('AccessDenied', reason ?? 'The request is not signed, and this is not public.');
    return unmetNeed(container, identity, ACTIONS[actions.find((action) => !this.aclsAllow(identity, action)) ?? 'GetObject'].need);
  }

  /** What refuses an action whoever the actor is. */
  private refusal(action: Action, key: string): string | undefined {
    const { exchange, caller } = this.call;
    const { identity, limits } = caller;
    const { label } = this.acls.container;
    const isWrite = ACTIONS[action].need !== 'read';
    if (isWrite && !identity) return 'Anonymous requests can only read, whatever the policy allows: use a presigned URL or form.';
    const isListing = LIST_ACTIONS.includes(action) && exchange.method !== 'HEAD';
    const prefix = isOnObject(action) ? key : isListing ? (exchange.query.get('prefix') ?? '') : isWrite ? '' : undefined;
    if (!limitsAllow(limits, { bucket: label, prefix, isWrite })) return `The limits of the access key do not allow s3:${action} here.`;
    if (isLimited(limits) && this.outlivesKey(action)) return `s3:${action} needs an access key without limits.`;
    const isRepair = identity && !isLimited(limits) && POLICY_ACTIONS.includes(action) && this.acls.container.isOwner(identity);
    const { policy, isVersioned } = this.settings;
    if (!isRepair && policy?.value.denies({ identity, action, key, facts: this.facts, isVersioned })) {
      return `The policy of bucket ${label} denies s3:${action}.`;
    }
    if (this.mayPurge(action) && policy?.value.denies({ identity, action: 'DeleteObjectVersion', key, facts: this.facts, isVersioned })) {
      return `The policy of bucket ${label} denies s3:DeleteObjectVersion, and a lifecycle rule would delete a version for its tags.`;
    }
    return isWrite && !this.bucket.keyspace.isWritable
      ? `Bucket ${label} is read-only: its ACL does not let the gateway write.`
      : undefined;
  }

  /** It would let a limited key lift a restriction, or act beyond its limits and its lifetime. */
  private outlivesKey(action: Action): boolean {
    const [{ policy, block }, { risk }] = [this.settings, ACTIONS[action]];
    // Whether it suspends versioning is in its body: see `requireUnlimited`.
    if (action === 'PutBucketVersioning') return false;
    if (risk === 'dropsSettings') return policy !== undefined || Object.values(block).includes(true);
    return risk === 'purgesBySetting' || risk === 'exposesBySetting';
  }

  private mayPurge(action: Action): boolean {
    const selectsByTags = ({ isEnabled, noncurrent, tags }: LifecycleRule): boolean =>
      isEnabled && noncurrent !== undefined && tags.length > 0;
    const isOfStored = this.call.exchange.query.has('tagging');
    return ACTIONS[action].risk === 'purgesByRule' && isOfStored && this.settings.lifecycle?.value.some(selectsByTags) === true;
  }

  private aclsAllow(actor: Identity, action: Action): boolean {
    const { pool, container } = this.acls;
    return (actor === this.call.caller.identity || mayUsePool(pool, actor)) && meetsNeed(container, actor, ACTIONS[action].need);
  }

  private isIn(audience: Audience): boolean {
    if (!this.honorsAcls) return false;
    return audience === 'public-read' ? this.call.allowsAnonymous : this.call.caller.identity !== undefined;
  }
}
