// The body of a request: decoded, and checked against its length, signatures and checksums before its last byte is consumed.
import { UNSIGNED_PAYLOAD, type SignatureChain } from '../access/signature_v4.js';
import { S3Error, notImplemented } from '../errors.js';
import type { Exchange } from '../http/exchange.js';
import { XML_BYTES_MAX } from '../http/xml.js';
import { AwsChunkedDecoder } from './aws_chunked.js';
import { checkChecksum, headerOf, parseAlgorithm, type Algorithm, type Checksum } from './checksums.js';
import { DigestedData, type Claims } from './digests.js';

/** Of one PUT, part or copy. */
export const BODY_BYTES_MAX = 5 * 1024 ** 3;
const CHECKSUM_HEADER = /^x-amz-checksum-(?!type$|mode$|algorithm$)(.+)$/;
const IS_SIGNED_BY_FORM = new Map([
  ['STREAMING-UNSIGNED-PAYLOAD-TRAILER', false],
  ['STREAMING-AWS4-HMAC-SHA256-PAYLOAD', true],
  ['STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER', true],
]);

interface Source {
  readonly exchange: Exchange;
  readonly chain: SignatureChain | undefined;
}

/** The checksum in the headers of a request. */
export function checksumHeader(exchange: Exchange): Checksum | undefined {
  const [name, second] = Object.keys(exchange.headers).filter((header) => CHECKSUM_HEADER.test(header));
  if (second !== undefined) throw new S3Error('InvalidRequest', 'A request can have only one x-amz-checksum header.');
  return name === undefined ? undefined : { algorithm: algorithmOfHeader(name), value: exchange.header(name) ?? '' };
}

/** The data of an object or part. `required` is the checksum algorithm of its upload. */
export function objectPayload(source: Source, required?: Algorithm): DigestedData {
  const { exchange } = source;
  const size = declaredSize(exchange);
  const tooLarge = (): S3Error => new S3Error('EntityTooLarge', 'A request can carry at most 5 GiB: use more parts.');
  if (size === undefined && exchange.header('transfer-encoding') === undefined) throw missingLength();
  if (size !== undefined && size > BODY_BYTES_MAX) throw tooLarge();
  return payload(source, { size, bytesMax: BODY_BYTES_MAX, tooLarge }, checksumHeader(exchange), required);
}

export function missingLength(): S3Error {
  return new S3Error('MissingContentLength', 'The request needs Content-Length or x-amz-decoded-content-length.');
}

/** The XML of a request. The checksum header of a CompleteMultipartUpload is that of the object, and `isChecksummed` is false. */
export async function readDocument(source: Source, { isChecksummed = true } = {}): Promise<Buffer> {
  if (source.exchange.document) return source.exchange.document;
  const size = declaredSize(source.exchange);
  const tooLarge = (): S3Error => new S3Error('MaxMessageLengthExceeded', `An XML body can have at most ${XML_BYTES_MAX} bytes.`);
  if (size !== undefined && size > XML_BYTES_MAX) throw tooLarge();
  const checksum = isChecksummed ? checksumHeader(source.exchange) : undefined;
  const chunks: Buffer[] = [];
  for await (const chunk of payload(source, { size, bytesMax: XML_BYTES_MAX, tooLarge }, checksum).data) chunks.push(Buffer.from(chunk));
  return (source.exchange.document = Buffer.concat(chunks));
}

interface Length {
  /** As declared. */
  readonly size: number | undefined;
  readonly bytesMax: number;
  readonly tooLarge: () => S3Error;
}

