import type { Container, Pool } from '@daos/client';
import { Permission, isDaosError, type Epoch } from '@daos/common';
import { Keyspace, type CacheBudget } from '@daos/dfs/keyspace';
import { LruMap } from '@daos/gurt';

import type { Grants } from '../access/grants.js';
import type { Identity } from '../access/identity.js';
import { POLICY_PROPS, Policy } from '../access/policy.js';
import { S3Error } from '../errors.js';
import { Expiring } from '../expiring.js';
import {
  SETTING_NAMES,
  decodeSettings,
  encodeEnvelope,
  subjectOf,
  type Envelope,
  type GrantedName,
  type PlainName,
  type Settings,
} from './settings.js';

/** What an operation needs in the container's ACL. As on a mount, all access to files takes `r` and `t`. */
const NEEDS = {
  read: { letters: 'rt', bits: Permission.READ | Permission.GET_PROP },
  write: { letters: 'rwt', bits: Permission.READ | Permission.GET_PROP | Permission.WRITE },
  configure: { letters: 'rwtT', bits: Permission.READ | Permission.GET_PROP | Permission.WRITE | Permission.SET_PROP },
  // And `d`, which the pool's ACL can grant instead.
  destroy: { letters: 'rt', bits: Permission.READ | Permission.GET_PROP },
} as const;

export type Need = keyof typeof NEEDS;

/** Per open bucket. Each keeps the names of the large directories that were listed in it. */
const SNAPSHOTS_MOUNTED_MAX = 4;
const DOCUMENT_BYTES_MAX = 64 * 1024;

/** `policy` is the ACL of a container. */
export function meetsNeed(policy: Policy, identity: Identity, need: Need): boolean {
  const { bits } = NEEDS[need];
  return (policy.permissionsOf(identity) & bits) === bits;
}

export function unmetNeed(policy: Policy, identity: Identity, need: Need): S3Error {
  return policy.denial(identity, NEEDS[need].letters);
}

/** An open POSIX container. */
export class Bucket {
  readonly policy = new Expiring(async () => new Policy('container', await this.container.getProps(POLICY_PROPS)));
  readonly cors = new Expiring(() => this.configuration('s3.cors'));
  readonly settings = new Expiring(() => this.loadSettings());
  /** A mounted snapshot holds nothing on the servers, so it needs no closing. */
  private readonly snapshots = new LruMap<Epoch, Bucket>(SNAPSHOTS_MOUNTED_MAX);
  private firstPolicy: Policy | undefined;

  private constructor(
    readonly container: Container,
    readonly keyspace: Keyspace,
    private readonly grants: Grants,
  ) {}

  /** Read-only if the gateway may not write. */
  static async open(pool: Pool, label: string, grants: Grants, cache?: CacheBudget): Promise<Bucket> {
    const container = await pool.contOpen(label, { mode: 'rw' }).catch((error: unknown) => {
      if (!isDaosError(error, 'NO_PERM')) throw error;
      return pool.contOpen(label, { mode: 'ro' });
    });
    try {
      return new Bucket(container, await Keyspace.mount(container, { cache }), grants);
    } catch (error) {
      await container.close().catch(() => undefined);
      throw error;
    }
  }

  /** The bucket with the files of a snapshot, and its present ACL and settings. It must not be closed. */
  async at(snapshot: Epoch): Promise<Bucket> {
    const bucket =
      this.snapshots.get(snapshot) ?? new Bucket(this.container, await Keyspace.mount(this.container, { snapshot }), this.grants);
    this.snapshots.set(snapshot, bucket);
    return bucket;
  }

  /** False when the container has another label now, or is open read-only under an ACL that has changed. */
  async isCurrent(label: string): Promise<boolean> {
    const policy = await this.policy.get();
    return policy.label === label && (this.keyspace.isWritable || policy.text === (this.firstPolicy ??= policy).text);
  }

  async allows(identity: Identity, need: Need): Promise<boolean> {
    return meetsNeed(await this.policy.get(), identity, need);
  }

  async configuration(name: PlainName | GrantedName): Promise<Buffer | undefined> {
    const [value] = (await this.container.getAttrs([name]).catch(unlessMissing)) ?? [];
    return value && Buffer.from(value);
  }

  /** Undefined removes it. */
  async configure(name: PlainName, document: string | undefined): Promise<void> {
    return this.store(name, checked(document));
  }

  /** The setting will act on behalf of `by`. Undefined removes it. `earlier`: it is issued again, and keeps its meaning. */
  async configureAs(by: Identity, name: GrantedName, document: string | undefined, earlier?: Envelope): Promise<void> {
    if (document === undefined) return this.store(name, undefined);
    const label = earlier?.bucket ?? (await this.policy.get()).label;
    const grant = await this.grants.issue(by, subjectOf(this.container.uuid, name, label, checked(document)));
    const knowsVersions = earlier ? earlier.knowsVersions : name === 's3.policy' || undefined;
    await this.store(name, encodeEnvelope(label, document, grant, knowsVersions));
  }

  async close(): Promise<void> {
    try {
      await this.keyspace.close();
    } finally {
      await this.container.close();
    }
  }

  private async store(name: PlainName | GrantedName, value: string | undefined): Promise<void> {
    await (value === undefined ? this.container.delAttrs([name]).catch(unlessMissing) : this.container.setAttrs({ [name]: value }));
    this.cors.invalidate();
    this.settings.invalidate();
  }

  private async loadSettings(): Promise<Settings> {
    const names = await this.container.listAttrs();
    const stored = new Map<string, Buffer>();
    for (const name of SETTING_NAMES.filter((known) => names.includes(known))) {
      const value = await this.configuration(name);
      if (value) stored.set(name, value);
    }
    const settings = await decodeSettings(this.container.uuid, stored, this.grants);
    return (settings.policy ?? settings.acl) ? { ...settings, isVersioned: (await this.keyspace.versioning()) !== undefined } : settings;
  }
}

function checked<T extends string | undefined>(document: T): T {
  if (document === undefined || Buffer.byteLength(document) <= DOCUMENT_BYTES_MAX) return document;
  throw new S3Error('MaxMessageLengthExceeded', `A configuration can have at most ${DOCUMENT_BYTES_MAX} bytes.`);
}

function unlessMissing(error: unknown): undefined {
  if (!isDaosError(error, 'NONEXIST')) throw error;
  return undefined;
}
