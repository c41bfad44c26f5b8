import { hash } from 'node:crypto';

import { exposureOfAll, proposeVersionId, type Part, type Upload } from '@daos/dfs/keyspace';
import { assert } from '@daos/gurt';

import { checkChecksum, combineCrcs, compositeOf, createHasher, isCrc, parseAlgorithm, type Checksum } from '../body/checksums.js';
import { checksumHeader, readDocument } from '../body/payload.js';
import { S3Error, toS3Error } from '../errors.js';
import { malformedXml, parseXml } from '../http/xml.js';
import { PARTS_MAX, encodeRecord, quoted, type ObjectRecord } from '../object_record.js';
import { checksumXml, type BucketCall } from './call.js';
import { writeCondition } from './conditions.js';
import { withObject } from './get_object.js';
import { digestsOf, uploadNoteOf, uploadOf, type PartNote } from './multipart.js';
import type { Stored } from './put_object.js';
import { earlyVersionHeaders, newVersionHeaders } from './versioning.js';

const PART_BYTES_MIN = 5 * 1024 * 1024;
/** An annotation has at most 64 KiB, and listings read it whole. */
const PART_RUNS_MAX = 1000;
const PART_CHECKSUMS_MAX = 256;

/** A part as the request names it. */
interface Listed {
  readonly number: number;
  readonly etag: string;
  readonly checksums: readonly Checksum[];
}

export async function completeMultipartUpload(call: BucketCall): Promise<void> {
  const { exchange, key } = call;
  const listed = parsePartList(await readDocument(call, { isChecksummed: false }));
  const finding = uploadOf(call);
  const completing = finding
    .then((upload) => complete(call, upload, listed))
    .catch((error: unknown) => completedEarlier(call, listed, error));
  const { etag, checksum, versionId } = await exchange.keepAlive(completing, async () =>
    earlyVersionHeaders(call, versionIdOf(await finding)),
  );
  const { bucket, rawPath } = exchange.target;
  const Location = exchange.origin + rawPath;
  const result = { Location, Bucket: bucket, Key: key, ETag: quoted(etag), ...checksumXml(checksum) };
  exchange.sendXml('CompleteMultipartUploadResult', result, newVersionHeaders(versionId));
}

export function parsePartList(document: Buffer): Listed[] {
  const elements = parseXml(document, 'CompleteMultipartUpload').all('Part');
  if (elements.length === 0 || elements.length > PARTS_MAX) throw malformedXml(`it must list 1 to ${PARTS_MAX} parts`);
  const listed = elements.map((element) => {
    const number = element.required('PartNumber').trim();
    if (!/^\d{1,9}$/.test(number)) throw malformedXml('a PartNumber is not a number');
    const checksums = element.children
      .filter(({ name, text }) => name.startsWith('Checksum') && text !== '')
      .map(({ name, text }) => ({ algorithm: parseAlgorithm(name.slice('Checksum'.length)), value: text.trim() }));
    return { number: Number(number), etag: element.required('ETag').trim().replaceAll('"', ''), checksums };
  });
  if (listed.some(({ number }, i) => number <= (listed[i - 1]?.number ?? -1))) {
    throw new S3Error('InvalidPartOrder', 'The parts must be listed in ascending order of their numbers.');
  }
  return listed;
}

async function complete(call: BucketCall, upload: Upload, listed: readonly Listed[]): Promise<Stored> {
  const { exchange, bucket, identity } = call;
  const { headers, tags, audience, grant, exposure } = uploadNoteOf(upload);
  let record: ObjectRecord | undefined;
  let notes: PartNote[] = [];
  const select = async (stored: readonly Part[]): Promise<Part[]> => {
    const parts = choose(stored, listed);
    const [size, declared] = [parts.reduce((sum, part) => sum + part.size, 0), exchange.header('x-amz-mp-object-size')];
    if (declared !== undefined && declared !== String(size))
      throw new S3Error('InvalidRequest', `The parts have ${size} bytes, not ${declared}.`);
    const checksum = await checksumOf(call, upload, parts);
    const partChecksums =
      checksum && parts.length <= PART_CHECKSUMS_MAX ? parts.map((part) => digestsOf(part).checksum?.value ?? '') : undefined;
    record = { etag: etagOf(listed), checksum, headers, tags, uploadId: upload.id, parts: runsOf(parts), partChecksums, audience, grant };
    notes = parts.map(digestsOf);
    return parts;
  };
  const selected = (): ObjectRecord => {
    assert(record, 'parts are selected before they are published');
    return record;
  };
  const versionId = await bucket.keyspace.completeUpload(upload, identity, {
    select,
    annotation: () => encodeRecord(selected()),
    exposure: () => exposureOfAll(exposure, notes),
    condition: writeCondition(exchange, identity),
    proposedId: versionIdOf(upload),
  });
  return { ...selected(), versionId };
}

