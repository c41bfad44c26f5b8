// Lifecycle rules: when objects, their old versions and unfinished uploads expire.
import type { KeyInfo } from '@daos/dfs/keyspace';

import { S3Error, notImplemented } from '../errors.js';
import { malformedXml, parseXml, type XmlElement, type XmlFields } from '../http/xml.js';
import type { Pairs } from '../object_record.js';

export const DAY_MS = 86_400_000;
const RULES_MAX = 1000;
const ID_LENGTH_MAX = 255;
const DAYS_MAX = 1_000_000;
const PREDICATES = ['Prefix', 'Tag', 'ObjectSizeGreaterThan', 'ObjectSizeLessThan'];

export interface LifecycleRule {
  readonly id: string;
  readonly isEnabled: boolean;
  /** It has the older form, with a prefix in place of a filter. */
  readonly hasBarePrefix: boolean;
  readonly prefix: string;
  readonly tags: Pairs;
  readonly sizeAbove: number | undefined;
  readonly sizeBelow: number | undefined;
  /** When objects expire; at most one of the two. */
  readonly days: number | undefined;
  readonly dateMs: number | undefined;
  readonly uploadDays: number | undefined;
  readonly noncurrent: Readonly<Record<'NoncurrentDays' | 'NewerNoncurrentVersions', number | undefined>> | undefined;
  readonly expiresMarkers: boolean | undefined;
}

export type Expirable = Pick<KeyInfo, 'key' | 'size' | 'ctimeNs'> & Partial<Pick<KeyInfo, 'pathCtimeNs' | 'isAnnotationStale'>>;

export interface Expiry {
  readonly rule: LifecycleRule;
  readonly timeMs: number;
}

/**
 * The earliest. Age counts from the change time of the file or a directory above it, because `cp -p` and `tar` give new files old
 * modification times, and a move gives all files below it new keys. Tags select only the content that they were set on.
 */
export function expiryOf(rules: readonly LifecycleRule[], info: Expirable, tags: Pairs, dayMs: number): Expiry | undefined {
  const namedMs = Math.max(Number(info.ctimeNs / 1_000_000n), Number((info.pathCtimeNs ?? 0n) / 1_000_000n));
  return earliestOf(rules, info, tags, ({ days, dateMs }) => (days === undefined ? dateMs : midnightAfter(namedMs, days, dayMs)));
}

/** Of a version that has been noncurrent since a time, and has `newer` noncurrent versions above it. */
export function noncurrentExpiryOf(
  rules: readonly LifecycleRule[],
  info: Expirable,
  tags: Pairs,
  { sinceMs, newer }: { readonly sinceMs: number; readonly newer: number },
  dayMs: number,
): Expiry | undefined {
  return earliestOf(rules, info, tags, ({ noncurrent }) => {
    const { NoncurrentDays: days, NewerNoncurrentVersions: spared = 0 } = noncurrent ?? {};
    if (newer < spared) return undefined;
    // As in MinIO, a number of versions needs no days.
    return days === undefined ? (spared > 0 ? sinceMs : undefined) : midnightAfter(sinceMs, days, dayMs);
  });
}

/** Of a delete marker that is all that is left of its key. */
export function markerExpiryOf(rules: readonly LifecycleRule[], info: Expirable, dayMs: number): Expiry | undefined {
  const createdMs = Number(info.ctimeNs / 1_000_000n);
  return earliestOf(rules, info, [], ({ expiresMarkers, days }) =>
    expiresMarkers ? createdMs : days === undefined ? days : midnightAfter(createdMs, days, dayMs),
  );
}

