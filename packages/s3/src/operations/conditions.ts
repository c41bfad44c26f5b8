import { canRead, type Condition, type KeyInfo, type User } from '@daos/dfs/keyspace';

import { S3Error, noSuchKey } from '../errors.js';
import type { Exchange } from '../http/exchange.js';
import { bareRecordOf, lastChangedOf, lastModifiedOf, recordOf } from '../object_record.js';

/** `list` is the value of If-Match or If-None-Match. Quotes are optional, as in S3. */
export function matchesEtag(list: string, etag: string): boolean {
  return list.split(',').some((item) => ['*', etag].includes(item.trim().replace(/^(?:W\/)?"(.*)"$/, '$1')));
}

export function preconditionFailed(header: string): S3Error {
  return new S3Error('PreconditionFailed', `The condition ${header} does not hold.`);
}

/** Evaluates the conditions of a read in the order of RFC 9110, 13.2.2. True for "not modified". `prefix` precedes the header names. */
export function isNotModified(exchange: Exchange, info: KeyInfo, etag: string, prefix = ''): boolean {
  const match = exchange.header(`${prefix}if-match`);
  const noneMatch = exchange.header(`${prefix}if-none-match`);
  const unmodifiedSince = exchange.header(`${prefix}if-unmodified-since`);
  const modifiedSince = exchange.header(`${prefix}if-modified-since`);
  if ((match ?? noneMatch ?? unmodifiedSince ?? modifiedSince) === undefined) return false;
  if (match !== undefined && !matchesEtag(match, etag)) throw preconditionFailed('If-Match');
  if (match === undefined && hasChangedSince(info, unmodifiedSince) === true) throw preconditionFailed('If-Unmodified-Since');
  return noneMatch === undefined ? hasChangedSince(info, modifiedSince) === false : matchesEtag(noneMatch, etag);
}

/** `cp -p` and `mv` bring content with an earlier modification time, so the change time counts too. Undefined for an invalid date. */
function hasChangedSince(info: KeyInfo, date = ''): boolean | undefined {
  const [sinceMs, modifiedMs] = [Date.parse(date), lastModifiedOf(info).getTime()];
  if (Number.isNaN(sinceMs)) return undefined;
  return modifiedMs > sinceMs || (modifiedMs < sinceMs && lastChangedOf(info).getTime() > sinceMs);
}

/** A condition must not confirm a guess of content that the user cannot read. */
function etagFor(user: User, info: KeyInfo): string {
  return (canRead(user, info) ? recordOf(info) : bareRecordOf(info)).etag;
}

export function writeCondition(exchange: Exchange, user: User): Condition | undefined {
  const [match, noneMatch] = [exchange.header('if-match'), exchange.header('if-none-match')];
  if (match === undefined && noneMatch === undefined) return undefined;
  return (current) => {
    if (!current && match !== undefined) throw noSuchKey();
    if (!current) return;
    const etag = etagFor(user, current);
    if (match !== undefined && !matchesEtag(match, etag)) throw preconditionFailed('If-Match');
    if (noneMatch !== undefined && matchesEtag(noneMatch, etag)) throw preconditionFailed('If-None-Match');
  };
}

/** What an object must have to be deleted, as the request gives it. */
export function deleteCondition(
  user: User,
  etag: string | undefined,
  size: string | undefined,
  modified: string | undefined,
): Condition | undefined {
  if ((etag ?? size ?? modified) === undefined) return undefined;
  return (current) => {
    if (!current) throw noSuchKey();
    if (etag !== undefined && !matchesEtag(etag, etagFor(user, current))) throw preconditionFailed('If-Match');
    if (size !== undefined && size !== String(current.size)) throw preconditionFailed('on the size');
    if (modified !== undefined && Date.parse(modified) !== lastModifiedOf(current).getTime()) throw preconditionFailed('on the time');
  };
}
