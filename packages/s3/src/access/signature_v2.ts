// AWS Signature Version 2. It is obsolete, but boto3 presigns with it by default.
import { createHmac, timingSafeEqual } from 'node:crypto';

import { S3Error } from '../errors.js';
import type { Exchange } from '../http/exchange.js';
import { checkSkew, expired, mismatch, type Claim } from './claim.js';

/** The parameters that the signature covers. One that selects an operation or an object must be here, or it could be added to a URL. */
const SUBRESOURCES = new Set([
  ...['acl', 'attributes', 'cors', 'delete', 'lifecycle', 'location', 'logging', 'notification', 'partNumber', 'policy', 'tagging'],
  ...['requestPayment', 'restore', 'torrent', 'uploadId', 'uploads', 'versionId', 'versioning', 'versions', 'website'],
  ...['accelerate', 'encryption', 'legal-hold', 'object-lock', 'ownershipControls', 'policyStatus', 'publicAccessBlock'],
  ...['replication', 'retention'],
]);

export function headerClaimV2(exchange: Exchange, authorization: string): Claim<undefined> {
  const [, keyId, signature] = /^AWS ([^:]+):(.+)$/.exec(authorization) ?? [];
  if (keyId === undefined || signature === undefined) throw new S3Error('InvalidArgument', 'Expected "Authorization: AWS KEY:SIGNATURE".');
  const [amzDate, date = ''] = [exchange.header('x-amz-date'), exchange.header('date')];
  checkSkew(Date.parse(amzDate ?? date));
  return claimOf(exchange, keyId, signature, amzDate === undefined ? date : '');
}

export function queryClaimV2(exchange: Exchange): Claim<undefined> {
  const [keyId, signature, expires = ''] = ['AWSAccessKeyId', 'Signature', 'Expires'].map((name) => exchange.query.get(name));
  if (keyId === undefined || signature === undefined || !/^\d+$/.test(expires)) {
    throw new S3Error('AccessDenied', 'A presigned URL needs AWSAccessKeyId, Signature and Expires.');
  }
  if (Date.now() > Number(expires) * 1000) throw expired();
  return claimOf(exchange, keyId, signature, expires);
}

function claimOf(exchange: Exchange, keyId: string, signature: string, date: string): Claim<undefined> {
  const verify = (secret: string): undefined => {
    const { method, headers, target } = exchange;
    const amzHeaders = Object.keys(headers)
      .filter((name) => name.startsWith('x-amz-'))
      .sort()
      .map((name) => `${name}:${exchange.sentHeader(name) || (exchange.header(name) ?? '')}\n`);
    const subresources = [...target.query]
      .filter(([name]) => SUBRESOURCES.has(name) || name.startsWith('response-'))
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([name, value]) => (value === '' ? name : `${name}=${value}`));
    const query = subresources.length > 0 ? `?${subresources.join('&')}` : '';
    const head = `${method}\n${exchange.header('content-md5') ?? ''}\n${exchange.header('content-type') ?? ''}\n${date}\n${amzHeaders.join('')}`;
    const isSigned = (path: string): boolean =>
      isSignature(secret, Buffer.concat([Buffer.from(head + path, 'latin1'), Buffer.from(query)]), signature);
    const path = target.isVirtualHost ? `/${target.bucket}${target.rawPath}` : target.rawPath;
    if (!isSigned(path) && !(target.key === '' && isSigned(`${path}/`))) throw mismatch();
  };
  return { keyId, verify };
}

/** A form signs its policy, in base64. */
export function formClaimV2(keyId: string, policy: string, signature: string): Claim<undefined> {
  const verify = (secret: string): undefined => {
    if (!isSignature(secret, Buffer.from(policy), signature)) throw mismatch();
  };
  return { keyId, verify };
}

function isSignature(secret: string, signed: Buffer, signature: string): boolean {
  const [expected, given] = [createHmac('sha1', secret).update(signed).digest(), Buffer.from(signature, 'base64')];
  return given.length === expected.length && timingSafeEqual(given, expected);
}
