import type { Pool } from '@daos/client';

import { Authenticator } from '../access/authenticator.js';
import { Grants } from '../access/grants.js';
import { AccessKeys } from '../access/keys.js';
import { Buckets } from '../buckets/buckets.js';

/** The keys and buckets of a pool as a gateway sees them, for a command of the gateway's user. */
export class Administration implements AsyncDisposable {
  readonly grants: Grants;
  readonly buckets: Buckets;

  private constructor(
    pool: Pool,
    readonly keys: AccessKeys,
  ) {
    this.grants = new Grants(keys, new Authenticator(keys));
    this.buckets = new Buckets(pool, this.grants);
  }

  static async open(pool: Pool): Promise<Administration> {
    return new Administration(pool, await AccessKeys.open(pool, { create: true }));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.buckets.close();
    await this.keys[Symbol.asyncDispose]();
  }
}
