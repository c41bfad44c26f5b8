import { createHmac } from 'node:crypto';

import { seededRandom, type Random } from '@daos/gurt';
import { seedsOf } from '@daos/gurt/testing';

import { headerClaimV2, queryClaimV2 } from '../src/access/signature_v2.js';
import { SignatureChain, headerClaimV4, queryClaimV4 } from '../src/access/signature_v4.js';
import { AwsChunkedDecoder } from '../src/body/aws_chunked.js';
import { ALGORITHM_NAMES, combineCrcs, createHasher, isCrc, type Algorithm } from '../src/body/checksums.js';
import { Exchange } from '../src/http/exchange.js';
import { parseCopyRange, parseRange } from '../src/http/range.js';
import { parseCopySource, parseTarget, uriEncode } from '../src/http/target.js';
import { formatXml, parseXml } from '../src/http/xml.js';
import { decodeRecord, encodeRecord } from '../src/object_record.js';
import { asciiJson } from '../src/observer.js';
import { parsePartList } from '../src/operations/complete_upload.js';
import { parseCors } from '../src/operations/cors.js';
import { parseTags } from '../src/operations/tagging.js';
import { parseVersioning } from '../src/operations/versioning.js';
import { signRequest } from '../src/testing/signer.js';
import { PIECES, attempt, fuzzer, mutate, pick } from './fuzz.js';

const fuzz = fuzzer(seedsOf('parsers', 2));
const KEY = { id: 'AKIAIOSFODNN7EXAMPLE', secret: 'wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY' };

function chainOf(timestamp: string, seed: string): SignatureChain {
  const scope = `${timestamp.slice(0, 8)}/us-east-1/s3/aws4_request`;
  const key = scope.split('/').reduce((last, part) => createHmac('sha256', last).update(part).digest(), Buffer.from(`AWS4${KEY.secret}`));
  return new SignatureChain(key, `${timestamp}\n${scope}`, seed);
}

function decode(random: Random, body: Buffer, chain: SignatureChain | undefined) {
  const decoder = new AwsChunkedDecoder(chain);
  const data: Buffer[] = [];
  for (let at = 0; at < body.length;) data.push(...decoder.push(body.subarray(at, (at += 1 + random.below(200)))));
  return { data: Buffer.concat(data).toString('hex'), trailers: Object.fromEntries(decoder.end()) };
}

async function checksumOf(algorithm: Algorithm, ...chunks: Buffer[]): Promise<Buffer> {
  const hasher = await createHasher(algorithm);
  for (const chunk of chunks) hasher.update(chunk);
  return hasher.digest();
}

describe('aws-chunked', () => {
  it("verifies the signed chunks and trailer of the example in S3's documentation", () => {
    const body = [
      `10000;chunk-signature=b474d8862b1487a5145d686f57f013e54db672cee1c953b3010fb58501ef5aa2\r\n${'a'.repeat(65_536)}\r\n`,
      `400;chunk-signature=1c1344b170168f8e65b41376b44b20fe354e373826ccbbe2c1d40a8cae51e5c7\r\n${'a'.repeat(1024)}\r\n`,
      '0;chunk-signature=2ca2aba2005185cf7159c6277faf83795951dd77a3a99e6e65d5c9f85863f992\r\n',
      'x-amz-checksum-crc32c:sOO8/Q==\r\n',
      'x-amz-trailer-signature:d81f82fc3505edab99d459891051a732e8730629a2e4a59689829ca17fe2e435\r\n\r\n',
    ];
    const chain = chainOf('20130524T000000Z', '106e2a8a18243abcf37539882f36619c00e2dfc72633413f02d3b74544bfeb8e');
    expect(decode(seededRandom(1), Buffer.from(body.join('')), chain)).toEqual({
      data: '61'.repeat(66_560),
      trailers: { 'x-amz-checksum-crc32c': 'sOO8/Q==' },
    });
  });

  fuzz('decodes a body however it is split, and never accepts changed signed data', (random) => {
    const signed = signRequest({ method: 'PUT', path: '/b/k', headers: { host: 'h' } }, KEY, new Date(0));
    const chain = () => chainOf(signed.headers['x-amz-date']!, signed.headers['authorization']!.slice(-64));
    const chunks = Array.from({ length: random.below(4) }, () => random.bytes(1 + random.below(300)));
    const body = signed.encodeChunks(chunks, 'x-amz-checksum-crc32:abc=');
    const expected = { data: Buffer.concat(chunks).toString('hex'), trailers: { 'x-amz-checksum-crc32': 'abc=' } };
    expect(decode(random, body, chain())).toEqual(expected);
    const damaged = mutate(random, body);
    expect([undefined, expected.data]).toContain(attempt(() => decode(random, damaged, chain()))?.data);
    attempt(() => decode(random, damaged, undefined));
  });
});

