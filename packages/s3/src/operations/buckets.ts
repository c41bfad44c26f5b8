import { Permission, PoolCapability, PoolConnectFlag, isDaosError, poolCapabilities } from '@daos/common';
import { dfsContCreate } from '@daos/dfs';
import { forEachLimit } from '@daos/gurt';

import { Access } from '../access/access.js';
import { isLimited, limitsAllow } from '../access/key_limits.js';
import { readDocument } from '../body/payload.js';
import { bucketFormat } from '../buckets/bucket_format.js';
import { checkBucketName } from '../buckets/buckets.js';
import { S3Error, notImplemented, toS3Error } from '../errors.js';
import { parseXml } from '../http/xml.js';
import { cannedAclOf, checkPublic, isAudience, setBucketAcl } from './acl.js';
import { authorized, inBucket } from './authorized.js';
import { integerParameter, ownerXml, signerOf, type BucketCall, type Call } from './call.js';

const OPENS_IN_FLIGHT = 8;
const BUCKETS_MAX = 10_000;
const DESTROY_TIMEOUT_MS = 60_000;
/** Covers the destruction, and the difference between the clocks of gateways. */
const CLOSED_MS = 2 * DESTROY_TIMEOUT_MS;

/** Lists the buckets that are shared with the caller. */
export async function listBuckets(call: Call): Promise<void> {
  const { exchange, caller, buckets } = call;
  const identity = signerOf(call);
  const [prefix, after = ''] = [exchange.query.get('prefix'), exchange.query.get('continuation-token')];
  const limit = integerParameter(exchange, 'max-buckets', 1, BUCKETS_MAX) ?? BUCKETS_MAX;
  const labels = (await buckets.labels()).filter(
    (bucket) =>
      bucket > after && bucket.startsWith(prefix ?? '') && limitsAllow(caller.limits, { bucket, prefix: undefined, isWrite: false }),
  );
  const createdNs = new Map<string, bigint>();
  await forEachLimit(labels, OPENS_IN_FLIGHT, async (label) => {
    if (createdNs.size > limit) return;
    try {
      const isPassing = true;
      await buckets.use(
        label,
        async (bucket) => (await Access.of(call, bucket)).isSharedWith(identity) && createdNs.set(label, bucket.keyspace.createdNs),
        { isPassing },
      );
    } catch (error) {
      // A container that cannot be served is not a bucket, and one that is damaged must not hide the others.
      if (toS3Error(error).code === 'ServiceUnavailable') throw error;
    }
  });
  const found = labels.filter((label) => createdNs.has(label));
  const page = found.slice(0, limit);
  exchange.sendXml('ListAllMyBucketsResult', {
    Owner: ownerXml(identity.uid, identity),
    Buckets: { Bucket: page.map((Name) => ({ Name, CreationDate: dateOf(createdNs.get(Name) ?? 0n).toISOString() })) },
    ContinuationToken: found.length > limit ? page.at(-1) : undefined,
    Prefix: prefix,
  });
}

/** As in us-east-1, it succeeds for a bucket that the caller can already write to: clients call it before they upload. */
export async function createBucket(call: Call): Promise<void> {
  const { exchange } = call;
  const [label, acl] = [exchange.target.bucket, call.ignoresPublicAcls ? undefined : cannedAclOf(exchange)];
  requireLimits(call, undefined);
  if (acl === 'public-read') checkPublic(call, 'The ACL public-read');
  if (isAudience(acl) && isLimited(call.caller.limits)) throw new S3Error('AccessDenied', `${acl} needs an access key without limits.`);
  const document = await readDocument(call);
  const setting =
    document.length === 0
      ? undefined
      : parseXml(document, 'CreateBucketConfiguration').children.find(({ name }) => name !== 'LocationConstraint');
  if (setting) throw notImplemented(`The bucket setting ${setting.name}`);
  const wasWritable = await isWritableBucket(call);
  const isCreated = wasWritable === undefined && (await createContainer(call));
  const isWritable = isCreated || (wasWritable ?? (await isWritableBucket(call)));
  if (!isWritable) throw new S3Error('BucketAlreadyExists', `The pool already has a container with the label "${label}".`);
  // A client that only makes sure of its bucket must not publish the names in it.
  if (isAudience(acl) && !isCreated) throw new S3Error('BucketAlreadyOwnedByYou', 'The bucket exists; PutBucketAcl changes its ACL.');
  if (isAudience(acl)) await inBucket(call, label, (open) => authorized(open, ['PutBucketAcl'], '', (actor) => setBucketAcl(actor, acl)));
  exchange.send(200, { location: `/${label}` });
}

