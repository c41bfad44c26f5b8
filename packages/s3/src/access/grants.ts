import { createHmac, timingSafeEqual } from 'node:crypto';

import type { Authenticator } from './authenticator.js';
import type { Identity } from './identity.js';
import type { AccessKeys } from './keys.js';

/** Says on whose behalf a policy, an ACL or a lifecycle configuration acts. */
export interface Grant {
  readonly by: Identity;
  readonly seal: string;
  /** The container of its subject, by which it can be verified in a copy. Grants from before 0.5.0 lack it. */
  readonly container?: string | undefined;
  /** It is not in force even in that container, until it is issued again. */
  readonly isSuspended?: boolean;
}

/** What is granted: the UUID of the container, and texts that identify the setting. */
export type Subject = readonly [container: string, ...setting: string[]];

/** Grants are stored where users can write without the gateway, so each has an HMAC under a secret of the pool. */
export class Grants {
  private secret: Buffer | undefined;

  constructor(
    private readonly keys: AccessKeys,
    readonly authenticator: Authenticator,
  ) {}

  async issue(by: Identity, subject: Subject): Promise<Grant> {
    return { by, seal: (await this.sealOf(by, subject)).toString('hex'), container: subject[0] };
  }

  /** The user as they are now; undefined when the grant was not issued for this subject, or their account was deleted. */
  async grantorOf(grant: Grant, subject: Subject): Promise<Identity | undefined> {
    return !grant.isSuspended && (await this.isSealed(grant, subject)) ? this.authenticator.current(grant.by) : undefined;
  }

  async isSealed({ by, seal }: Grant, subject: Subject): Promise<boolean> {
    const [given, expected] = [Buffer.from(seal, 'hex'), await this.sealOf(by, subject)];
    return given.length === expected.length && timingSafeEqual(given, expected);
  }

  private async sealOf({ user, uid, gid, gids, groups }: Identity, subject: Subject): Promise<Buffer> {
    const hmac = createHmac('sha256', (this.secret ??= await this.keys.sealingSecret()));
    return hmac.update(JSON.stringify([user, uid, gid, gids, groups, ...subject])).digest();
  }
}

/** Enough for `grantorOf`, which finds any other defect by the seal. */
export function isGrant(value: unknown): value is Grant {
  const { by, seal } = (value ?? {}) as Partial<Record<keyof Grant, unknown>>;
  return typeof by === 'object' && by !== null && typeof seal === 'string';
}
