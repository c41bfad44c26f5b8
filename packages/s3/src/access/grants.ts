import { createHmac, timingSafeEqual } from 'node:crypto';

import type { Authenticator } from './authenticator.js';
import type { Identity } from './identity.js';
import type { AccessKeys } from './keys.js';

/** Says on whose behalf a policy, an ACL or a lifecycle configuration acts. */
export interface Grant {
  readonly by: Identity;
  readonly seal: string;
}

/** What is granted: the UUID of the container, and texts that identify the setting. */
export type Subject = readonly [container: string, ...setting: string[]];

/** Grants are stored where users can write without the gateway, so each has an HMAC under a secret of the pool. */
export class Grants {
  private secret: Buffer | undefined;

  constructor(
    private readonly keys: AccessKeys,
    private readonly authenticator: Authenticator,
  ) {}

  async issue(by: Identity, subject: Subject): Promise<Grant> {
    return { by, seal: (await this.sealOf(by, subject)).toString('hex') };
  }

  /** The user as they are now; undefined when the grant was not issued for this subject. */
  async grantorOf({ by, seal }: Grant, subject: Subject): Promise<Identity | undefined> {
    const [given, expected] = [Buffer.from(seal, 'hex'), await this.sealOf(by, subject)];
    return given.length === expected.length && timingSafeEqual(given, expected) ? this.authenticator.current(by) : undefined;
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
