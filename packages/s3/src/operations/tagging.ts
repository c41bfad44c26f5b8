import { readDocument } from '../body/payload.js';
import { S3Error } from '../errors.js';
import type { Exchange } from '../http/exchange.js';
import { parseQuery } from '../http/target.js';
import { formatXml, malformedXml, parseXml, type XmlFields } from '../http/xml.js';
import { encodeRecord, recordOf, type Pairs } from '../object_record.js';
import type { BucketCall } from './call.js';
import { withObject } from './get_object.js';
import { requireObject, versionHeaders } from './versioning.js';

const OBJECT_TAGS_MAX = 10;
const BUCKET_TAGS_MAX = 50;
const KEY_LENGTH_MAX = 128;
const VALUE_LENGTH_MAX = 256;

export function tagsOfHeader(exchange: Exchange): Pairs {
  const header = exchange.header('x-amz-tagging');
  return header === undefined ? [] : checkedTags([...parseQuery(Buffer.from(header, 'latin1').toString())], OBJECT_TAGS_MAX);
}

export function tagsOfDocument(document: Buffer): Pairs {
  return parseTags(document, OBJECT_TAGS_MAX);
}

export function getObjectTagging(call: BucketCall): Promise<void> {
  return withObject(call, ({ info }, { tags }) => call.exchange.sendXml('Tagging', tagsXml(tags), versionHeaders(info.version)));
}

export async function putObjectTagging(call: BucketCall): Promise<void> {
  call.exchange.send(200, await setTags(call, tagsOfDocument(await readDocument(call))));
}

export async function deleteObjectTagging(call: BucketCall): Promise<void> {
  call.exchange.send(204, await setTags(call, []));
}

export async function getBucketTagging({ exchange, bucket }: BucketCall): Promise<void> {
  const document = await bucket.configuration('s3.tagging');
  if (!document) throw new S3Error('NoSuchTagSet', 'The bucket has no tags.');
  exchange.sendXml('Tagging', tagsXml(parseTags(document, BUCKET_TAGS_MAX)));
}

export async function putBucketTagging(call: BucketCall): Promise<void> {
  await call.bucket.configure('s3.tagging', formatXml('Tagging', tagsXml(parseTags(await readDocument(call), BUCKET_TAGS_MAX))));
  call.exchange.send(204);
}

export async function deleteBucketTagging({ exchange, bucket }: BucketCall): Promise<void> {
  await bucket.configure('s3.tagging', undefined);
  exchange.send(204);
}

/** Returns the headers of the response. */
async function setTags({ bucket, key, versionId, identity }: BucketCall, tags: Pairs): Promise<Record<string, string>> {
  const before = await bucket.keyspace.annotate(key, identity, { setsTime: false, versionId }, (current) =>
    encodeRecord({ ...recordOf(current), tags }),
  );
  return versionHeaders(requireObject(before, versionId).version);
}

export function parseTags(document: Buffer, countMax: number): Pairs {
  const [set, second] = parseXml(document, 'Tagging').all('TagSet');
  if (!set || second) throw malformedXml('expected one TagSet');
  return checkedTags(
    set.all('Tag').map((tag) => [tag.required('Key'), tag.required('Value')]),
    countMax,
  );
}

function checkedTags(tags: Pairs, countMax: number): Pairs {
  if (tags.length > countMax) throw new S3Error('InvalidTag', `At most ${countMax} tags are allowed.`);
  if (new Set(tags.map(([key]) => key)).size < tags.length) throw new S3Error('InvalidTag', 'Two tags have the same key.');
  if (
    tags.some(([key, value]) => key === '' || key.length > KEY_LENGTH_MAX || value.length > VALUE_LENGTH_MAX || /\p{Cc}/u.test(key + value))
  ) {
    throw new S3Error(
      'InvalidTag',
      `A tag has a key of 1 to ${KEY_LENGTH_MAX} printable characters, and a value of at most ${VALUE_LENGTH_MAX}.`,
    );
  }
  return tags.toSorted(([a], [b]) => (a < b ? -1 : 1));
}

function tagsXml(tags: Pairs): XmlFields {
  return { TagSet: { Tag: tags.map(([Key, Value]) => ({ Key, Value })) } };
}
