import type { Container, Pool } from '@daos/client';
import { Permission, isDaosError } from '@daos/common';
import { Keyspace } from '@daos/dfs/keyspace';

import type { Identity } from '../access/identity.js';
import { POLICY_PROPS, Policy } from '../access/policy.js';
import { Expiring } from '../expiring.js';

/** What an operation needs in the container's ACL. As on a mount, all access to files takes `r` and `t`. */
const NEEDS = {
  read: { letters: 'rt', bits: Permission.READ | Permission.GET_PROP },
  write: { letters: 'rwt', bits: Permission.READ | Permission.GET_PROP | Permission.WRITE },
  configure: { letters: 'rwtT', bits: Permission.READ | Permission.GET_PROP | Permission.WRITE | Permission.SET_PROP },
} as const;

export type Need = keyof typeof NEEDS;

/** Container attributes, each of which holds the XML document of its S3 operations. */
export type Configuration = 's3.cors' | 's3.tagging';

/** An open POSIX container. */
export class Bucket {
  readonly policy = new Expiring(async () => new Policy('container', await this.container.getProps(POLICY_PROPS)));
  readonly cors = new Expiring(() => this.configuration('s3.cors'));

  private constructor(
    readonly container: Container,
    readonly keyspace: Keyspace,
  ) {}

  static async open(pool: Pool, label: string): Promise<Bucket> {
    const container = await pool.contOpen(label, { mode: 'rw' });
    try {
      return new Bucket(container, await Keyspace.mount(container));
    } catch (error) {
      await container.close().catch(() => undefined);
      throw error;
    }
  }

  async allows(identity: Identity, need: Need): Promise<boolean> {
    const { bits } = NEEDS[need];
    return ((await this.policy.get()).permissionsOf(identity) & bits) === bits;
  }

  async authorize(identity: Identity, need: Need): Promise<void> {
    if (!(await this.allows(identity, need))) throw (await this.policy.get()).denial(identity, NEEDS[need].letters);
  }

  async configuration(name: Configuration): Promise<Buffer | undefined> {
    const [value] = (await this.container.getAttrs([name]).catch(unlessMissing)) ?? [];
    return value && Buffer.from(value);
  }

  /** Undefined removes it. */
  async configure(name: Configuration, document: string | undefined): Promise<void> {
    await (document === undefined ? this.container.delAttrs([name]).catch(unlessMissing) : this.container.setAttrs({ [name]: document }));
    this.cors.invalidate();
  }

  async close(): Promise<void> {
    try {
      await this.keyspace.close();
    } finally {
      await this.container.close();
    }
  }
}

function unlessMissing(error: unknown): undefined {
  if (!isDaosError(error, 'NONEXIST')) throw error;
  return undefined;
}
