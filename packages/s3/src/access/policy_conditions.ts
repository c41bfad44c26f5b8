// The Condition element of a bucket policy.
import { BlockList, isIP } from 'node:net';
import { unescape } from 'node:querystring';

import { S3Error } from '../errors.js';
import { pairOf, type Action } from './actions.js';
import { glob, type Matcher } from './glob.js';

/** In lowercase. */
export const CONDITION_KEYS = [
  ...['aws:currenttime', 'aws:epochtime', 'aws:referer', 'aws:securetransport', 'aws:sourceip', 'aws:useragent', 'aws:username'],
  ...['s3:delimiter', 's3:max-keys', 's3:prefix'],
  ...['s3:x-amz-acl', 's3:x-amz-copy-source', 's3:x-amz-metadata-directive', 's3:x-amz-storage-class'],
] as const;

/** The value of a condition key in a request; undefined where it has none. */
export type Facts = (key: (typeof CONDITION_KEYS)[number]) => string | undefined;
export type Test = (text: string, facts: Facts) => boolean;

const USER_VARIABLE = '${aws:username}';

export function malformedPolicy(reason: string): S3Error {
  return new S3Error('MalformedPolicy', `The policy is not valid: ${reason}.`);
}

/** For a pattern that may contain the caller's name. Such a pattern matches nothing for an anonymous caller. */
export function withUser(pattern: string, compile: (pattern: string) => Matcher): Test {
  if (pattern.replaceAll(USER_VARIABLE, '').includes('${')) throw malformedPolicy(`the only supported variable is ${USER_VARIABLE}`);
  if (!pattern.includes(USER_VARIABLE)) return compile(pattern);
  let last: { user: string; matches: Matcher } | undefined;
  return (text, facts) => {
    const user = facts('aws:username');
    if (user === undefined || /[*?]/.test(user)) return false;
    if (last?.user !== user) last = { user, matches: compile(pattern.split(USER_VARIABLE).join(user)) };
    return last.matches(text);
  };
}

function network(cidr: string): Test {
  const [, address = '', bits] = /^([^/]+)(?:\/(\d{1,3}))?$/.exec(cidr) ?? [];
  const bitsMax = isIP(address) === 4 ? 32 : 128;
  if (!isIP(address) || Number(bits ?? 0) > bitsMax) throw malformedPolicy(`"${cidr}" is not an IP address or network`);
  const familyOf = (text: string): 'ipv4' | 'ipv6' => (isIP(text) === 4 ? 'ipv4' : 'ipv6');
  const list = new BlockList();
  list.addSubnet(address, Number(bits ?? bitsMax), familyOf(address));
  return (text) => isIP(text) !== 0 && list.check(text, familyOf(text));
}

function truth(text: string): boolean {
  if (!/^(true|false)$/i.test(text)) throw malformedPolicy(`"${text}" is neither true nor false`);
  return text.toLowerCase() === 'true';
}

/** `Date.parse` takes a time without a zone for a local one. */
function inUtc(text: string): string {
  return /:\d\d(\.\d+)?$/.test(text) && !/[T ].*[+-]/i.test(text) ? `${text}Z` : text;
}

const SCALES = {
  Numeric: (text: string) => (/^-?\d+(\.\d+)?$/.test(text) ? Number(text) : NaN),
  Date: (text: string) => (/^\d+$/.test(text) ? Number(text) * 1000 : /^\d{4}-\d\d/.test(text) ? Date.parse(inUtc(text)) : NaN),
};
/** The signs of the difference for which each holds. */
const ORDERS = { Equals: [0], LessThan: [-1], LessThanEquals: [-1, 0], GreaterThan: [1], GreaterThanEquals: [0, 1] };

/** Each compiles one of the values in the policy. */
const OPERATORS = new Map<string, (value: string) => Test>([
  ['StringEquals', (value) => withUser(value, (wanted) => (text) => text === wanted)],
  ['StringEqualsIgnoreCase', (value) => withUser(value, (wanted) => (text) => text.toLowerCase() === wanted.toLowerCase())],
  ['StringLike', (value) => withUser(value, glob)],
  ['IpAddress', network],
  ['Bool', (value) => glob(String(truth(value)))],
]);
for (const [scale, parse] of Object.entries(SCALES)) {
  for (const [order, signs] of Object.entries(ORDERS)) {
    OPERATORS.set(scale + order, (value) => {
      const bound = parse(value);
      if (Number.isNaN(bound)) throw malformedPolicy(`"${value}" is not a value for ${scale}${order}`);
      return (text) => signs.includes(Math.sign(parse(text) - bound));
    });
  }
}
const NEGATED = /^(String|Numeric|Date)Not(?=Equals|Like)|^Not(?=IpAddress)/;

/** As in S3, a missing key satisfies only negated operators, those that end in `IfExists`, and `Null`. */
export function compileCondition(operator: string, name: string, values: readonly string[]): (facts: Facts) => boolean {
  const key = CONDITION_KEYS.find((known) => known === name.toLowerCase());
  if (!key) throw malformedPolicy(`the condition key "${name}" is not supported; these are: ${CONDITION_KEYS.join(', ')}`);
  if (operator === 'Null') {
    const wanted = values.map(truth);
    return (facts) => wanted.includes(facts(key) === undefined);
  }
  const [isNegated, isOptional] = [NEGATED.test(operator), operator.endsWith('IfExists')];
  const compile = OPERATORS.get(operator.replace(NEGATED, '$1').replace(/IfExists$/, ''));
  if (!compile) throw malformedPolicy(`the condition operator "${operator}" is not supported`);
  const tests = (key === 's3:x-amz-copy-source' ? values.flatMap(sourceSpellings) : values).map(compile);
  return (facts) => {
    const text = facts(key);
    return text === undefined ? isNegated || isOptional : tests.some((test) => test(text, facts)) !== isNegated;
  };
}

/** The actions whose requests can have a condition key. Undefined: all. */
export function actionsWithKey(name: string): readonly Action[] | undefined {
  const key = name.toLowerCase();
  if (!key.startsWith('s3:')) return undefined;
  if (!key.startsWith('s3:x-amz-')) return ['ListBucket', 'ListBucketVersions', 'ListBucketMultipartUploads'];
  // A copy reads its source with the same headers.
  const actions = ['PutObject', 'PutObjectAcl', 'PutObjectTagging', key === 's3:x-amz-acl' ? 'PutBucketAcl' : 'GetObject'] as const;
  return actions.flatMap(pairOf);
}

/** The fact is `BUCKET/KEY`, decoded. A policy may spell it as any client's header does, or as a resource. */
function sourceSpellings(value: string): string[] {
  const source = value.replace(/^(\/|arn:aws:s3:::)/, '');
  return [source, unescape(source)];
}
