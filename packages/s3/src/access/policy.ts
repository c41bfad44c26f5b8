import type { PropValue } from '@daos/client';
import { Acl, aclPermissions, type Ownership } from '@daos/common';

import { S3Error } from '../errors.js';
import type { Identity } from './identity.js';

export const POLICY_PROPS = ['acl', 'owner', 'group', 'label'];

/** The ACL of a pool or container. The servers know only the gateway's own user, so the gateway applies it to the users of its keys. */
export class Policy {
  /** A changed ACL or group membership is a new object. */
  private readonly permissions = new WeakMap<Identity, number>();
  readonly label: string;
  readonly ownership: Ownership;
  /** Equal for equal ACLs and owners. */
  readonly text: string;
  private readonly acl: Acl;

  /** `props` are the values of `POLICY_PROPS`. */
  constructor(
    private readonly kind: 'pool' | 'container',
    props: readonly PropValue[],
  ) {
    const value = (name: string): PropValue['value'] | undefined => props.find((prop) => prop.name === name)?.value;
    const entries = value('acl');
    this.acl = Acl.parse(typeof entries === 'object' ? entries : []);
    this.ownership = { user: String(value('owner')), group: String(value('group')) };
    this.label = String(value('label'));
    this.text = JSON.stringify([entries, this.ownership]);
  }

  /** `Permission` bits. */
  permissionsOf(identity: Identity): number {
    let permissions = this.permissions.get(identity);
    if (permissions === undefined) {
      const { user, groups } = identity;
      permissions = aclPermissions(this.acl, this.ownership, { user: `${user}@`, groups: groups.map((group) => `${group}@`) });
      this.permissions.set(identity, permissions);
    }
    return permissions;
  }

  isOwner({ user }: Identity): boolean {
    return this.ownership.user === `${user}@`;
  }

  /** `letters` names the missing permissions as an ACL entry does. */
  denial({ user }: Identity, letters: string): S3Error {
    return new S3Error('AccessDenied', `The ACL of ${this.kind} ${this.label} does not grant "${letters}" to user ${user}.`);
  }
}