export async function headBucket({ exchange, bucket }: BucketCall): Promise<void> {
  // Nothing else here would notice that the container is gone.
  bucket.policy.invalidate();
  await bucket.policy.get();
  exchange.send(200, { 'x-amz-bucket-region': 'us-east-1' });
}

export async function deleteBucket({ exchange, identity, buckets, bucket }: BucketCall): Promise<void> {
  const { container, keyspace } = bucket;
  const policy = await bucket.policy.get();
  const ofPool = poolCapabilities((await buckets.policy.get()).permissionsOf(identity), PoolConnectFlag.RW);
  if (!(ofPool & PoolCapability.DEL_CONT) && !(policy.permissionsOf(identity) & Permission.DEL_CONT)) throw policy.denial(identity, 'd');
  const hasNamedObjects = (await container.names()[Symbol.asyncIterator]().next()).done !== true;
  if (hasNamedObjects || (await container.listSnapshots()).length > 0) {
    throw new S3Error(
      'BucketNotEmpty',
      'The container has snapshots or named objects: "daos container destroy" deletes it, and those too.',
    );
  }
  // Other gateways have it open.
  await keyspace.whileEmpty(CLOSED_MS, () => buckets.pool.contDestroy(container.uuid, { force: true, timeoutMs: DESTROY_TIMEOUT_MS }));
  buckets.forget(exchange.target.bucket);
  exchange.send(204);
}

/** Undefined when there is no such bucket. */
async function isWritableBucket(call: Call): Promise<boolean | undefined> {
  const { exchange, buckets } = call;
  try {
    const canRepeat = (): boolean => true;
    return await buckets.use(
      exchange.target.bucket,
      (bucket) => {
        bucket.policy.invalidate();
        return bucket.allows(signerOf(call), 'write');
      },
      { canRepeat },
    );
  } catch (error) {
    const { code } = toS3Error(error);
    if (code !== 'NoSuchBucket' && code !== 'AccessDenied') throw error;
    return code === 'NoSuchBucket' ? undefined : false;
  }
}

/** The container belongs to the caller, and its ACL also admits the gateway. False when the label is taken. */
async function createContainer(call: Call): Promise<boolean> {
  const { exchange, buckets } = call;
  const [label, identity] = [exchange.target.bucket, signerOf(call)];
  requireLimits(call, '');
  checkBucketName(label);
  const policy = await buckets.policy.get();
  if (!(poolCapabilities(policy.permissionsOf(identity), PoolConnectFlag.RW) & PoolCapability.CREATE_CONT))
    throw policy.denial(identity, 'c');
  const { pool } = buckets;
  const { user, groups, uid, gid } = identity;
  const uuid = await dfsContCreate(pool, { rootOwner: { uid, gid }, ...(await bucketFormat(pool)) });
  try {
    await using container = await pool.contOpen(uuid, { mode: 'rw' });
    const [owner, { entries, owner: gateway }] = [`${user}@`, await container.getAcl()];
    const acl = gateway === owner ? entries : [...entries, `A::${gateway}:rwdtTa`];
    // The label comes last and with the owner, so the bucket appears complete or not at all.
    await container.setProps({ label, acl, owner, group: `${groups[0] ?? user}@` });
    return true;
  } catch (error) {
    // After another failure the label may have been set, and the bucket be in use.
    if (!isDaosError(error, 'EXIST')) throw error;
  }
  await pool.contDestroy(uuid, { force: true });
  return false;
}

function requireLimits(call: Call, prefix: string | undefined): void {
  signerOf(call);
  if (limitsAllow(call.caller.limits, { bucket: call.exchange.target.bucket, prefix, isWrite: true })) return;
  throw new S3Error('AccessDenied', 'The limits of the access key do not allow creating this bucket.');
}

function dateOf(timeNs: bigint): Date {
  const date = new Date(Number(timeNs / 1_000_000n));
  return Number.isNaN(date.getTime()) ? new Date(0) : date;
}
