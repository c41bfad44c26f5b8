import { execFileSync } from 'node:child_process';

import type { KeyInfo } from '@daos/dfs/keyspace';
import { seededRandom, type Random } from '@daos/gurt';
import { seedsOf } from '@daos/gurt/testing';

import type { Action } from '../src/access/actions.js';
import { BucketPolicy } from '../src/access/bucket_policy.js';
import { checkFormPolicy } from '../src/access/form_policy.js';
import { glob } from '../src/access/glob.js';
import { parseRulesFile } from '../src/admin/preview.js';
import { Form } from '../src/body/form.js';
import { unchanged } from '../src/buckets/expirer.js';
import { DAY_MS, expiryOf, lifecycleXml, parseLifecycle } from '../src/buckets/lifecycle.js';
import { S3Error } from '../src/errors.js';
import { formatXml } from '../src/http/xml.js';
import { attempt, fuzzer, mutate, pick } from './fuzz.js';

const SEEDS = seedsOf('rules', 2);
const fuzz = fuzzer(SEEDS);
const word = (random: Random, pieces: readonly string[], max: number) =>
  Array.from({ length: random.below(max) }, () => pick(random, pieces)).join('');

describe('a bucket policy', () => {
  const STATEMENT = { Effect: 'Allow', Principal: '*', Action: 's3:GetObject', Resource: 'arn:aws:s3:::b/*' };
  const parse = (changes: object) => BucketPolicy.parse(JSON.stringify({ Statement: [{ ...STATEMENT, ...changes }] }), 'b');
  const allows = (policy: BucketPolicy, facts: Record<string, string> = {}, key = 'k', action: Action = 'GetObject') => {
    const user = facts['aws:username'];
    const identity = user === undefined ? undefined : { user, uid: 1, gid: 1, gids: [1], groups: ['staff'] };
    return policy.allows({ identity, action, key, facts: (name) => facts[name] }, true);
  };

  fuzz('matches patterns as a backtracking matcher does', (random) => {
    const [pattern, text] = [word(random, ['a', 'b', '*', '?', '.', '😀', '\n'], 6), word(random, ['a', 'b', '.', '😀', '\n'], 6)];
    const model = new RegExp(`^${pattern.replaceAll('.', '\\.').replaceAll('?', '.').replaceAll('*', '.*')}$`, 'su');
    expect([pattern, text, glob(pattern)(text)]).toEqual([pattern, text, model.test(text)]);
  });

  // Each result says whether the statement applies to the action on objects, and to that on versions.
  it.each([
    ['Allow', { Action: 's3:GetObject' }, 'unversioned', [true, true]],
    ['Allow', { Action: 's3:GetObject' }, 'versioned', [true, false]],
    ['Allow', { Action: 's3:GetObjectVersion' }, 'versioned', [false, true]],
    ['Allow', { Action: 's3:GetObjectVersion' }, 'versioned, stored earlier', [true, false]],
    ['Allow', { NotAction: 's3:GetObjectVersion' }, 'versioned, stored earlier', [false, false]],
    ['Deny', { Action: 's3:GetObject' }, 'versioned', [true, true]],
    ['Deny', { Action: 's3:GetObjectVersion' }, 'unversioned', [true, true]],
    ['Deny', { Action: 's3:GetObjectVersion' }, 'versioned', [false, true]],
    ['Deny', { Action: 's3:GetObjectVersion' }, 'versioned, stored earlier', [true, true]],
    ['Deny', { NotAction: 's3:GetObjectVersion' }, 'versioned', [true, false]],
  ])('applies %s %j in a bucket that is %s', (Effect, actions, kind, expected) => {
    const document = JSON.stringify({ Statement: { ...STATEMENT, Action: undefined, Effect, ...actions } });
    const policy = BucketPolicy.parse(document, 'b', kind.endsWith('earlier'));
    const applies = (action: Action) => {
      const request = { identity: undefined, action, key: 'k', facts: () => undefined, isVersioned: kind !== 'unversioned' };
      return policy.allows(request, true) || policy.denies(request);
    };
    expect([applies('GetObject'), applies('GetObjectVersion')]).toEqual(expected);
  });

  it('does not backtrack', () => {
    expect(glob(`${'*a'.repeat(500)}*b`)('a'.repeat(1024))).toBe(false);
  });

  it.each([
    ['StringEquals', 'aws:Referer', ['x', 'y'], 'y', 'Y', false],
    ['StringNotEqualsIgnoreCase', 'aws:Referer', ['x', 'y'], 'z', 'Y', true],
    ['StringLikeIfExists', 'aws:UserAgent', 'a*', 'ab', 'ba', true],
    ['NumericLessThanEquals', 's3:max-keys', 10, '10', '11', false],
    ['NumericNotEquals', 's3:max-keys', 10, '9', '10', true],
    ['DateGreaterThan', 'aws:CurrentTime', '2030-01-01T00:00:00Z', '2030-01-01T00:00:01Z', '2030-01-01T00:00:00Z', false],
    ['Bool', 'aws:SecureTransport', true, 'true', 'false', false],
    ['IpAddress', 'aws:SourceIp', ['10.0.0.0/8', '::1'], '::ffff:10.1.2.3', '11.0.0.1', false],
    ['NotIpAddress', 'aws:SourceIp', '10.0.0.1', '10.0.0.2', '10.0.0.1', true],
  ])('evaluates %s', (operator, key, values, holding, failing, holdsIfMissing) => {
    const policy = parse({ Condition: { [operator]: { [key]: values } } });
    const results = [holding, failing].map((value) => allows(policy, { [key.toLowerCase()]: value }));
    expect([...results, allows(policy)]).toEqual([true, false, holdsIfMissing]);
  });

  it('selects by user, group, action and key', () => {
    const policy = parse({
      Principal: { AWS: ['arn:aws:iam:::group/staff'] },
      Action: 's3:get*',
      Resource: 'arn:aws:s3:::b/${aws:username}/*',
    });
    const as = (user: string, key: string, action?: Action) => allows(policy, { 'aws:username': user }, key, action);
    expect([as('al', 'al/k'), as('al', 'al/k', 'GetObjectTagging')]).toEqual([true, true]);
    expect([as('al', 'bo/k'), as('*', 'bo/k'), as('al', 'al/k', 'PutObject'), allows(policy, {}, '/k')]).toEqual([
      false,
      false,
      false,
      false,
    ]);
  });

  it.each([
    [{ NotAction: 's3:GetObject' }, /NotAction/],
    [{ Effect: 'allow' }, /Effect/],
    [{ Action: 's3:RestoreObject' }, /RestoreObject/],
    [{ Action: ['s3:GetObject', 's3:GetObjects'] }, /GetObjects/],
    [{ Principal: undefined, NotPrincipal: { AWS: 'al' } }, /NotPrincipal needs a Deny/],
    [{ Principal: { Service: 'x' } }, /Principal/],
    [{ Principal: { AWS: 'arn:aws:iam::1:root' } }, /principal/],
    [{ Resource: 'arn:aws:s3:::other/*' }, /resource/],
    [{ Resource: 'arn:aws:s3:::b' }, /no action/],
    [{ Resource: 'arn:aws:s3:::b/${aws:userid}' }, /variable/],
    [{ Condition: { ArnLike: { 'aws:Referer': 'x' } } }, /ArnLike/],
    [{ Condition: { StringEquals: { 'aws:SourceVpc': 'x' } } }, /SourceVpc/],
    [{ Condition: { IpAddress: { 'aws:SourceIp': '10.0.0.0/33' } } }, /33/],
    [{ Sid: 'x'.repeat(20_480) }, /more than 20480 bytes/],
  ])('is refused whole: case %#', (changes, reason) => {
    expect(() => parse(changes)).toThrow(reason);
  });

  it('excepts actions, resources and principals', () => {
    const policy = parse({
      Action: undefined,
      NotAction: ['s3:Delete*', 's3:PutObjectRetention'],
      Resource: undefined,
      NotResource: 'arn:aws:s3:::b/secret/*',
    });
    expect([allows(policy), allows(policy, {}, 'secret/k'), allows(policy, {}, 'k', 'DeleteObject')]).toEqual([true, false, false]);
    const denial = parse({ Effect: 'Deny', Principal: undefined, NotPrincipal: { AWS: 'al' } });
    const callers = [undefined, ...['al', 'bo'].map((user) => ({ user, uid: 1, gid: 1, gids: [], groups: [] }))];
    expect(callers.map((identity) => denial.denies({ identity, action: 'GetObject', key: 'k', facts: () => undefined }))).toEqual([
      true,
      false,
      true,
    ]);
  });

  it.each([
    { Resource: 'arn:aws:s3:::b//secret/*' },
    { Action: ['s3:GetObject', 's3:ListBucket'] },
    { Condition: { StringLike: { 's3:prefix': 'secret/*' } } },
  ])('is refused for a Deny that cannot match: %j', (changes) => {
    expect(() => parse({ Effect: 'Deny', ...changes }).checkEffective()).toThrow(/cannot match/);
  });

  it('is refused if a name occurs twice, or it is deeply nested', () => {
    const text = JSON.stringify({ Statement: STATEMENT });
    expect(() => BucketPolicy.parse(text.replace('"Effect"', '"Effect":"Deny","Eff\\u0065ct"'), 'b')).toThrow(/twice/);
    expect(() => BucketPolicy.parse(`{"Statement":${'['.repeat(10_000)}${']'.repeat(10_000)}}`, 'b')).toThrow(S3Error);
  });

  it('takes a time without a zone for UTC', () => {
    const program = `
      import { BucketPolicy } from '${new URL('../src/access/bucket_policy.js', import.meta.url).href}';
      const Statement = { ...${JSON.stringify(STATEMENT)}, Condition: { DateEquals: { 'aws:CurrentTime': '2030-01-01T12:00:00' } } };
      const request = { identity: undefined, action: 'GetObject', key: 'k', facts: () => '2030-01-01T12:00:00Z' };
      console.log(String(BucketPolicy.parse(JSON.stringify({ Statement }), 'b').allows(request, true)));`;
    const env = { ...process.env, TZ: 'Asia/Tokyo' };
    expect(execFileSync(process.execPath, ['--input-type=module', '-e', program], { env, encoding: 'utf8' })).toBe('true\n');
  });

  fuzz('that is damaged is refused, or allows no other bucket action', (random) => {
    const Condition = { IpAddress: { 'aws:SourceIp': '10.0.0.0/8' }, DateLessThan: { 'aws:CurrentTime': '2030-01-01' } };
    const policy = attempt(() =>
      BucketPolicy.parse(String(mutate(random, JSON.stringify({ Statement: { ...STATEMENT, Condition } }))), 'b'),
    );
    expect(policy && allows(policy, { 'aws:sourceip': '10.0.0.1', 'aws:currenttime': '2029-01-01' }, '', 'DeleteBucket')).not.toBe(true);
  });
});

