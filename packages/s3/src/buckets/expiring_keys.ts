// Which keys a bucket's lifecycle rules select, and as whom they are removed.
import { randomUUID } from 'node:crypto';

import type { KeyInfo, Keyspace, User } from '@daos/dfs/keyspace';

import { mayUsePool, type Acls } from '../access/access.js';
import { SUPERUSER } from '../access/identity.js';
import { recordOf } from '../object_record.js';
import { meetsNeed, type Bucket } from './bucket.js';
import { expiryOf, type Expiry, type LifecycleRule } from './lifecycle.js';
import { SUSPENSION, type Granted } from './settings.js';

const PAGE_KEYS = 256;

export interface ExpiringKey extends Expiry {
  readonly info: KeyInfo;
}

/** The user whose file permissions apply to the rules, or why they cannot act. */
export type Enforcer = { readonly user: User; readonly obstacle?: undefined } | { readonly user?: undefined; readonly obstacle: string };

/** As in S3, the rules of a bucket's owner apply to the objects of all users. Those of others remove only what their author could. */
export function enforcerOf({ keyspace }: Bucket, { grantor }: Granted<unknown>, { pool, container }: Acls): Enforcer {
  if (!grantor) return { obstacle: SUSPENSION };
  if (!keyspace.isWritable) return { obstacle: 'the ACL of the container does not let the gateway write' };
  if (!mayUsePool(pool, grantor) || !meetsNeed(container, grantor, 'write')) {
    return { obstacle: `their author ${grantor.user} may no longer write to the bucket, so another user must set them again` };
  }
  return { user: container.isOwner(grantor) ? SUPERUSER : grantor };
}

/** Every key that has an expiry, in pages that may be empty. */
export async function* expiringKeys(keyspace: Keyspace, rules: readonly LifecycleRule[], dayMs: number): AsyncGenerator<ExpiringKey[]> {
  const listing = randomUUID();
  for (const prefix of prefixesOf(rules)) {
    for (let after: string | undefined = ''; after !== undefined;) {
      const page = await keyspace.list(SUPERUSER, { prefix, delimiter: '', after, limit: PAGE_KEYS, listing });
      yield page.keys.flatMap((info) => {
        const expiry = expiryOf(rules, info, recordOf(info).tags, dayMs);
        return expiry ? [{ ...expiry, info }] : [];
      });
      after = page.next;
    }
  }
}

/** No key is listed twice. */
function prefixesOf(rules: readonly LifecycleRule[]): string[] {
  const prefixes: string[] = [];
  for (const prefix of rules.flatMap((rule) => (rule.isEnabled && (rule.days ?? rule.dateMs) !== undefined ? [rule.prefix] : [])).sort()) {
    if (!prefixes.slice(-1).some((last) => prefix.startsWith(last))) prefixes.push(prefix);
  }
  return prefixes;
}
