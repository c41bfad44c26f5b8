import type { Condition, KeyInfo } from '@daos/dfs/keyspace';

import { S3Error, noSuchKey } from '../errors.js';
import type { Exchange } from '../http/exchange.js';
import { lastModifiedOf, recordOf } from '../object_record.js';

/** `list` is the value of If-Match or If-None-Match. Quotes are optional, as in S3. */
export function matchesEtag(list: string, etag: string): boolean {
  return list.split(',').some((item) => ['*', etag].includes(item.trim().replace(/^(?:W\/)?"(.*)"$/, '$1')));
}

export function preconditionFailed(header: string): S3Error {
  return new S3Error('PreconditionFailed', `The condition ${header} does not hold.`);
}

/** Evaluates the conditions of a read in the order of RFC 9110, 13.2.2. True for "not modified". `prefix` precedes the header names. */
export function isNotModified(exchange: Exchange, info: KeyInfo, etag: string, prefix = ''): boolean {
  const header = (name: string): string | undefined => exchange.header(`${prefix}if-${name}`);
  const [match, noneMatch, unmodifiedSince, modifiedSince] = ['match', 'none-match', 'unmodified-since', 'modified-since'].map(header);
  if ((match ?? noneMatch ?? unmodifiedSince ?? modifiedSince) === undefined) return false;
  const modifiedMs = lastModifiedOf(info).getTime();
  if (match !== undefined && !matchesEtag(match, etag)) throw preconditionFailed('If-Match');
  // A missing or invalid date is NaN, with which every comparison is false.
  if (match === undefined && modifiedMs > Date.parse(unmodifiedSince ?? '')) throw preconditionFailed('If-Unmodified-Since');
  return noneMatch === undefined ? modifiedMs <= Date.parse(modifiedSince ?? '') : matchesEtag(noneMatch, etag);
}

export function writeCondition(exchange: Exchange): Condition | undefined {
  const [match, noneMatch] = [exchange.header('if-match'), exchange.header('if-none-match')];
  if (match === undefined && noneMatch === undefined) return undefined;
  return (current) => {
    if (!current && match !== undefined) throw noSuchKey();
    if (!current) return;
    const { etag } = recordOf(current);
    if (match !== undefined && !matchesEtag(match, etag)) throw preconditionFailed('If-Match');
    if (noneMatch !== undefined && matchesEtag(noneMatch, etag)) throw preconditionFailed('If-None-Match');
  };
}

/** What an object must have to be deleted, as the request gives it. */
export function deleteCondition(etag: string | undefined, size: string | undefined, modified: string | undefined): Condition | undefined {
  if ((etag ?? size ?? modified) === undefined) return undefined;
  return (current) => {
    if (!current) throw noSuchKey();
    if (etag !== undefined && !matchesEtag(etag, recordOf(current).etag)) throw preconditionFailed('If-Match');
    if (size !== undefined && size !== String(current.size)) throw preconditionFailed('on the size');
    if (modified !== undefined && Date.parse(modified) !== lastModifiedOf(current).getTime()) throw preconditionFailed('on the time');
  };
}