describe('a form', () => {
  const encode = (fields: string[][], file: Buffer) => {
    const head = (name: string) => `--B\r\nContent-Disposition: form-data; name="${name}"; filename="f"\r\n\r\n`;
    const parts = fields.map(([name, value]) => `${head(name!)}${value}\r\n`).join('');
    return Buffer.concat([Buffer.from(parts + head('file')), file, Buffer.from(`\r\n${head('after')}x\r\n--B--\r\n`)]);
  };

  async function decode(random: Random, bytes: Buffer) {
    async function* chunks() {
      for (let at = 0; at < bytes.length;) yield bytes.subarray(at, (at += 1 + random.below(pick(random, [9, 900]))));
    }
    const form = await Form.read('multipart/form-data; boundary=B', chunks());
    const parts = [];
    for await (const chunk of form.file()) parts.push(chunk);
    return { fields: [...form.fields], file: Buffer.concat(parts) };
  }

  it.each(SEEDS)('is decoded from any chunks, and refused when it is cut off: DAOS_SEED=%d', async (seed) => {
    const random = seededRandom(seed);
    for (let round = 0; round < 40; round++) {
      const text = () => word(random, ['a', 'é', '\r\n', '\r', '\r\n--', '-'], 30);
      const [fields, file] = [['key', 'policy'].map((name) => [name, text()]), Buffer.from(text())];
      const bytes = encode(fields, file);
      expect(await decode(random, bytes)).toEqual({ fields, file });
      await expect(decode(random, bytes.subarray(0, random.below(bytes.length - 4)))).rejects.toBeInstanceOf(S3Error);
      await decode(random, mutate(random, bytes)).catch((error: unknown) => expect(error).toBeInstanceOf(S3Error));
    }
  });

  it('has at most 100 fields', async () => {
    const fields = Array.from({ length: 101 }, (_, i) => [`f${i}`, '']);
    await expect(decode(seededRandom(1), encode(fields, Buffer.of(1)))).rejects.toThrow(/at most 100 fields/);
  });

  fuzz('whose policy is damaged admits no field without a condition', (random) => {
    const conditions = [{ bucket: 'b' }, ['starts-with', '$key', 'a'], ['content-length-range', 0, 9]];
    const policy = mutate(random, JSON.stringify({ expiration: '2030-01-01T00:00:00Z', conditions })).toString('base64');
    const fields = new Map(Object.entries({ policy, bucket: 'b', key: 'ab' }));
    expect(attempt(() => checkFormPolicy(fields, 0))?.min ?? 0).toBeGreaterThanOrEqual(0);
    expect(attempt(() => checkFormPolicy(fields.set('acl', 'public-read'), 0))).toBeUndefined();
  });
});

