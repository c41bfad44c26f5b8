import type { Exposure, Part, Upload } from '@daos/dfs/keyspace';

import { uploadFactsOf, type UploadFacts } from '../access/facts.js';
import { headerOf, isCrc, parseAlgorithm, type Algorithm } from '../body/checksums.js';
import { DigestedData, type Digests } from '../body/digests.js';
import { BODY_BYTES_MAX, missingLength, objectPayload } from '../body/payload.js';
import { S3Error } from '../errors.js';
import { parseCopyRange } from '../http/range.js';
import type { XmlFields } from '../http/xml.js';
import { PARTS_MAX, quoted } from '../object_record.js';
import { PAGE_ITEMS_MAX, checksumXml, integerParameter, ownerXml, type BucketCall } from './call.js';
import { ListParameters } from './list_objects.js';
import { descriptionOf, exposureOfSource, sourceVersionHeaders, withCopySource, type NewObject } from './put_object.js';

/** The note of an upload's record, whose version covers it. */
export interface UploadNote extends NewObject {
  readonly algorithm?: Algorithm | undefined;
  readonly checksumType?: string | undefined;
  readonly facts?: UploadFacts;
}

/** That of a copy has the exposure that its source allows the object. */
export type PartNote = Digests & Partial<Exposure>;

export function uploadNoteOf({ note }: Upload): UploadNote {
  return JSON.parse(note) as UploadNote;
}

export function digestsOf({ note }: Part): PartNote {
  return JSON.parse(note) as PartNote;
}

export function noSuchUpload(): S3Error {
  return new S3Error('NoSuchUpload', 'The upload does not exist, or was completed or aborted.');
}

export async function uploadOf({ exchange, bucket, key, identity }: BucketCall): Promise<Upload> {
  const upload = await bucket.keyspace.findUpload(key, exchange.query.get('uploadId') ?? '', identity);
  if (!upload) throw noSuchUpload();
  return upload;
}

export async function createMultipartUpload(call: BucketCall): Promise<void> {
  const { exchange, bucket, key, identity } = call;
  const named = exchange.header('x-amz-checksum-algorithm');
  const algorithm = named === undefined ? undefined : parseAlgorithm(named);
  const types = algorithm ? [...(algorithm === 'CRC64NVME' ? [] : ['COMPOSITE']), ...(isCrc(algorithm) ? ['FULL_OBJECT'] : [])] : [];
  const checksumType = exchange.header('x-amz-checksum-type') ?? types[0];
  if (checksumType !== undefined && !types.includes(checksumType)) {
    throw new S3Error('InvalidRequest', `The checksum type ${checksumType} cannot be used with ${algorithm ?? 'no algorithm'}.`);
  }
  const note: UploadNote = { ...(await descriptionOf(call)), algorithm, checksumType, facts: uploadFactsOf(exchange) };
  const { id } = await bucket.keyspace.createUpload(key, identity, JSON.stringify(note));
  const headers = algorithm && { 'x-amz-checksum-algorithm': algorithm, 'x-amz-checksum-type': checksumType };
  exchange.sendXml('InitiateMultipartUploadResult', { Bucket: exchange.target.bucket, Key: key, UploadId: id }, headers);
}

export async function uploadPart(call: BucketCall): Promise<void> {
  const [number, upload] = [partNumberOf(call), await uploadOf(call)];
  const { etag, checksum } = await storePart(call, upload, number, objectPayload(call, uploadNoteOf(upload).algorithm));
  call.exchange.send(200, { etag: quoted(etag), ...(checksum && { [headerOf(checksum.algorithm)]: checksum.value }) });
}

export async function uploadPartCopy(call: BucketCall): Promise<void> {
  const { exchange } = call;
  const [number, upload] = [partNumberOf(call), await uploadOf(call)];
  const copy = withCopySource(call, async (object) => {
    const [header, { size }] = [exchange.header('x-amz-copy-source-range'), object.info];
    const { offset, length } = header === undefined ? { offset: 0, length: size } : parseCopyRange(header, size);
    if (length > BODY_BYTES_MAX) throw new S3Error('EntityTooLarge', 'A part can have at most 5 GiB.');
    const content = new DigestedData(length, object.read(offset, length), uploadNoteOf(upload).algorithm);
    return { ...(await storePart(call, upload, number, content, exposureOfSource(call, object.info))), source: object.info };
  });
  const { etag, checksum, source } = await exchange.keepAlive(copy);
  const result = { LastModified: new Date().toISOString(), ETag: quoted(etag), ...checksumXml(checksum, { withType: false }) };
  exchange.sendXml('CopyPartResult', result, sourceVersionHeaders(source));
}

