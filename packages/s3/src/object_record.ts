// What S3 knows of an object beside its data. It is stored as JSON in the annotation of the key.
import { hash } from 'node:crypto';

import type { KeyInfo } from '@daos/dfs/keyspace';

import type { Audience } from './access/access.js';
import { isGrant, type Grant } from './access/grants.js';
import { ALGORITHM_NAMES, type Checksum } from './body/checksums.js';
import { S3Error } from './errors.js';
import { isHeaderName, isHeaderValue, type Exchange } from './http/exchange.js';

const VERSION = 1;
const METADATA_PREFIX = 'x-amz-meta-';
const METADATA_BYTES_MAX = 2048;
const CHECKSUM = /^[\w+/=-]+$/;
export const BINARY_TYPE = 'application/octet-stream';
export const PARTS_MAX = 10_000;
export const CONTENT_HEADERS = ['cache-control', 'content-disposition', 'content-encoding', 'content-language', 'content-type', 'expires'];

export type Pairs = readonly (readonly [name: string, value: string])[];

/** What the client has said about an object. Only the tags stay with the file when that is modified. */
export interface Description {
  /** Content headers and user metadata, by lowercase name. */
  readonly headers: Pairs;
  readonly tags: Pairs;
  /** Whom its ACL lets read it, and the grant of that for its key. */
  readonly audience?: Audience | undefined;
  readonly grant?: Grant | undefined;
}

export interface ObjectRecord extends Description {
  /** Without quotes. */
  readonly etag: string;
  readonly checksum?: Checksum | undefined;
  /** Of the multipart upload that has made the object. */
  readonly uploadId?: string | undefined;
  /** Its parts, in runs of one size. */
  readonly parts?: readonly (readonly [count: number, size: number])[] | undefined;
  /** The values of their checksums. */
  readonly partChecksums?: readonly string[] | undefined;
}

type StoredRecord = ObjectRecord & { readonly version: unknown };

export function encodeRecord(record: ObjectRecord): Buffer {
  return Buffer.from(JSON.stringify({ version: VERSION, ...record }));
}

export function recordOf(info: KeyInfo): ObjectRecord {
  const stored = decodeRecord(info.annotation);
  return stored && !info.isAnnotationStale ? stored : { ...bareRecordOf(info), tags: stored?.tags ?? [] };
}

/**
 * For a file that was not written through S3, was modified since, or is not readable: an ETag that changes with every write, and tells
 * nothing about the content. It ends in `-1`, because clients take 32 hexadecimal digits for an MD5.
 */
export function bareRecordOf({ oid, epoch }: KeyInfo): ObjectRecord {
  return { etag: `${hash('md5', `${oid.hi}.${oid.lo}.${epoch}`)}-1`, headers: [], tags: [] };
}

/** The owner of a file can set its annotation through a mount, so one that is not valid counts as absent. */
export function decodeRecord(bytes: Buffer | undefined): ObjectRecord | undefined {
  if (!bytes) return undefined;
  try {
    const { version, etag, checksum, headers, tags, uploadId, parts, partChecksums, audience, grant } = JSON.parse(
      bytes.toString(),
    ) as StoredRecord;
    const record = { etag, checksum, headers, tags, uploadId, parts, partChecksums, audience, grant };
    return version === VERSION && isValid(record) ? record : undefined;
  } catch {
    return undefined;
  }
}

/** May also throw for a record that is not. */
function isValid({ etag, checksum, headers, tags, parts = [], partChecksums = [], grant }: ObjectRecord): boolean {
  return (
    (grant === undefined || isGrant(grant)) &&
    matches(/^[0-9a-f]{32}(-\d+)?$/, etag) &&
    headers.every(isPair) &&
    headers.every(([name, value]) => isStoredHeader(name) && isHeaderName(name) && isHeaderValue(value)) &&
    tags.every(isPair) &&
    (checksum === undefined || (ALGORITHM_NAMES.includes(checksum.algorithm) && matches(CHECKSUM, checksum.value))) &&
    partChecksums.every((value) => matches(CHECKSUM, value)) &&
    parts.reduce((sum, [count]) => sum + count, 0) <= PARTS_MAX &&
    parts.every(([count, size]) => Number.isSafeInteger(count) && Number.isSafeInteger(size) && count > 0 && size >= 0)
  );
}

function isPair(pair: unknown): boolean {
  return Array.isArray(pair) && pair.length === 2 && pair.every((text) => typeof text === 'string');
}

function matches(pattern: RegExp, text: unknown): boolean {
  return typeof text === 'string' && pattern.test(text);
}

/** The headers of a request that are stored with the object. */
export function storedHeadersOf(exchange: Exchange): Pairs {
  const headers: [string, string][] = [];
  let metadataBytes = 0;
  for (const name of Object.keys(exchange.headers).filter(isStoredHeader)) {
    const sent = exchange.header(name) ?? '';
    const value = name === 'content-encoding' ? withoutAwsChunked(sent) : sent;
    if (name.startsWith(METADATA_PREFIX)) metadataBytes += name.length - METADATA_PREFIX.length + value.length;
    else if (value === '') continue;
    headers.push([name, value]);
  }
  if (metadataBytes > METADATA_BYTES_MAX)
    throw new S3Error('MetadataTooLarge', `User metadata can have at most ${METADATA_BYTES_MAX} bytes.`);
  // The extension would otherwise decide, and let whoever names an upload have it served as a page.
  if (!exchange.header('content-type')) headers.push(['content-type', BINARY_TYPE]);
  return headers;
}

function isStoredHeader(name: string): boolean {
  return name.startsWith(METADATA_PREFIX) || CONTENT_HEADERS.includes(name);
}

function withoutAwsChunked(encodings: string): string {
  return encodings
    .split(',')
    .filter((encoding) => encoding.trim() !== 'aws-chunked')
    .join(',')
    .trim();
}

export interface ObjectPart {
  readonly number: number;
  readonly offset: number;
  readonly length: number;
  readonly checksum: Checksum | undefined;
}

/** Empty unless the object was uploaded in parts, and their sizes are recorded. */
export function partsOf({ parts: runs = [], checksum, partChecksums }: ObjectRecord): ObjectPart[] {
  const lengths = runs.flatMap(([count, size]) => Array<number>(count).fill(size));
  let end = 0;
  return lengths.map((length, i) => {
    const value = partChecksums?.[i];
    end += length;
    return { number: i + 1, offset: end - length, length, checksum: checksum && value ? { ...checksum, value } : undefined };
  });
}

export function quoted(etag: string): string {
  return `"${etag}"`;
}

export function lastModifiedOf({ mtimeNs }: KeyInfo): Date {
  return dateOf(mtimeNs);
}

/** In milliseconds. */
export function exactlyModifiedOf(info: KeyInfo): Date {
  return new Date(lastModifiedOf(info).getTime() + Math.max(Number((info.mtimeNs / 1_000_000n) % 1000n), 0));
}

/** Also of the name and the attributes. */
export function lastChangedOf({ ctimeNs }: KeyInfo): Date {
  return dateOf(ctimeNs);
}

/** In whole seconds, as HTTP dates are, and within the years that they can express. */
function dateOf(timeNs: bigint): Date {
  return new Date(Math.min(Math.max(Number(timeNs / 1_000_000_000n), 0), 253_402_300_799) * 1000);
}
