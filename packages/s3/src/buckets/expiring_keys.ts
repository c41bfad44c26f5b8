// Which keys a bucket's lifecycle rules select, and as whom they are removed.
import { randomUUID } from 'node:crypto';

import type { KeyInfo, Keyspace, ListedVersion, User } from '@daos/dfs/keyspace';

import { mayUsePool, type Acls } from '../access/access.js';
import { SUPERUSER } from '../access/identity.js';
import { recordOf } from '../object_record.js';
import { meetsNeed, type Bucket } from './bucket.js';
import { expiryOf, markerExpiryOf, noncurrentExpiryOf, type Expiry, type LifecycleRule } from './lifecycle.js';
import { SUSPENSION, type Granted } from './settings.js';

const PAGE_KEYS = 256;

export interface ExpiringKey extends Expiry {
  readonly info: KeyInfo;
  readonly isNoncurrent?: boolean;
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

/** Every key, noncurrent version and delete marker that has an expiry, in pages that may be empty. The latter two have `info.version`. */
export async function* expiringKeys(keyspace: Keyspace, rules: readonly LifecycleRule[], dayMs: number): AsyncGenerator<ExpiringKey[]> {
  // They go first, because they free space, while the expiry of a current version takes space for its marker.
  const isVersioned = (await keyspace.versioning()) !== undefined;
  const onVersions = rules.filter(({ noncurrent, expiresMarkers, days }) => isVersioned && (noncurrent ?? (expiresMarkers || days)));
  for (const prefix of prefixesOf(onVersions)) yield* expiringVersions(allVersions(keyspace, prefix), rules, dayMs);
  const listing = randomUUID();
  for (const prefix of prefixesOf(rules.filter(({ days, dateMs }) => (days ?? dateMs) !== undefined))) {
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

/** The versions of all users, in pages. */
export async function* allVersions(keyspace: Keyspace, prefix: string): AsyncGenerator<readonly ListedVersion[]> {
  const request = { prefix, delimiter: '', limit: PAGE_KEYS, listing: randomUUID() };
  for (let from: { after: string; afterVersion?: string | undefined } | undefined = { after: '' }; from;) {
    const page = await keyspace.listVersions(SUPERUSER, { ...request, ...from });
    yield page.versions;
    from = page.next;
  }
}

async function* expiringVersions(
  pages: AsyncIterable<readonly ListedVersion[]>,
  rules: readonly LifecycleRule[],
  dayMs: number,
): AsyncGenerator<ExpiringKey[]> {
  let [successor, newer] = [undefined as KeyInfo | undefined, 0];
  const judge = ({ info, isLatest, isOnly }: ListedVersion): Expiry | undefined => {
    const { isMarker, retiredMs = 0 } = info.version;
    const previous = successor?.key === info.key ? successor : undefined;
    successor = info;
    if (isLatest || !previous) newer = 0;
    if (isLatest) return isMarker && isOnly ? markerExpiryOf(rules, info, dayMs) : undefined;
    // A marker enters the history while it is still the latest version.
    const sinceMs = isMarker && previous ? Math.max(retiredMs, Number(previous.ctimeNs / 1_000_000n)) : retiredMs;
    const expiry = noncurrentExpiryOf(rules, info, recordOf(info).tags, { sinceMs, newer }, dayMs);
    if (!isMarker) newer++;
    return expiry;
  };
  for await (const page of pages) {
    yield page.flatMap((version) => {
      const expiry = judge(version);
      return expiry ? [{ ...expiry, info: version.info, isNoncurrent: !version.isLatest }] : [];
    });
  }
}

/** No key is listed twice. */
function prefixesOf(rules: readonly LifecycleRule[]): string[] {
  const prefixes: string[] = [];
  for (const prefix of rules.flatMap((rule) => (rule.isEnabled ? [rule.prefix] : [])).sort()) {
    if (!prefixes.slice(-1).some((last) => prefix.startsWith(last))) prefixes.push(prefix);
  }
  return prefixes;
}
