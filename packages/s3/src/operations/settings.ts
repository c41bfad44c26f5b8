// Bucket policies, the public access block and lifecycle rules; and the queries of configurations that no bucket has.
import { isUtf8 } from 'node:buffer';

import { BucketPolicy } from '../access/bucket_policy.js';
import { malformedPolicy } from '../access/policy_conditions.js';
import { readDocument } from '../body/payload.js';
import type { Bucket } from '../buckets/bucket.js';
import { enforcerOf } from '../buckets/expiring_keys.js';
import { lifecycleXml, parseLifecycle } from '../buckets/lifecycle.js';
import { SUSPENSION, parsePublicAccessBlock, type GrantedName, type Settings } from '../buckets/settings.js';
import { S3Error, type S3ErrorCode } from '../errors.js';
import { formatXml, type XmlFields } from '../http/xml.js';
import { checkPublic } from './acl.js';
import type { BucketCall } from './call.js';

type Operation = (call: BucketCall) => Promise<void>;

/** S3's default. It concerns only transitions, but Terraform waits for it. */
const TRANSITION_DEFAULT = { 'x-amz-transition-default-minimum-object-size': 'all_storage_classes_128K' };

export async function getBucketPolicy({ exchange, bucket }: BucketCall): Promise<void> {
  const { policy } = await currentSettings(bucket);
  if (!policy) throw new S3Error('NoSuchBucketPolicy', 'The bucket has no policy.');
  const inForce = policy.grantor ? policy.document : policy.value.denials;
  if (inForce === undefined) throw new S3Error('NoSuchBucketPolicy', `The policy of the bucket is not in force: ${SUSPENSION}.`);
  exchange.send(200, { 'content-type': 'application/json' }, Buffer.from(inForce));
}

export async function getBucketPolicyStatus({ exchange, bucket, ignoresPublicAcls }: BucketCall): Promise<void> {
  const { policy, acl } = await currentSettings(bucket);
  exchange.sendXml('PolicyStatus', {
    IsPublic: (policy?.grantor !== undefined && policy.value.isPublic) || (acl?.grantor !== undefined && !ignoresPublicAcls),
  });
}

export async function putBucketPolicy(call: BucketCall): Promise<void> {
  const { exchange, bucket, identity } = call;
  const bytes = await readDocument(call);
  if (!isUtf8(bytes)) throw malformedPolicy('it is not UTF-8');
  const document = bytes.toString().replace(/^\ufeff/, '');
  const policy = BucketPolicy.parse(document, exchange.target.bucket);
  policy.checkEffective();
  const unknown = await call.grants.authenticator.firstUnknown(policy.deniedPrincipals);
  if (unknown) throw malformedPolicy(`the Deny cannot match: "${unknown.name}" is not the ${unknown.kind} of any access key or account`);
  if (policy.isPublic) {
    checkPublic(call, 'A policy that allows something to "*"');
    const { block } = await currentSettings(bucket);
    if (block.BlockPublicPolicy) throw new S3Error('AccessDenied', 'The public access block of the bucket forbids a public policy.');
  }
  await bucket.configureAs(identity, 's3.policy', document);
  exchange.send(204);
}

export async function getPublicAccessBlock({ exchange, bucket }: BucketCall): Promise<void> {
  const document = await bucket.configuration('s3.public_access_block');
  if (!document) throw new S3Error('NoSuchPublicAccessBlockConfiguration', 'The bucket has no public access block.');
  exchange.sendXml('PublicAccessBlockConfiguration', parsePublicAccessBlock(document));
}

export async function putPublicAccessBlock(call: BucketCall): Promise<void> {
  const block = parsePublicAccessBlock(await readDocument(call));
  await call.bucket.configure('s3.public_access_block', formatXml('PublicAccessBlockConfiguration', block));
  call.exchange.send(200);
}

export async function deletePublicAccessBlock({ exchange, bucket }: BucketCall): Promise<void> {
  await bucket.configure('s3.public_access_block', undefined);
  exchange.send(204);
}

export async function getBucketLifecycle({ exchange, bucket, access }: BucketCall): Promise<void> {
  const { lifecycle } = await currentSettings(bucket);
  if (!lifecycle) throw new S3Error('NoSuchLifecycleConfiguration', 'The bucket has no lifecycle rules.');
  const { obstacle } = enforcerOf(bucket, lifecycle, access.acls);
  if (obstacle !== undefined) throw new S3Error('NoSuchLifecycleConfiguration', `The lifecycle rules are not in force: ${obstacle}.`);
  exchange.sendXml('LifecycleConfiguration', lifecycleXml(lifecycle.value), TRANSITION_DEFAULT);
}

export async function putBucketLifecycle(call: BucketCall): Promise<void> {
  const { exchange, bucket, identity, expirer } = call;
  const rules = parseLifecycle(await readDocument(call));
  await bucket.configureAs(identity, 's3.lifecycle', formatXml('LifecycleConfiguration', lifecycleXml(rules)));
  exchange.send(200, TRANSITION_DEFAULT);
  expirer.visit(exchange.target.bucket);
}

export function deletion(name: GrantedName): Operation {
  return async ({ exchange, bucket, identity }) => {
    await bucket.configureAs(identity, name, undefined);
    exchange.send(204);
  };
}

/** The query of a feature for which S3 reports an error while it is not configured. */
export function absent(code: S3ErrorCode, what: string): Operation {
  return () => Promise.reject(new S3Error(code, `The bucket has no ${what} configuration.`));
}

/** The query of a feature for which S3 returns a document while it is not configured. */
export function unset(name: string, content: XmlFields | string = {}): Operation {
  return async ({ exchange }) => exchange.sendXml(name, content);
}

/** Another gateway may have changed them a moment ago. */
function currentSettings({ settings }: Bucket): Promise<Settings> {
  settings.invalidate();
  return settings.get();
}