function earliestOf(
  rules: readonly LifecycleRule[],
  info: Expirable,
  tags: Pairs,
  timeOf: (rule: LifecycleRule) => number | undefined,
): Expiry | undefined {
  const isTagged = ([key, value]: Pairs[number]): boolean =>
    !info.isAnnotationStale && tags.some((tag) => tag[0] === key && tag[1] === value);
  let earliest: Expiry | undefined;
  for (const rule of rules) {
    const { isEnabled, prefix, sizeAbove = -1, sizeBelow = Infinity } = rule;
    if (!isEnabled || !info.key.startsWith(prefix) || info.size <= sizeAbove || info.size >= sizeBelow || !rule.tags.every(isTagged))
      continue;
    const timeMs = timeOf(rule);
    if (timeMs !== undefined && timeMs < (earliest?.timeMs ?? Infinity)) earliest = { rule, timeMs };
  }
  return earliest;
}

export function isUploadExpired(rules: readonly LifecycleRule[], key: string, createdMs: number, nowMs: number, dayMs: number): boolean {
  return rules.some(
    ({ isEnabled, prefix, uploadDays }) =>
      isEnabled && uploadDays !== undefined && key.startsWith(prefix) && midnightAfter(createdMs, uploadDays, dayMs) <= nowMs,
  );
}

/** As in S3, a time is rounded up to the next midnight UTC. */
function midnightAfter(timeMs: number, days: number, dayMs: number): number {
  return (Math.floor(timeMs / dayMs) + 1 + days) * dayMs;
}

export function parseLifecycle(document: Buffer): LifecycleRule[] {
  const root = only(parseXml(document, 'LifecycleConfiguration'), ['Rule']);
  if (root.children.length === 0 || root.children.length > RULES_MAX) throw malformedXml(`it must have 1 to ${RULES_MAX} rules`);
  const rules = root.children.map(parseRule);
  if (new Set(rules.map(({ id }) => id)).size < rules.length) throw new S3Error('InvalidArgument', 'Two rules have the same ID.');
  return rules;
}

function parseRule(element: XmlElement, index: number): LifecycleRule {
  only(element, ['ID', 'Status', 'Prefix', 'Filter', 'Expiration', 'NoncurrentVersionExpiration', 'AbortIncompleteMultipartUpload']);
  const [id, status] = [element.optional('ID') || `rule-${index + 1}`, element.required('Status').trim()];
  if (id.length > ID_LENGTH_MAX) throw new S3Error('InvalidArgument', `The ID of a rule can have at most ${ID_LENGTH_MAX} characters.`);
  if (status !== 'Enabled' && status !== 'Disabled') throw malformedXml('Status must be Enabled or Disabled');
  const [filter, barePrefix] = [element.child('Filter'), element.optional('Prefix')];
  if (filter && barePrefix !== undefined) throw malformedXml('a rule has either a Filter or a Prefix');
  if (filter && (filter.children.length > 1 || (filter.children.length === 0 && filter.text.trim() !== ''))) {
    throw malformedXml('a Filter has one predicate, or several in an And');
  }
  const predicates = filter && only(filter.child('And') ?? filter, PREDICATES);
  const [expiration, abort] = [element.child('Expiration'), element.child('AbortIncompleteMultipartUpload')];
  const noncurrent = element.child('NoncurrentVersionExpiration');
  if (abort) only(abort, ['DaysAfterInitiation']).required('DaysAfterInitiation');
  const rule = {
    id,
    isEnabled: status === 'Enabled',
    hasBarePrefix: barePrefix !== undefined,
    prefix: barePrefix ?? predicates?.optional('Prefix') ?? '',
    tags: predicates?.all('Tag').map((tag) => [tag.required('Key'), tag.required('Value')] as const) ?? [],
    sizeAbove: integerOf(predicates, 'ObjectSizeGreaterThan', 0, Number.MAX_SAFE_INTEGER),
    sizeBelow: integerOf(predicates, 'ObjectSizeLessThan', 1, Number.MAX_SAFE_INTEGER),
    ...parseExpiration(expiration),
    noncurrent: noncurrent && parseNoncurrent(noncurrent),
    uploadDays: integerOf(abort, 'DaysAfterInitiation', 1, DAYS_MAX),
  };
  if (!expiration && !abort && !noncurrent) throw new S3Error('InvalidRequest', `Rule ${id} has no action.`);
  if (abort && (rule.tags.length > 0 || (rule.sizeAbove ?? rule.sizeBelow) !== undefined)) {
    throw new S3Error('InvalidRequest', `Rule ${id} cannot select unfinished uploads by tags or size.`);
  }
  return rule;
}