function payload({ exchange, chain }: Source, length: Length, header: Checksum | undefined, required?: Algorithm): DigestedData {
  const md5 = exchange.header('content-md5');
  if (md5 !== undefined && !/^[A-Za-z0-9+/]{22}==$/.test(md5)) throw new S3Error('InvalidDigest', 'Content-MD5 is not an MD5 in base64.');
  const trailer = exchange.header('x-amz-trailer');
  if (header && trailer !== undefined) throw new S3Error('InvalidRequest', 'A request can have a checksum header or a trailer, not both.');
  const sent = trailer === undefined ? header?.algorithm : algorithmOfHeader(trailer.trim().toLowerCase());
  if (sent && required && sent !== required) throw new S3Error('InvalidRequest', `The upload uses ${required} checksums, not ${sent}.`);
  const wanted = exchange.header('x-amz-sdk-checksum-algorithm') ?? exchange.header('x-amz-checksum-algorithm');
  const algorithm = sent ?? required ?? (wanted === undefined ? undefined : parseAlgorithm(wanted));
  const trailers = new Map<string, string>();
  const framing = framingOf(exchange, chain);
  const verify: Claims['verify'] = ({ etag, checksum }, sha256) => {
    if (sha256 !== framing.sha256) {
      throw new S3Error('XAmzContentSHA256Mismatch', 'The SHA-256 of the body differs from x-amz-content-sha256.');
    }
    if (md5 !== undefined && Buffer.from(md5, 'base64').toString('hex') !== etag) {
      throw new S3Error('BadDigest', 'The MD5 of the data differs from Content-MD5.');
    }
    const given = header?.value ?? (sent && trailers.get(headerOf(sent)));
    if (trailers.size !== (trailer === undefined ? 0 : 1) || (sent && given === undefined)) {
      throw new S3Error('MalformedTrailerError', 'The trailers of the body differ from x-amz-trailer.');
    }
    if (checksum && given !== undefined) checkChecksum(checksum, given);
  };
  const data = decode(exchange, framing, length, trailers);
  return new DigestedData(length.size, data, algorithm, { hasSha256: framing.sha256 !== undefined, verify });
}

interface Framing {
  readonly decoder?: AwsChunkedDecoder;
  readonly sha256?: string;
}

function framingOf(exchange: Exchange, chain: SignatureChain | undefined): Framing {
  const form = exchange.header('x-amz-content-sha256') ?? UNSIGNED_PAYLOAD;
  const isSigned = IS_SIGNED_BY_FORM.get(form);
  if (isSigned && !chain) throw new S3Error('InvalidRequest', 'Signed chunks need signature version 4.');
  if (isSigned !== undefined) return { decoder: new AwsChunkedDecoder(isSigned ? chain : undefined) };
  if (form.startsWith('STREAMING-')) throw notImplemented(`The payload encoding ${form}`);
  // The framing would be stored as data.
  if (exchange.header('x-amz-decoded-content-length') !== undefined) {
    throw new S3Error('InvalidRequest', 'An aws-chunked body needs a STREAMING value in x-amz-content-sha256.');
  }
  if (form === UNSIGNED_PAYLOAD) return {};
  if (/^[0-9a-f]{64}$/i.test(form)) return { sha256: form.toLowerCase() };
  throw new S3Error('InvalidArgument', 'x-amz-content-sha256 must be a SHA-256 in hexadecimal, UNSIGNED-PAYLOAD or a STREAMING value.');
}

async function* decode(exchange: Exchange, { decoder }: Framing, length: Length, trailers: Map<string, string>): AsyncGenerator<Buffer> {
  const wrongLength = (): S3Error => new S3Error('IncompleteBody', `The body does not have the declared ${length.size} bytes.`);
  let bytes = 0;
  for await (const received of exchange.body()) {
    for (const chunk of decoder?.push(received) ?? [received]) {
      if ((bytes += chunk.length) > length.bytesMax) throw length.tooLarge();
      if (bytes > (length.size ?? bytes)) throw wrongLength();
      yield chunk;
    }
  }
  for (const [name, value] of decoder?.end() ?? []) trailers.set(name, value);
  if (bytes < (length.size ?? bytes)) throw wrongLength();
}

export function declaredSize(exchange: Exchange): number | undefined {
  const isChunked = exchange.header('x-amz-content-sha256')?.startsWith('STREAMING-') === true;
  const name = isChunked ? 'x-amz-decoded-content-length' : 'content-length';
  const text = exchange.header(name);
  if (text !== undefined && !/^\d+$/.test(text)) throw new S3Error('InvalidArgument', `${name} is not a number.`);
  return text === undefined ? undefined : Number(text);
}

function algorithmOfHeader(name: string): Algorithm {
  return parseAlgorithm(CHECKSUM_HEADER.exec(name)?.[1] ?? name);
}
