// AWS Signature Version 4, in the Authorization header or in the query.
import { createHmac, hash, timingSafeEqual } from 'node:crypto';

import { LruMap } from '@daos/gurt';

import { S3Error, type S3ErrorCode } from '../errors.js';
import type { Exchange } from '../http/exchange.js';
import { uriEncode, type Target } from '../http/target.js';
import { SKEW_MS_MAX, checkSkew, expired, mismatch, type Claim } from './claim.js';

export const ALGORITHM_V4 = 'AWS4-HMAC-SHA256';
export const UNSIGNED_PAYLOAD = 'UNSIGNED-PAYLOAD';
const EXPIRES_SECONDS_MAX = 7 * 24 * 3600;
const EMPTY_SHA256 = hash('sha256', '');
const FIELD_NAMES = ['Credential', 'SignedHeaders', 'Signature'];
const HEADER_FIELDS = FIELD_NAMES.map((name) => new RegExp(`[ ,]${name}=([^ ,]+)`));
const CREDENTIAL = /^([^/]+)\/(\d{8}\/[^/]*\/s3\/aws4_request)$/;
const TIMESTAMP = /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z$/;

const signingKeys = new LruMap<string, Buffer>(1024);

/** The signatures of a request and its chunks. Each covers the one before it. */
export class SignatureChain {
  constructor(
    private readonly key: Buffer,
    /** The timestamp and the scope, on two lines. */
    private readonly context: string,
    private previous: string,
  ) {}

  /** `sha256` is that of the chunk's data. */
  verifyChunk(sha256: string, signature: string): void {
    this.verify('PAYLOAD', `${EMPTY_SHA256}\n${sha256}`, signature);
  }

  verifyTrailer(lines: string, signature: string): void {
    this.verify('TRAILER', hash('sha256', lines), signature);
  }

  private verify(kind: string, digests: string, signature: string): void {
    if (!isSignature(this.key, `${ALGORITHM_V4}-${kind}\n${this.context}\n${this.previous}\n${digests}`, signature)) throw mismatch();
    this.previous = signature;
  }
}

interface Fields {
  readonly credential: string | undefined;
  readonly signedHeaders: string | undefined;
  readonly signature: string | undefined;
  readonly timestamp: string;
  readonly payloadHash: string;
}

export function headerClaimV4(exchange: Exchange, authorization: string): Claim<SignatureChain> {
  const date = exchange.header('x-amz-date') ?? exchange.header('date') ?? '';
  const timeMs = TIMESTAMP.test(date) ? timeOf(date) : Date.parse(date);
  checkSkew(timeMs);
  const payloadHash = exchange.header('x-amz-content-sha256') ?? impliedPayloadHash(exchange);
  const timestamp = TIMESTAMP.test(date) ? date : new Date(timeMs).toISOString().replace(/[-:]|\.\d+/g, '');
  const [credential, signedHeaders, signature] = HEADER_FIELDS.map((field) => field.exec(authorization)?.[1]);
  return claimOf(exchange, { credential, signedHeaders, signature, timestamp, payloadHash }, 'AuthorizationHeaderMalformed');
}

/** curl 7 sends no hash. It signs an upload as if it were empty, and such a signature must not admit a body. */
function impliedPayloadHash(exchange: Exchange): string {
  if (!Number(exchange.header('content-length')) && exchange.header('transfer-encoding') === undefined) return EMPTY_SHA256;
  throw new S3Error('InvalidRequest', `A request with a body needs the header x-amz-content-sha256: its SHA-256, or ${UNSIGNED_PAYLOAD}.`);
}

export function queryClaimV4(exchange: Exchange): Claim<SignatureChain> {
  const field = (name: string): string | undefined => exchange.query.get(`X-Amz-${name}`);
  const [timestamp = '', expires = ''] = [field('Date'), field('Expires')];
  const timeMs = timeOf(timestamp);
  if (field('Algorithm') !== ALGORITHM_V4 || Number.isNaN(timeMs) || !/^-?\d+$/.test(expires) || Number(expires) > EXPIRES_SECONDS_MAX) {
    const needs = `X-Amz-Algorithm=${ALGORITHM_V4}, X-Amz-Date, and X-Amz-Expires of at most ${EXPIRES_SECONDS_MAX} seconds`;
    throw new S3Error('AuthorizationQueryParametersError', `A presigned URL needs ${needs}.`);
  }
  if (Date.now() > timeMs + Number(expires) * 1000) throw expired();
  if (timeMs > Date.now() + SKEW_MS_MAX) throw new S3Error('AccessDenied', 'The request is not yet valid.');
  const [credential, signedHeaders, signature] = FIELD_NAMES.map(field);
  const payloadHash = exchange.header('x-amz-content-sha256') ?? UNSIGNED_PAYLOAD;
  return claimOf(exchange, { credential, signedHeaders, signature, timestamp, payloadHash }, 'AuthorizationQueryParametersError');
}

