// What one user has configured in a bucket goes on in the name of another.
import type { Identity } from '../access/identity.js';
import type { Bucket } from '../buckets/bucket.js';
import { isBucketLabel } from '../buckets/buckets.js';
import { decodeEnvelope, encodeEnvelope, subjectOf } from '../buckets/settings.js';
import type { Administration } from './administration.js';
import { grantsIn } from './stored_grants.js';

export interface GrantHandover {
  readonly from: Pick<Identity, 'user' | 'uid' | 'groups'>;
  readonly to: Identity;
  readonly signal: AbortSignal;
}

/** A grant that was not in force stays so. It can be repeated after an interruption. */
export function handOverGrants(admin: Administration, label: string, handover: GrantHandover): Promise<void> {
  const { from, to, signal } = handover;
  const work = async (bucket: Bucket): Promise<void> => {
    await renameInPolicy(admin, bucket, handover);
    for await (const { grant, subject, issue } of grantsIn(bucket, admin.grants, signal)) {
      const isFormer = grant.by.user === from.user && grant.by.uid === from.uid;
      if (isFormer && !grant.isSuspended && (await admin.grants.isSealed(grant, subject))) await issue(to);
    }
  };
  return isBucketLabel(label) ? admin.buckets.use(label, work, { isPassing: true }) : Promise.resolve();
}

async function renameInPolicy({ grants }: Administration, bucket: Bucket, { from, to }: GrantHandover): Promise<void> {
  const envelope = decodeEnvelope(await bucket.configuration('s3.policy'));
  const document = envelope && policyForHeir(envelope.document, from, to);
  if (!envelope || document === undefined) return;
  const { grant, bucket: named } = envelope;
  const isSealed = await grants.isSealed(grant, subjectOf(bucket.container.uuid, 's3.policy', named, envelope.document));
  if (isSealed && !grant.isSuspended) await bucket.configureAs(grant.by, 's3.policy', document, envelope);
  // Its denials apply without a grantor.
  else await bucket.container.setAttrs({ 's3.policy': encodeEnvelope(named, document, grant, envelope.knowsVersions) });
}

type Names = Pick<Identity, 'user' | 'groups'>;

/** A policy that treats `to` as it treated `from`, whose keys would otherwise escape its denials. Undefined if it needs no change. */
export function policyForHeir(document: string, from: Names, to: Names): string | undefined {
  const lostGroups = from.groups.filter((group) => !to.groups.includes(group));
  const renamed = (text: unknown): unknown[] => {
    const [, prefix = '', kind, name = ''] = /^(arn:aws:iam::\w*:(user|group)\/)?(.*?)@?$/.exec(String(text)) ?? [];
    if (kind === 'group') return lostGroups.includes(name) ? [text, `arn:aws:iam:::user/${to.user}`] : [text];
    return [name === from.user ? prefix + to.user : text];
  };
  const revive = (key: string, value: unknown): unknown => {
    if (key !== 'AWS' && key.toLowerCase() !== 'aws:username') return value;
    const names = [...new Set([value].flat().flatMap(renamed))];
    return Array.isArray(value) || names.length > 1 ? names : names[0];
  };
  try {
    const changed = JSON.stringify(JSON.parse(document, revive));
    return changed === JSON.stringify(JSON.parse(document)) ? undefined : changed;
  } catch {
    // A damaged policy denies everything.
    return undefined;
  }
}
