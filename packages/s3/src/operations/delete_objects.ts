import { DaosError } from '@daos/common';
import { isDfsError } from '@daos/dfs';
import type { Deleted } from '@daos/dfs/keyspace';

import { readDocument } from '../body/payload.js';
import { forEachByKey } from '../by_key.js';
import { toS3Error } from '../errors.js';
import { normalizeKey } from '../http/target.js';
import { malformedXml, parseXml, type XmlFields } from '../http/xml.js';
import { authorized } from './authorized.js';
import type { BucketCall, OpenCall } from './call.js';
import { deleteCondition } from './conditions.js';
import { parseVersionId, versionHeaders } from './versioning.js';

const KEYS_MAX = 1000;
const DELETES_IN_FLIGHT = 16;

interface Deletion {
  readonly Key: string;
  readonly VersionId: string | undefined;
  readonly condition: readonly (string | undefined)[];
}

export async function deleteObject(call: BucketCall): Promise<void> {
  const { exchange, versionId } = call;
  const [etag, size, modified] = ['if-match', 'x-amz-if-match-size', 'x-amz-if-match-last-modified-time'].map((name) =>
    exchange.header(name),
  );
  const deleted = await remove(call, [etag, size, modified]);
  exchange.send(204, versionHeaders(deleted ?? (versionId === undefined ? undefined : { id: versionId, isMarker: false })));
}

export async function deleteObjects(call: OpenCall): Promise<void> {
  const { exchange } = call;
  call.access.requireAny('DeleteObject');
  const request = parseXml(await readDocument(call), 'Delete');
  const isQuiet = request.optional('Quiet')?.trim() === 'true';
  const objects = request.all('Object').map((object) => {
    const condition = ['ETag', 'Size', 'LastModifiedTime'].map((name) => object.optional(name));
    return { Key: normalizeKey(object.required('Key')), VersionId: object.optional('VersionId') || undefined, condition };
  });
  if (objects.length === 0 || objects.length > KEYS_MAX) throw malformedXml(`it must name 1 to ${KEYS_MAX} objects`);
  const [errors, markers] = [new Map<Deletion, XmlFields>(), new Map<Deletion, XmlFields>()];
  const deleteOne = async (object: Deletion): Promise<void> => {
    const { Key, VersionId, condition } = object;
    try {
      const actions = condition[0] === undefined ? (['DeleteObject'] as const) : (['DeleteObject', 'GetObject'] as const);
      const deleted = await authorized(call, actions, Key, (actor) => remove(actor, condition), parseVersionId(VersionId));
      if (deleted?.isMarker) markers.set(object, { DeleteMarker: true, DeleteMarkerVersionId: deleted.id });
    } catch (error) {
      // With the store unavailable, each further key would wait for its own timeout.
      if (error instanceof DaosError) throw error;
      const { code, message } = toS3Error(error);
      errors.set(object, { Key, VersionId, Code: code, Message: message });
    }
  };
  const deleting = deleteTogether(call, objects).then((rest) =>
    forEachByKey(oldestFirst(rest), ({ Key }) => Key, DELETES_IN_FLIGHT, deleteOne),
  );
  await exchange.keepAlive(deleting);
  const deleted = objects.flatMap((one) =>
    isQuiet || errors.has(one) ? [] : [{ Key: one.Key, VersionId: one.VersionId, ...markers.get(one) }],
  );
  exchange.sendXml('DeleteResult', { Deleted: deleted, Error: objects.map((object) => errors.get(object)) });
}

/** IDs sort by age. In this order, no version becomes current only to be deleted next. Those without a time are of latest versions, and markers are added last. */
function oldestFirst(objects: readonly Deletion[]): Deletion[] {
  const rankOf = ({ VersionId }: Deletion): string => VersionId?.replace(/^null$/, '').replace(/^0{16}/, 'y') ?? 'z';
  return objects.toSorted((a, b) => Number(rankOf(a) > rankOf(b)) - Number(rankOf(a) < rankOf(b)));
}

/** Deletes objects without versions and conditions in shared commits, as the first actor who may. Returns the others. */
async function deleteTogether({ access, bucket }: OpenCall, objects: readonly Deletion[]): Promise<Deletion[]> {
  const isPlain = ({ VersionId = 'null', condition }: Deletion): boolean =>
    VersionId === 'null' && condition.every((part) => part === undefined);
  const actors = objects.filter(isPlain).flatMap(({ Key }) => {
    const [actor] = access.actors(['DeleteObject'], Key);
    return actor ? [[Key, actor] as const] : [];
  });
  const gone = await bucket.keyspace.removeFiles(new Map(actors));
  return objects.filter((object) => !isPlain(object) || !gone.has(object.Key));
}

/** A key that is not a valid path does not exist, which is no error. */
async function remove(call: BucketCall, [etag, size, modified]: readonly (string | undefined)[]): Promise<Deleted | undefined> {
  const { bucket, access, key, versionId, identity } = call;
  const version = { versionId, ownsHistory: access.ownsHistory(identity) };
  return bucket.keyspace.remove(key, identity, deleteCondition(identity, etag, size, modified), version).catch((error: unknown) => {
    if (!isDfsError(error, 'EINVAL')) throw error;
    return undefined;
  });
}