/** A form signs its policy, in base64. */
export function formClaimV4(credential: string, policy: string, signature: string): Claim<undefined> {
  const [, keyId, scope] = CREDENTIAL.exec(credential) ?? [];
  if (keyId === undefined || scope === undefined)
    throw new S3Error('InvalidArgument', 'Expected x-amz-credential=KEY/DATE/REGION/s3/aws4_request.');
  const verify = (secret: string): undefined => {
    if (!isSignature(signingKey(secret, scope), policy, signature)) throw mismatch();
  };
  return { keyId, verify };
}

function claimOf(exchange: Exchange, fields: Fields, malformed: S3ErrorCode): Claim<SignatureChain> {
  const { signedHeaders, signature, timestamp } = fields;
  const [, keyId, scope] = CREDENTIAL.exec(fields.credential ?? '') ?? [];
  if (keyId === undefined || !scope?.startsWith(timestamp.slice(0, 8)) || signedHeaders === undefined || signature === undefined) {
    throw new S3Error(
      malformed,
      "Expected SignedHeaders, Signature and Credential=KEY/DATE/REGION/s3/aws4_request, with the request's date.",
    );
  }
  const names = signedHeaders.split(';');
  const unsigned = Object.keys(exchange.request.headers).find((name) => mustBeSigned(name) && !names.includes(name));
  if (unsigned !== undefined) throw new S3Error('AccessDenied', `The header ${unsigned} is not signed.`);
  const verify = (secret: string): SignatureChain => {
    const { method, target } = exchange;
    const key = signingKey(secret, scope);
    const context = `${timestamp}\n${scope}`;
    const headers = names.map((name) => `${name}:${exchange.sentHeader(name).replace(/[ \t]+/g, ' ')}\n`).join('');
    const rest = `${headers}\n${signedHeaders}\n${fields.payloadHash}`;
    const isSigned = (path: string): boolean =>
      canonicalQueries(target).some((query) => {
        const digest = hash('sha256', Buffer.from(`${method}\n${path}\n${query}\n${rest}`, 'latin1'));
        return isSignature(key, `${ALGORITHM_V4}\n${context}\n${digest}`, signature);
      });
    // Some clients sign the path as they send it, and others its canonical encoding.
    if (!isSigned(target.rawPath) && !isSigned(uriEncode(target.path, true))) throw mismatch();
    return new SignatureChain(key, context, signature);
  };
  return { keyId, verify };
}

/** The payload hash is part of the canonical request in any case. */
function mustBeSigned(header: string): boolean {
  return header === 'host' || (header.startsWith('x-amz-') && header !== 'x-amz-content-sha256');
}

/** S3 sorts the values of a repeated name, and MinIO keeps their order. */
function canonicalQueries({ parameters, query }: Target): string[] {
  if (query.size === 0) return [''];
  const pairs = parameters
    .filter(([name]) => name !== 'X-Amz-Signature')
    .map(([name, value]) => [uriEncode(name), uriEncode(value)] as const);
  const sorted = (list: typeof pairs, by: 0 | 1): typeof pairs => list.toSorted((a, b) => Number(a[by] > b[by]) - Number(a[by] < b[by]));
  const orders = parameters.length > query.size ? [sorted(pairs, 1), pairs] : [pairs];
  return orders.map((order) =>
    sorted(order, 0)
      .map((pair) => pair.join('='))
      .join('&'),
  );
}

function timeOf(timestamp: string): number {
  const [, year, month, day, hours, minutes, seconds] = TIMESTAMP.exec(timestamp) ?? [];
  return Date.UTC(Number(year), Number(month) - 1, Number(day), Number(hours), Number(minutes), Number(seconds));
}

function signingKey(secret: string, scope: string): Buffer {
  const name = `${secret}/${scope}`;
  let key = signingKeys.get(name);
  if (!key) {
    key = scope.split('/').reduce<Buffer>((last, part) => createHmac('sha256', last).update(part).digest(), Buffer.from(`AWS4${secret}`));
    signingKeys.set(name, key);
  }
  return key;
}

function isSignature(key: Buffer, text: string, signature: string): boolean {
  return (
    /^[0-9a-f]{64}$/.test(signature) && timingSafeEqual(createHmac('sha256', key).update(text).digest(), Buffer.from(signature, 'hex'))
  );
}
