// `?daos-snapshots` and `?daos-snapshot=EPOCH`: the snapshots of a bucket's container, and the files in them. Each takes the caller's own
// rights, both now and by the modes in the snapshot. Policies can only deny them.
import { hlcToUnixNs, type Epoch } from '@daos/common';
import { exposureOfCopy, type OpenKey } from '@daos/dfs/keyspace';

import { DigestedData } from '../body/digests.js';
import type { Bucket } from '../buckets/bucket.js';
import { S3Error } from '../errors.js';
import { lastModifiedOf, quoted } from '../object_record.js';
import type { BucketCall } from '../operations/call.js';
import { getObject, withObject } from '../operations/get_object.js';
import { ListParameters } from '../operations/list_objects.js';
import { store } from '../operations/put_object.js';
import { requireSignatureV4 } from './signed.js';

/** The newest first. */
export async function listSnapshots(call: BucketCall): Promise<void> {
  requireOwnRights(call);
  const snapshots = (await call.bucket.container.snapshots()).toSorted((a, b) => Number(b.epoch - a.epoch));
  call.exchange.sendXml('ListSnapshotsResult', {
    Snapshot: snapshots.map(({ epoch, name }) => ({
      Epoch: `0x${epoch.toString(16)}`,
      Name: name,
      CreationDate: new Date(Number(hlcToUnixNs(epoch) / 1_000_000n)).toISOString(),
    })),
  });
}

/** One directory, because the present modes of those below it would apply too. It has no digests, which only readers of a file may see. */
export async function listSnapshotObjects(call: BucketCall): Promise<void> {
  const { exchange, bucket, identity } = call;
  requireOwnRights(call);
  const parameters = new ListParameters(exchange, 'max-keys');
  const { prefix, delimiter, limit } = parameters;
  if (delimiter !== '/') throw new S3Error('InvalidArgument', 'A listing of a snapshot needs delimiter=/.');
  await bucket.keyspace.list(identity, { prefix, delimiter, after: '', limit: 0 });
  const { keyspace } = await snapshotOf(call);
  const page = await keyspace.list(identity, { prefix, delimiter, after: exchange.query.get('marker') ?? '', limit });
  exchange.sendXml('ListBucketResult', {
    Name: exchange.target.bucket,
    ...parameters.xml,
    MaxKeys: limit,
    IsTruncated: page.next !== undefined,
    NextMarker: parameters.encode(page.next),
    Contents: page.keys.map((info) => ({
      Key: parameters.encode(info.key),
      LastModified: lastModifiedOf(info).toISOString(),
      Size: info.size,
    })),
    CommonPrefixes: parameters.prefixesXml(page.prefixes),
  });
}

/** GET and HEAD. */
export async function getSnapshotObject(call: BucketCall): Promise<void> {
  await getObject(await readerOf(call));
}

/** Copies a key's file, of any size, from the snapshot to the present. Its directories may have lost their modes, so all of them count. */
export async function restoreSnapshotObject(call: BucketCall): Promise<void> {
  const { exchange } = call;
  const restore = withObject(await readerOf(call), (object, { headers, tags, checksum }) => {
    const { size, file, above } = object.info;
    const content = new DigestedData(size, verifiedData(call, object), checksum?.algorithm);
    return store(call, { headers, tags, exposure: exposureOfCopy(file, above) }, content);
  });
  const { etag } = await exchange.keepAlive(restore);
  exchange.sendXml('CopyObjectResult', { LastModified: new Date().toISOString(), ETag: quoted(etag) });
}

/** Once a snapshot is destroyed, aggregation can remove its data during the copy. */
async function* verifiedData(call: BucketCall, object: OpenKey): AsyncGenerator<Buffer> {
  yield* object.read(0, object.info.size);
  await existingEpochOf(call);
}

/** The call in its snapshot, if the present modes of the key's directories and file admit the caller. */
async function readerOf(call: BucketCall): Promise<BucketCall> {
  requireOwnRights(call);
  await (await call.bucket.keyspace.open(call.key, call.identity))?.close();
  return { ...call, bucket: await snapshotOf(call) };
}

async function snapshotOf(call: BucketCall): Promise<Bucket> {
  return call.bucket.at(await existingEpochOf(call));
}

async function existingEpochOf({ exchange, bucket }: BucketCall): Promise<Epoch> {
  const text = exchange.query.get('daos-snapshot') ?? '';
  if (!/^0x[0-9a-f]{1,16}$/.test(text))
    throw new S3Error('InvalidArgument', 'daos-snapshot must be an epoch, as ?daos-snapshots lists it.');
  if ((await bucket.container.listSnapshots()).includes(BigInt(text))) return BigInt(text);
  throw new S3Error('NoSuchSnapshot', `Bucket ${exchange.target.bucket} has no snapshot ${text}.`);
}

function requireOwnRights(call: BucketCall): void {
  requireSignatureV4(call);
  if (call.identity === call.caller.identity) return;
  throw new S3Error('AccessDenied', 'Snapshots need the rights of your own user: a policy or an ACL of S3 does not grant them.');
}