function parseExpiration(element: XmlElement | undefined): Pick<LifecycleRule, 'days' | 'dateMs' | 'expiresMarkers'> {
  if (element) only(element, ['Days', 'Date', 'ExpiredObjectDeleteMarker']);
  const [days, dateMs] = [integerOf(element, 'Days', 1, DAYS_MAX), midnightOf(element?.optional('Date')?.trim())];
  if (element?.children.length === 0 || (days !== undefined && dateMs !== undefined))
    throw malformedXml('an Expiration has either Days or a Date');
  const markers = element?.optional('ExpiredObjectDeleteMarker')?.trim().toLowerCase();
  if (!['true', 'false', undefined].includes(markers)) throw malformedXml('ExpiredObjectDeleteMarker must be true or false');
  return { days, dateMs, expiresMarkers: markers === undefined ? markers : markers === 'true' };
}

function parseNoncurrent(element: XmlElement): LifecycleRule['noncurrent'] {
  only(element, ['NoncurrentDays', 'NewerNoncurrentVersions']);
  return {
    NoncurrentDays: integerOf(element, 'NoncurrentDays', 1, DAYS_MAX),
    NewerNoncurrentVersions: integerOf(element, 'NewerNoncurrentVersions', 0, Number.MAX_SAFE_INTEGER),
  };
}

export function lifecycleXml(rules: readonly LifecycleRule[]): XmlFields {
  const Rule = rules.map((rule) => {
    const { id, isEnabled, hasBarePrefix, prefix, tags, sizeAbove, sizeBelow, days, dateMs, uploadDays, noncurrent, expiresMarkers } = rule;
    const date = dateMs === undefined ? dateMs : new Date(dateMs).toISOString();
    const others = tags.length + [sizeAbove, sizeBelow].filter((size) => size !== undefined).length;
    const predicates = {
      Prefix: prefix === '' && others > 0 ? undefined : prefix,
      Tag: tags.map(([Key, Value]) => ({ Key, Value })),
      ObjectSizeGreaterThan: sizeAbove,
      ObjectSizeLessThan: sizeBelow,
    };
    return {
      ID: id,
      ...(hasBarePrefix ? { Prefix: prefix } : { Filter: others + Number(prefix !== '') > 1 ? { And: predicates } : predicates }),
      Status: isEnabled ? 'Enabled' : 'Disabled',
      Expiration:
        (days ?? date ?? expiresMarkers) === undefined ? undefined : { Days: days, Date: date, ExpiredObjectDeleteMarker: expiresMarkers },
      NoncurrentVersionExpiration: noncurrent,
      AbortIncompleteMultipartUpload: uploadDays && { DaysAfterInitiation: uploadDays },
    };
  });
  return { Rule };
}

function only(element: XmlElement, names: readonly string[]): XmlElement {
  const other = element.otherThan(names);
  if (other !== undefined) throw notImplemented(`${other} in ${element.name}`);
  return element;
}

function integerOf(element: XmlElement | undefined, name: string, min: number, max: number): number | undefined {
  const text = element?.optional(name)?.trim();
  if (text === undefined) return undefined;
  if (/^\d+$/.test(text) && Number(text) >= min && Number(text) <= max) return Number(text);
  throw new S3Error('InvalidArgument', `${name} must be an integer from ${min} to ${max}.`);
}

function midnightOf(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  if (/^\d{4}-\d\d-\d\d(T00:00:00(\.0+)?(Z|\+00:00))?$/.test(text) && !Number.isNaN(Date.parse(text))) return Date.parse(text);
  throw new S3Error('InvalidArgument', 'Date must be a midnight UTC in ISO 8601, such as 2030-01-31T00:00:00Z.');
}