describe('checksums', () => {
  it.each([
    ['CRC32', 'cbf43926'],
    ['CRC32C', 'e3069283'],
    ['CRC64NVME', 'ae8b14860a799888'],
  ] as const)('%s has its check value', async (algorithm, value) => {
    expect((await checksumOf(algorithm, Buffer.from('1234'), Buffer.alloc(0), Buffer.from('56789'))).toString('hex')).toBe(value);
  });

  it.each(ALGORITHM_NAMES.filter(isCrc))('%s of parts combines to that of the whole', async (algorithm) => {
    const parts = [1000, 1000, 0, 70_001, 1].map((size) => seededRandom(size).bytes(size));
    const sums = parts.map(async (part) => ({ size: part.length, value: (await checksumOf(algorithm, part)).toString('base64') }));
    expect(combineCrcs(algorithm, await Promise.all(sums)).value).toBe((await checksumOf(algorithm, ...parts)).toString('base64'));
  });
});

describe('XML', () => {
  it.each([
    ['a document type', '<!DOCTYPE a [<!ENTITY b "c">]><a>&b;</a>'],
    ['an HTML entity', '<a>&nbsp;</a>'],
    ['nine levels', `${'<a>'.repeat(9)}${'</a>'.repeat(9)}`],
    ['too many elements', `<a>${'<b/>'.repeat(100_000)}</a>`],
    ['two roots', '<a/><a/>'],
    ['an open element', '<a><b></b>'],
    ['nothing', ''],
  ])('with %s is malformed', (_, text) => {
    expect(() => parseXml(Buffer.from(text), 'a')).toThrow(/The XML is not valid/);
  });

  fuzz('is a valid document or a client error', (random) => {
    const rule = { AllowedOrigin: 'http://*.a', AllowedMethod: 'GET', ExposeHeader: 'etag', MaxAgeSeconds: 3 };
    const rules = attempt(() => parseCors(mutate(random, formatXml('CORSConfiguration', { CORSRule: rule }))));
    expect(rules?.flatMap(({ ExposeHeader }) => ExposeHeader).join('') ?? '').toMatch(/^[!-~]*$/);
    attempt(() => parseTags(mutate(random, formatXml('Tagging', { TagSet: { Tag: { Key: 'k', Value: 'v' } } })), 10));
    const status = attempt(() =>
      parseVersioning(mutate(random, formatXml('VersioningConfiguration', { Status: 'Enabled', MfaDelete: 'Disabled' }))),
    );
    expect(status).not.toBe('suspended');
    const Part = [1, 2].map((PartNumber) => ({ PartNumber, ETag: '"e"', ChecksumCRC32: 'AAAAAA==' }));
    const parts = attempt(() => parsePartList(mutate(random, formatXml('CompleteMultipartUpload', { Part }))));
    expect(parts?.every(({ number }) => Number.isInteger(number))).not.toBe(false);
  });
});