export async function abortMultipartUpload(call: BucketCall): Promise<void> {
  await call.bucket.keyspace.abortUpload(await uploadOf(call));
  call.exchange.send(204);
}

export async function listParts(call: BucketCall): Promise<void> {
  const { exchange, bucket, key, identity } = call;
  const limit = Math.min(integerParameter(exchange, 'max-parts') ?? PAGE_ITEMS_MAX, PAGE_ITEMS_MAX);
  const marker = integerParameter(exchange, 'part-number-marker') ?? 0;
  const upload = await uploadOf(call);
  const parts = (await bucket.keyspace.listParts(upload)).filter(({ number }) => number > marker);
  const page = parts.slice(0, limit);
  exchange.sendXml('ListPartsResult', {
    Bucket: exchange.target.bucket,
    Key: key,
    ...uploadXml(upload, identity),
    PartNumberMarker: marker,
    NextPartNumberMarker: page.at(-1)?.number ?? marker,
    MaxParts: limit,
    IsTruncated: limit > 0 && parts.length > limit,
    Part: page.map((part) => {
      const { etag, checksum } = digestsOf(part);
      const LastModified = new Date(part.createdMs).toISOString();
      return { PartNumber: part.number, LastModified, ETag: quoted(etag), Size: part.size, ...checksumXml(checksum, { withType: false }) };
    }),
  });
}

export async function listMultipartUploads({ exchange, bucket, access, identity }: BucketCall): Promise<void> {
  const parameters = new ListParameters(exchange, 'max-uploads');
  const { prefix, delimiter, limit } = parameters;
  const [keyMarker = '', idMarker = ''] = [exchange.query.get('key-marker'), exchange.query.get('upload-id-marker')];
  const compare = (a: string, b: string): number => Buffer.compare(Buffer.from(a), Buffer.from(b));
  const lists = await Promise.all(access.actors(['ListBucketMultipartUploads'], '').map((actor) => bucket.keyspace.listUploads(actor)));
  const items = [...new Map(lists.flat().map((upload) => [upload.id, upload])).values()]
    .filter(({ key }) => key.startsWith(prefix))
    .map((upload) => {
      const at = delimiter === '' ? -1 : upload.key.indexOf(delimiter, prefix.length);
      return at < 0 ? { key: upload.key, id: upload.id, upload } : { key: upload.key.slice(0, at + delimiter.length), id: '' };
    })
    .filter(({ key, id }) => compare(key, keyMarker) > 0 || (key === keyMarker && idMarker !== '' && id > idMarker))
    .sort((a, b) => compare(a.key, b.key) || compare(a.id, b.id))
    .filter(({ key, id }, i, all) => id !== '' || all[i - 1]?.key !== key);
  const page = items.slice(0, limit);
  exchange.sendXml('ListMultipartUploadsResult', {
    Bucket: exchange.target.bucket,
    ...parameters.xml,
    KeyMarker: parameters.encode(keyMarker),
    UploadIdMarker: idMarker,
    NextKeyMarker: parameters.encode(page.at(-1)?.key),
    NextUploadIdMarker: page.at(-1)?.id,
    MaxUploads: limit,
    IsTruncated: limit > 0 && items.length > limit,
    Upload: page.map(
      ({ key, upload }) =>
        upload && { Key: parameters.encode(key), Initiated: new Date(upload.createdMs).toISOString(), ...uploadXml(upload, identity) },
    ),
    CommonPrefixes: parameters.prefixesXml(page.filter(({ upload }) => !upload).map(({ key }) => key)),
  });
}

function uploadXml(upload: Upload, identity: BucketCall['identity']): XmlFields {
  const { algorithm, checksumType } = uploadNoteOf(upload);
  const owner = ownerXml(upload.uid, identity);
  return {
    UploadId: upload.id,
    Initiator: owner,
    Owner: owner,
    StorageClass: 'STANDARD',
    ChecksumAlgorithm: algorithm,
    ChecksumType: checksumType,
  };
}

function partNumberOf({ exchange }: BucketCall): number {
  const number = integerParameter(exchange, 'partNumber', 1, PARTS_MAX);
  if (number === undefined) throw new S3Error('InvalidArgument', 'partNumber is missing.');
  return number;
}

async function storePart(
  { bucket }: BucketCall,
  upload: Upload,
  number: number,
  content: DigestedData,
  exposure?: Exposure,
): Promise<Digests> {
  const { size, data } = content;
  if (size === undefined) throw missingLength();
  await bucket.keyspace.putPart(upload, { number, size, data, note: () => JSON.stringify({ ...content.digests, ...exposure }) });
  return content.digests;
}