describe('lifecycle rules', () => {
  const document = (rule: string) =>
    Buffer.from(`<LifecycleConfiguration><Rule><Status>Enabled</Status>${rule}</Rule></LifecycleConfiguration>`);
  const EXPIRATION = '<Expiration><Days>2</Days></Expiration>';
  const FILTER =
    '<Filter><And><Prefix>a/</Prefix><Tag><Key>k</Key><Value>v</Value></Tag><ObjectSizeLessThan>9</ObjectSizeLessThan></And></Filter>';

  it('expire what matches all predicates, at the midnight after the last day', () => {
    const rules = parseLifecycle(document(FILTER + EXPIRATION));
    const expiry = (key: string, size: number, value: string) =>
      expiryOf(rules, { key, size, ctimeNs: 10n ** 9n }, [['k', value]], DAY_MS)?.timeMs;
    expect([expiry('a/k', 8, 'v'), expiry('b', 8, 'v'), expiry('a/k', 9, 'v'), expiry('a/k', 8, 'w')]).toEqual([
      3 * DAY_MS,
      undefined,
      undefined,
      undefined,
    ]);
  });

  it.each([
    [`<Filter/><Prefix/>${EXPIRATION}`, /either a Filter or a Prefix/],
    [`<Filter>logs/</Filter>${EXPIRATION}`, /one predicate/],
    [`<Filter><prefix>logs/</prefix></Filter>${EXPIRATION}`, /prefix in Filter is not supported/],
    [`<Filter/><Transition/>${EXPIRATION}`, /Transition/],
    [`<Filter/>${EXPIRATION.replace('2', '0')}`, /Days must be/],
    ['<Filter/><Expiration><Date>2030-01-01T01:00:00Z</Date></Expiration>', /midnight/],
    ['<Filter/>', /no action/],
  ])('are refused: %s', (rule, reason) => {
    expect(() => parseLifecycle(document(rule))).toThrow(reason);
  });

  it('count from the move of a directory, and ignore the tags of earlier content', () => {
    const info = { key: 'a/k', size: 1, ctimeNs: 10n ** 9n, pathCtimeNs: BigInt(10.5 * DAY_MS) * 10n ** 6n };
    const rules = parseLifecycle(document(FILTER + EXPIRATION));
    const expiries = [false, true].map(
      (isAnnotationStale) => expiryOf(rules, { ...info, isAnnotationStale }, [['k', 'v']], DAY_MS)?.timeMs,
    );
    expect(expiries).toEqual([13 * DAY_MS, undefined]);
  });

  it.each([
    [EXPIRATION, 3 * DAY_MS],
    ['<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays></NoncurrentVersionExpiration>', undefined],
    ['<Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>', undefined],
  ])('need no filter, and actions on versions spare the object: %s', (rule, timeMs) => {
    const rules = parseLifecycle(document(rule));
    expect(expiryOf(rules, { key: 'k', size: 1, ctimeNs: 10n ** 9n }, [], DAY_MS)?.timeMs).toBe(timeMs);
    expect(formatXml('LifecycleConfiguration', lifecycleXml(rules))).toContain(rule);
  });

  fuzz('that are accepted are stored with the same meaning', (random) => {
    const rules = attempt(() => parseLifecycle(mutate(random, document(FILTER + EXPIRATION))));
    if (rules) expect(parseLifecycle(Buffer.from(formatXml('LifecycleConfiguration', lifecycleXml(rules))))).toEqual(rules);
  });

  it('do not remove a file that was replaced, written or tagged since it was judged', () => {
    const judged = { oid: { hi: 1n, lo: 1n }, epoch: 5n, ctimeNs: 7n } as KeyInfo;
    const changes = [{}, { oid: { hi: 1n, lo: 2n } }, { epoch: 6n }, { ctimeNs: 8n }, { annotation: Buffer.from('tags') }];
    expect(changes.map((change) => attempt(() => (unchanged(judged)({ ...judged, ...change }), true)))).toEqual([
      true,
      undefined,
      undefined,
      undefined,
      undefined,
    ]);
  });
});

describe('a JSON file of lifecycle rules', () => {
  const parse = (Expiration: object) => parseRulesFile(JSON.stringify({ Rules: [{ Status: 'Enabled', Filter: {}, Expiration }] }));

  it('may give a date with an offset', () => {
    expect(parse({ Date: '2030-01-31T09:00:00+09:00' })).toMatchObject([{ dateMs: Date.UTC(2030, 0, 31) }]);
    expect(() => parse({ Date: '2030-01-31T00:00:00+09:00' })).toThrow('midnight UTC');
  });

  it('is not called XML when it is wrong', () => {
    expect(() => parse({ Days: 1, Date: '2030-01-31' })).toThrow(/^an Expiration has either Days or a Date$/);
  });
});