fuzz('a key loses its leading slashes wherever it arrives, and never becomes the bucket', (random) => {
  const slashes = Array.from({ length: 1 + random.below(3) }, () => pick(random, ['/', '%2F', '%2f']));
  const rest = pick(random, ['', 'a', 'a//b/', '%2Fa', '../a', '\n']);
  const spelled = slashes.join('') + uriEncode(rest, true);
  const parsed = [
    parseTarget(`/b/${spelled}`, 'host', []),
    parseTarget(`/${spelled}`, 'b.host', ['host']),
    parseCopySource(`b/${spelled}`),
  ];
  for (const each of parsed) expect(each).toMatchObject({ bucket: 'b', key: rest || '/'.repeat(slashes.length) });
});

fuzz('a key stays text in a URL, in XML and in the access log', (random) => {
  const text = Array.from({ length: random.below(12) }, () => pick(random, PIECES)).join('');
  const { key, query } = parseTarget(`/bucket/k${uriEncode(text, true)}?prefix=${uriEncode(text)}`, 'host', []);
  expect([key, query.get('prefix')]).toEqual([`k${text}`, text]);
  // XML 1.0 has no way to express the other control characters.
  const legal = text.replaceAll('\u0001', '');
  expect(parseXml(Buffer.from(formatXml('a', { b: legal })), 'a').required('b')).toBe(legal);
  expect(asciiJson(text)).toMatch(/^[ -~]+$/);
  expect(JSON.parse(asciiJson(text))).toBe(text);
});

fuzz('a range is within the object', (random) => {
  const size = random.below(100);
  const valid = `bytes=${pick(random, ['', random.below(120)])}-${pick(random, ['', random.below(120)])}`;
  const header = pick(random, [valid, mutate(random, valid).toString('latin1')]);
  for (const range of [attempt(() => parseRange(header, size)), attempt(() => parseCopyRange(header, size))]) {
    if (range) expect([range.offset >= 0, range.length > 0, range.offset + range.length <= size]).toEqual([true, true, true]);
  }
});

fuzz('an object record has only headers that can be sent', (random) => {
  const valid = encodeRecord({ etag: '0'.repeat(32), headers: [['x-amz-meta-a', 'b']], tags: [['k', 'v']], parts: [[1, 2]] });
  for (const [name, value] of decodeRecord(mutate(random, valid))?.headers ?? []) {
    expect(`${name}:${value}`).toMatch(/^x-amz-meta-[!-9;-~]*:[\t -~\x80-\xff]*$/);
  }
});

fuzz('a request whose path or signed header was changed is not authenticated', (random) => {
  const path = '/bucket/key?partNumber=1';
  const { headers } = signRequest({ method: 'GET', path, headers: { host: 'h', 'x-amz-meta-a': 'b' } }, KEY);
  const accepted = (url: string, sent: Record<string, string>) =>
    attempt(() => {
      const exchange = new Exchange(
        { method: 'GET', url, headers: sent, headersDistinct: {}, socket: {} } as never,
        { on: () => {} } as never,
        false,
      );
      exchange.parse([]);
      for (const claim of [queryClaimV2, queryClaimV4]) expect(attempt(() => claim(exchange))).toBeUndefined();
      attempt(() => headerClaimV2(exchange, `AWS ${sent['authorization']}`).verify(KEY.secret));
      headerClaimV4(exchange, sent['authorization']!).verify(KEY.secret);
      return [exchange.target.key, exchange.query.get('partNumber'), exchange.header('x-amz-meta-a')];
    });
  expect(accepted(path, headers)).toEqual(['key', '1', 'b']);
  const name = pick(random, Object.keys(headers));
  const changed = { ...headers, [name]: mutate(random, headers[name]!).toString('latin1') };
  for (const result of [accepted(mutate(random, path).toString('latin1'), headers), accepted(path, changed)]) {
    expect([undefined, ['key', '1', 'b']]).toContainEqual(result);
  }
});