/** The same for every request that completes it. */
function versionIdOf({ createdMs, id }: Upload): string {
  return proposeVersionId(createdMs, id);
}

/** A request that is repeated, after the first or beside it, succeeds as long as the object is the one that it asks for. */
async function completedEarlier(call: BucketCall, listed: readonly Listed[], error: unknown): Promise<Stored> {
  if (toS3Error(error).code === 'BadDigest') throw error;
  const record = await withObject(call, ({ info }, found) => ({ ...found, versionId: info.version?.id })).catch(() => undefined);
  if (record && record.uploadId === call.exchange.query.get('uploadId') && record.etag === etagOf(listed)) return record;
  throw error;
}

function choose(stored: readonly Part[], listed: readonly Listed[]): Part[] {
  const byNumber = new Map(stored.map((part) => [part.number, part]));
  const parts = listed.map(({ number, etag, checksums }) => {
    const part = byNumber.get(number);
    const digests = part && digestsOf(part);
    const isSame = ({ algorithm, value }: Checksum): boolean =>
      algorithm === digests?.checksum?.algorithm && value === digests.checksum.value;
    if (part && digests?.etag === etag && checksums.every(isSame)) return part;
    throw new S3Error('InvalidPart', `Part ${number} was not uploaded, or has another ETag or checksum.`);
  });
  const small = parts.slice(0, -1).find(({ size }) => size < PART_BYTES_MIN);
  if (small) throw new S3Error('EntityTooSmall', `Part ${small.number} has ${small.size} bytes; all but the last need at least 5 MiB.`);
  return parts;
}

function etagOf(listed: readonly Listed[]): string {
  return `${hash('md5', Buffer.from(listed.map(({ etag }) => etag).join(''), 'hex'))}-${listed.length}`;
}

/** Computed from those of the parts, and compared with the one in the request. */
async function checksumOf({ exchange }: BucketCall, upload: Upload, parts: readonly Part[]): Promise<Checksum | undefined> {
  const note = uploadNoteOf(upload);
  const given = checksumHeader(exchange);
  const algorithm = given?.algorithm ?? note.algorithm;
  if (!algorithm) return undefined;
  const givenType = exchange.header('x-amz-checksum-type');
  const type = note.checksumType ?? givenType ?? (given?.value.includes('-') ? 'COMPOSITE' : 'FULL_OBJECT');
  if (type !== (givenType ?? type)) throw new S3Error('BadDigest', `The upload has the checksum type ${type}.`);
  const sums = parts.map((part) => {
    const { checksum } = digestsOf(part);
    if (checksum?.algorithm === algorithm) return { value: checksum.value, size: part.size };
    throw new S3Error('InvalidRequest', `Part ${part.number} has no ${algorithm} checksum.`);
  });
  const isCombined = type === 'FULL_OBJECT' && isCrc(algorithm);
  const values = sums.map(({ value }) => value);
  const checksum = isCombined ? combineCrcs(algorithm, sums) : compositeOf(await createHasher(algorithm), algorithm, values);
  if (given) checkChecksum(checksum, isCombined || given.value.includes('-') ? given.value : `${given.value}-${parts.length}`);
  return checksum;
}

function runsOf(parts: readonly Part[]): ObjectRecord['parts'] {
  const runs: [count: number, size: number][] = [];
  for (const { size } of parts) {
    const last = runs.at(-1);
    if (last?.[1] === size) last[0]++;
    else runs.push([1, size]);
  }
  return runs.length > PART_RUNS_MAX ? undefined : runs;
}
