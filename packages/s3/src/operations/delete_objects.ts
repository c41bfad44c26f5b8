import { DaosError } from '@daos/common';
import { isDfsError } from '@daos/dfs';
import { forEachLimit } from '@daos/gurt';

import { readDocument } from '../body/payload.js';
import { toS3Error } from '../errors.js';
import { normalizeKey } from '../http/target.js';
import { malformedXml, parseXml, type XmlFields } from '../http/xml.js';
import { authorized } from './authorized.js';
import { checkVersion, type BucketCall, type OpenCall } from './call.js';
import { deleteCondition } from './conditions.js';

const KEYS_MAX = 1000;
const DELETES_IN_FLIGHT = 16;

interface Deletion {
  readonly Key: string;
  readonly VersionId: string | undefined;
  readonly condition: readonly (string | undefined)[];
}

export async function deleteObject(call: BucketCall): Promise<void> {
  const { exchange } = call;
  const [etag, size, modified] = ['if-match', 'x-amz-if-match-size', 'x-amz-if-match-last-modified-time'].map((name) =>
    exchange.header(name),
  );
  await remove(call, [etag, size, modified]);
  exchange.send(204);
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
  const errors = new Map<number, XmlFields>();
  const deleteOne = async ([i, { Key, VersionId, condition }]: [number, Deletion]): Promise<void> => {
    try {
      checkVersion(VersionId);
      const actions = condition[0] === undefined ? (['DeleteObject'] as const) : (['DeleteObject', 'GetObject'] as const);
      await authorized(call, actions, Key, (actor) => remove(actor, condition));
    } catch (error) {
      // With the store unavailable, each further key would wait for its own timeout.
      if (error instanceof DaosError) throw error;
      const { code, message } = toS3Error(error);
      errors.set(i, { Key, VersionId, Code: code, Message: message });
    }
  };
  await exchange.keepAlive(deleteTogether(call, objects).then((rest) => forEachLimit(rest, DELETES_IN_FLIGHT, deleteOne)));
  const deleted = objects.flatMap(({ Key, VersionId }, i) => (isQuiet || errors.has(i) ? [] : [{ Key, VersionId }]));
  exchange.sendXml('DeleteResult', { Deleted: deleted, Error: objects.map((_, i) => errors.get(i)) });
}

/** Deletes objects without conditions in shared commits, as the first actor who may. Returns the others with their positions. */
async function deleteTogether({ access, bucket }: OpenCall, objects: readonly Deletion[]): Promise<[number, Deletion][]> {
  const isPlain = ({ VersionId = 'null', condition }: Deletion): boolean =>
    VersionId === 'null' && condition.every((part) => part === undefined);
  const actors = objects.filter(isPlain).flatMap(({ Key }) => {
    const [actor] = access.actors(['DeleteObject'], Key);
    return actor ? [[Key, actor] as const] : [];
  });
  const gone = await bucket.keyspace.removeFiles(new Map(actors));
  return [...objects.entries()].filter(([, object]) => !isPlain(object) || !gone.has(object.Key));
}

/** A key that is not a valid path does not exist, which is no error. */
async function remove({ bucket, key, identity }: BucketCall, [etag, size, modified]: readonly (string | undefined)[]): Promise<void> {
  await bucket.keyspace.remove(key, identity, deleteCondition(identity, etag, size, modified)).catch((error: unknown) => {
    if (!isDfsError(error, 'EINVAL')) throw error;
  });
}
