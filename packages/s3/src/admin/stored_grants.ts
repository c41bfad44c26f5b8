import type { KeyInfo } from '@daos/dfs/keyspace';

import type { Grant, Grants, Subject } from '../access/grants.js';
import { SUPERUSER, type Identity } from '../access/identity.js';
import type { Bucket } from '../buckets/bucket.js';
import { unchanged } from '../buckets/expirer.js';
import { allVersions } from '../buckets/expiring_keys.js';
import { GRANTED_NAMES, decodeEnvelope, subjectOf, type GrantedName } from '../buckets/settings.js';
import { encodeRecord, recordOf } from '../object_record.js';

const TITLES: Readonly<Record<GrantedName, string>> = { 's3.policy': 'policy', 's3.acl': 'ACL', 's3.lifecycle': 'lifecycle rules' };

export interface StoredGrant {
  /** `key`: of an object's ACL. */
  readonly item: { readonly setting: string; readonly key?: string };
  /** Not yet verified. */
  readonly grant: Grant;
  readonly subject: Subject;
  /** Replaces it with a grant in this user's name. */
  readonly issue: (by: Identity) => Promise<void>;
}

/** The grants of a bucket's settings, and then those of its objects and their versions. */
export async function* grantsIn(bucket: Bucket, grants: Grants, signal: AbortSignal): AsyncGenerator<StoredGrant> {
  for (const name of GRANTED_NAMES) {
    const envelope = decodeEnvelope(await bucket.configuration(name));
    if (!envelope) continue;
    const { document, grant } = envelope;
    const subject = subjectOf(bucket.container.uuid, name, envelope.bucket, document);
    yield { item: { setting: TITLES[name] }, grant, subject, issue: (by) => bucket.configureAs(by, name, document, envelope) };
  }
  for await (const page of allVersions(bucket.keyspace, '')) {
    signal.throwIfAborted();
    yield* page.flatMap(({ info }) => grantOfObject(bucket, grants, info) ?? []);
  }
}

function grantOfObject({ container, keyspace }: Bucket, grants: Grants, info: KeyInfo): StoredGrant | undefined {
  const record = recordOf(info);
  if (!record.audience || !record.grant) return undefined;
  const subject: Subject = [container.uuid, record.audience, info.key];
  const issue = async (by: Identity): Promise<void> => {
    const grant = await grants.issue(by, subject);
    await keyspace.annotate(info.key, SUPERUSER, { setsTime: false, versionId: info.version?.id }, (current) => {
      unchanged(info)(current);
      return encodeRecord({ ...record, grant });
    });
  };
  return { item: { setting: 'ACL', key: info.key }, grant: record.grant, subject, issue };
}
