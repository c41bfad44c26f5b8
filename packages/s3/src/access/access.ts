// Who may do what in a bucket. The key's limits and the policy's denials refuse a request. Otherwise it runs as one of its *actors*: a user
// who has delegated the action, or the caller. The container's ACL and the file modes then apply to that user.
import { Permission } from '@daos/common';
import { canRead, type KeyInfo } from '@daos/dfs/keyspace';

import { meetsNeed, unmetNeed, type Bucket } from '../buckets/bucket.js';
import type { Settings } from '../buckets/settings.js';
import { S3Error, toS3Error } from '../errors.js';
import type { Exchange } from '../http/exchange.js';
import type { ObjectRecord } from '../object_record.js';
import type { Call } from '../operations/call.js';
import { NEED_OF, isOnObject, type Action } from './actions.js';
import type { Identity } from './identity.js';
import { limitsAllow } from './key_limits.js';
import type { Policy } from './policy.js';
import type { Facts } from './policy_conditions.js';

/** The actor that reads an object by its ACL. Only the permission bits for others apply to it. */
export const PUBLIC: Identity = { user: 'anonymous', uid: -1, gid: -1, gids: [], groups: [] };

/** The canned ACLs that grant more than the owner has anyway. */
export type Audience = 'public-read' | 'authenticated-read';

/** No policy can keep the container's owner from repairing it. */
const POLICY_ACTIONS: readonly Action[] = ['GetBucketPolicy', 'PutBucketPolicy', 'DeleteBucketPolicy'];
const LIST_ACTIONS: readonly Action[] = ['ListBucket', 'ListBucketMultipartUploads'];

export function mayUsePool(pool: Policy, identity: Identity): boolean {
  return (pool.permissionsOf(identity) & (Permission.READ | Permission.GET_PROP)) !== 0;
}

/** The access of one request to one bucket. */
export class Access {
  private readonly facts: Facts;

  private constructor(
    private readonly call: Call,
    private readonly bucket: Bucket,
    private readonly acls: { readonly pool: Policy; readonly container: Policy },
    readonly settings: Settings,
  ) {
    this.facts = factsOf(call.exchange, call.caller.identity);
  }

  static async of(call: Call, bucket: Bucket): Promise<Access> {
    const [pool, container, settings] = await Promise.all([call.buckets.policy.get(), bucket.policy.get(), bucket.settings.get()]);
    return new Access(call, bucket, { pool, container }, settings);
  }

  /** In the order in which they are tried. Each may perform all of the actions. */
  actors(actions: readonly Action[], key: string): Identity[] {
    if (actions.some((action) => this.refusal(action, key) !== undefined)) return [];
    const { identity } = this.call.caller;
    const { policy, acl, block } = this.settings;
    const isPublic = this.call.allowsAnonymous && !block.RestrictPublicBuckets;
    const isByPolicy = policy && actions.every((action) => policy.value.allows({ identity, action, key, facts: this.facts }, isPublic));
    const isByAcl = acl && this.isIn(acl.value) && actions.every((action) => LIST_ACTIONS.includes(action));
    const actors = [isByPolicy ? policy.grantor : undefined, isByAcl ? acl.grantor : undefined, identity]
      .filter((actor) => actor !== undefined)
      .filter((actor) => actions.every((action) => this.aclsAllow(actor, action)))
      .filter(({ user }, i, all) => all.findIndex((other) => other.user === user) === i);
    const mayBePublished = actions.every((action) => action === 'GetObject') && !(identity && this.aclsAllow(identity, 'GetObject'));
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

  /** Whether the object's ACL lets the caller read it: it is meant for them, and whoever has set it can still read the object. */
  async isPublished(info: KeyInfo, { audience, grant }: ObjectRecord): Promise<boolean> {
    if (!audience || !grant || !this.isIn(audience)) return false;
    const grantor = await this.call.grants.grantorOf(grant, [this.bucket.container.uuid, audience, info.key]);
    return grantor !== undefined && this.aclsAllow(grantor, 'GetObject') && canRead(grantor, info) && canRead(PUBLIC, info);
  }

  async mayRead(info: KeyInfo, record: ObjectRecord): Promise<boolean> {
    const actors = this.actors(['GetObject'], info.key);
    if (actors.some((actor) => actor !== PUBLIC && canRead(actor, info))) return true;
    return actors.includes(PUBLIC) && this.isPublished(info, record);
  }

  denial(actions: readonly Action[], key: string): S3Error {
    const { identity } = this.call.caller;
    const { container } = this.acls;
    const reason = actions.map((action) => this.refusal(action, key)).find((text) => text !== undefined);
    if (reason !== undefined || !identity)
      return new S3Error('AccessDenied', reason ?? 'The request is not signed, and this is not public.');
    return unmetNeed(container, identity, NEED_OF[actions.find((action) => !this.aclsAllow(identity, action)) ?? 'GetObject']);
  }

  /** What refuses an action whoever the actor is. */
  private refusal(action: Action, key: string): string | undefined {
    const { exchange, caller } = this.call;
    const { identity, limits } = caller;
    const { label, ownership } = this.acls.container;
    const isWrite = NEED_OF[action] !== 'read';
    if (isWrite && !identity) return 'Anonymous requests can only read.';
    const isListing = LIST_ACTIONS.includes(action) && exchange.method !== 'HEAD';
    const prefix = isOnObject(action) ? key : isListing ? (exchange.query.get('prefix') ?? '') : isWrite ? '' : undefined;
    if (!limitsAllow(limits, { bucket: label, prefix, isWrite })) return `The limits of the access key do not allow s3:${action} here.`;
    const isRepair = identity && POLICY_ACTIONS.includes(action) && ownership.user === `${identity.user}@`;
    if (!isRepair && this.settings.policy?.value.denies({ identity, action, key, facts: this.facts })) {
      return `The policy of bucket ${label} denies s3:${action}.`;
    }
    return isWrite && !this.bucket.keyspace.isWritable
      ? `Bucket ${label} is read-only: its ACL does not let the gateway write.`
      : undefined;
  }

  private aclsAllow(actor: Identity, action: Action): boolean {
    const { pool, container } = this.acls;
    return (actor === this.call.caller.identity || mayUsePool(pool, actor)) && meetsNeed(container, actor, NEED_OF[action]);
  }

  private isIn(audience: Audience): boolean {
    if (this.settings.block.IgnorePublicAcls) return false;
    return audience === 'public-read' ? this.call.allowsAnonymous : this.call.caller.identity !== undefined;
  }
}

function factsOf(exchange: Exchange, identity: Identity | undefined): Facts {
  const { socket, headers } = exchange.request;
  return (key) => {
    switch (key) {
      case 'aws:currenttime':
        return new Date().toISOString();
      case 'aws:epochtime':
        return String(Math.floor(Date.now() / 1000));
      case 'aws:referer':
        return headers.referer;
      case 'aws:securetransport':
        return String('encrypted' in socket);
      case 'aws:sourceip':
        return exchange.client;
      case 'aws:useragent':
        return headers['user-agent'];
      case 'aws:username':
        return identity?.user;
      case 's3:delimiter':
      case 's3:max-keys':
      case 's3:prefix':
        return exchange.query.get(key.slice('s3:'.length));
      case 's3:x-amz-acl':
        return exchange.header('x-amz-acl')?.toLowerCase();
      default:
        return exchange.header(key.slice('s3:'.length));
    }
  };
}
