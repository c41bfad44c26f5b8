// A grant is sealed for one container, so a restored copy allows and expires nothing until its grants are issued again.
import { Grants, type Grant, type Subject } from '../access/grants.js';
import { lookUpUser, type Identity } from '../access/identity.js';
import type { AccessKeys } from '../access/keys.js';
import type { Bucket } from '../buckets/bucket.js';
import { toS3Error } from '../errors.js';
import type { Administration } from './administration.js';
import { grantsIn, type StoredGrant } from './stored_grants.js';

export interface Reinstated {
  readonly bucket: string;
  readonly setting: string;
  /** Of an object's ACL. */
  readonly key?: string;
  /** In whose name it acts from now on; or else why it stays suspended. */
  readonly user?: string;
  readonly obstacle?: string;
}

export interface ReinstateOptions {
  /** Default: all buckets whose originals are gone. */
  readonly label: string | undefined;
  /** The restored keys of the pool in which the grants were sealed. */
  readonly backup: AccessKeys | undefined;
  /** Grants that cannot be verified are issued in the name of the container's owner. */
  readonly force: boolean;
  readonly dryRun: boolean;
  readonly signal: AbortSignal;
  readonly report: (item: Reinstated) => void;
}

/** It can be repeated after an interruption. */
export async function reinstate(admin: Administration, options: ReinstateOptions): Promise<void> {
  const { buckets } = admin;
  const isNamed = options.label !== undefined;
  const living = new Set(isNamed ? [] : (await buckets.pool.contList()).map(({ uuid }) => uuid));
  for (const label of isNamed ? [options.label] : await buckets.labels()) {
    await buckets
      .use(label, (bucket) => new Reinstatement(admin, options, living, label, bucket).run(), { isPassing: true })
      .catch((error: unknown) => {
        if (isNamed || !['NoSuchBucket', 'AccessDenied'].includes(toS3Error(error).code)) throw error;
      });
  }
}

class Reinstatement {
  private readonly issuers: readonly Grants[];
  private owner: Identity | undefined;

  constructor(
    private readonly admin: Administration,
    private readonly options: ReinstateOptions,
    /** Containers whose copies are left alone. */
    private readonly living: ReadonlySet<string>,
    private readonly label: string,
    private readonly bucket: Bucket,
  ) {
    this.issuers = [admin.grants, ...(options.backup ? [new Grants(options.backup, admin.grants.authenticator)] : [])];
  }

  async run(): Promise<void> {
    const { bucket, options } = this;
    if (options.force) this.owner = await this.findOwner();
    for await (const stored of grantsIn(bucket, this.admin.grants, options.signal)) await this.renew(stored);
  }

  private async renew({ item, grant, subject, issue }: StoredGrant): Promise<void> {
    if (!grant.isSuspended && (await this.admin.grants.isSealed(grant, subject))) return;
    const by = await this.authorOf(grant, subject);
    if (typeof by !== 'string' && !this.options.dryRun) await issue(by);
    this.options.report({ bucket: this.label, ...item, ...(typeof by === 'string' ? { obstacle: by } : { user: by.user }) });
  }

  /** Or the reason why there is none. Users can write where grants are stored, so only a seal proves an author. */
  private async authorOf(grant: Grant, [own, ...setting]: Subject): Promise<Identity | string> {
    const original = grant.container ?? own;
    if (original !== own && this.living.has(original)) return 'its original still exists: name the bucket to reinstate a copy';
    if (grant.isSuspended && this.options.label === undefined) return 'it may be a standby: name the bucket to reinstate it';
    for (const issuer of this.issuers) {
      if (!(await issuer.isSealed(grant, [original, ...setting]))) continue;
      return (await issuer.authenticator.current(grant.by)) ?? this.owner ?? `the account of ${grant.by.user} is gone; see --force`;
    }
    return this.owner ?? 'it was sealed by other keys, before 0.5.0, or for another name; see --keys and --force';
  }

  private async findOwner(): Promise<Identity> {
    const acl = await this.bucket.policy.get();
    const name = acl.ownership.user.replace(/@.*/, '');
    const owner = (await lookUpUser(name)) ?? (await this.admin.keys.list()).find(({ identity }) => acl.isOwner(identity))?.identity;
    if (!owner) throw new Error(`the owner ${name} of bucket ${this.label} has no account or key: create one, or change the owner`);
    return owner;
  }
}
