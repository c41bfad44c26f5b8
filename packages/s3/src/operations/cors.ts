import type { OutgoingHttpHeaders } from 'node:http';

import { readDocument } from '../body/payload.js';
import type { Buckets } from '../buckets/buckets.js';
import { S3Error, toS3Error } from '../errors.js';
import type { Exchange } from '../http/exchange.js';
import { splitAt } from '../http/target.js';
import { formatXml, malformedXml, parseXml } from '../http/xml.js';
import type { BucketCall } from './call.js';

const RULES_MAX = 100;
const METHODS = ['GET', 'PUT', 'HEAD', 'POST', 'DELETE'];
const VARY = 'Origin, Access-Control-Request-Headers, Access-Control-Request-Method';

/** With the names of its XML elements. */
type Rule = Readonly<
  Record<'AllowedOrigin' | 'AllowedMethod' | 'AllowedHeader' | 'ExposeHeader', readonly string[]> &
    Record<'ID' | 'MaxAgeSeconds', string | undefined>
>;

export async function getBucketCors({ exchange, bucket }: BucketCall): Promise<void> {
  const document = await bucket.configuration('s3.cors');
  if (!document) throw new S3Error('NoSuchCORSConfiguration', 'The bucket has no CORS configuration.');
  exchange.sendXml('CORSConfiguration', { CORSRule: parseCors(document) });
}

export async function putBucketCors(call: BucketCall): Promise<void> {
  const document = await readDocument(call);
  await call.bucket.configure('s3.cors', formatXml('CORSConfiguration', { CORSRule: parseCors(document) }));
  call.exchange.send(200);
}

export async function deleteBucketCors({ exchange, bucket }: BucketCall): Promise<void> {
  await bucket.configure('s3.cors', undefined);
  exchange.send(204);
}

/** Answers for the rules of a bucket, or else for the gateway's origins, which may send any request. */
export class Cors {
  private readonly defaults: Rule[];

  constructor(
    private readonly buckets: Buckets,
    origins: readonly string[],
  ) {
    origins.forEach(checkOrigin);
    const rule = { AllowedOrigin: origins, AllowedMethod: METHODS, AllowedHeader: ['*'], ExposeHeader: ['ETag', '*'] };
    this.defaults = [{ ...rule, ID: undefined, MaxAgeSeconds: undefined }];
  }

  /** Browsers do not sign a preflight request. */
  async preflight(exchange: Exchange): Promise<void> {
    const [origin, method] = [exchange.header('origin'), exchange.header('access-control-request-method')];
    if (!origin || !method) throw new S3Error('BadRequest', 'A preflight request needs Origin and Access-Control-Request-Method.');
    const requested = (exchange.header('access-control-request-headers') ?? '').toLowerCase().split(/[ ,]+/).filter(Boolean);
    const headers = corsHeaders(await this.rulesOf(exchange), origin, method, requested);
    if (!headers) throw new S3Error('AccessForbidden', 'The CORS configuration of the bucket does not allow this request.');
    exchange.send(200, headers);
  }

  /** For a request with an Origin, also one that will be refused: a script can read the error only with these headers. */
  async addHeaders(exchange: Exchange, origin: string): Promise<void> {
    const method = exchange.header('access-control-request-method') ?? exchange.method;
    Object.assign(exchange.commonHeaders, corsHeaders(await this.rulesOf(exchange), origin, method, []));
  }

  /** A missing bucket looks like one without rules, so that callers who have not signed learn nothing. */
  private rulesOf({ target }: Exchange): Promise<Rule[]> {
    const rules = this.buckets.use(target.bucket, async ({ cors }) => {
      const document = await cors.get();
      return document ? parseCors(document) : this.defaults;
    });
    return rules.catch((error: unknown) => (toS3Error(error).code === 'NoSuchBucket' ? this.defaults : []));
  }
}

/** Throws for a pattern that no browser's Origin can match. */
export function checkOrigin(origin: string): void {
  if (/^(\*|[a-z][a-z+.-]*:\/\/[a-z\d.:*_[\]-]+)$/.test(origin) && !/\*.*\*/.test(origin)) return;
  throw new Error(`"${origin}" is not an origin: expected "*", or a form such as https://*.example.com, in lowercase and without a path`);
}

function corsHeaders(rules: readonly Rule[], origin: string, method: string, headers: readonly string[]): OutgoingHttpHeaders | undefined {
  const rule = rules.find(
    ({ AllowedOrigin, AllowedMethod, AllowedHeader }) =>
      AllowedMethod.includes(method) &&
      AllowedOrigin.some((pattern) => matches(pattern, origin)) &&
      headers.every((header) => AllowedHeader.some((pattern) => matches(pattern.toLowerCase(), header))),
  );
  if (!rule) return undefined;
  const isForAll = rule.AllowedOrigin.includes('*');
  return {
    vary: VARY,
    'access-control-allow-origin': isForAll ? '*' : origin,
    'access-control-allow-methods': rule.AllowedMethod.join(', '),
    ...(!isForAll && { 'access-control-allow-credentials': 'true' }),
    ...(headers.length > 0 && { 'access-control-allow-headers': headers.join(', ') }),
    ...(rule.ExposeHeader.length > 0 && { 'access-control-expose-headers': rule.ExposeHeader.join(', ') }),
    ...(rule.MaxAgeSeconds !== undefined && { 'access-control-max-age': rule.MaxAgeSeconds }),
  };
}

function matches(pattern: string, text: string): boolean {
  if (!pattern.includes('*')) return pattern === text;
  const [start, end] = splitAt(pattern, '*');
  return text.length >= start.length + end.length && text.startsWith(start) && text.endsWith(end);
}

export function parseCors(document: Buffer): Rule[] {
  const elements = parseXml(document, 'CORSConfiguration').all('CORSRule');
  if (elements.length === 0 || elements.length > RULES_MAX) throw malformedXml(`it must have 1 to ${RULES_MAX} rules`);
  return elements.map((element) => {
    const texts = (name: string): string[] => element.all(name).map(({ text }) => text.trim());
    const rule = {
      ID: element.optional('ID'),
      AllowedOrigin: texts('AllowedOrigin'),
      AllowedMethod: texts('AllowedMethod'),
      AllowedHeader: texts('AllowedHeader'),
      ExposeHeader: texts('ExposeHeader'),
      MaxAgeSeconds: element.optional('MaxAgeSeconds')?.trim(),
    };
    if (rule.AllowedOrigin.length === 0 || rule.AllowedMethod.length === 0) throw malformedXml('a rule needs an origin and a method');
    const invalid =
      rule.AllowedMethod.find((method) => !METHODS.includes(method)) ??
      [...rule.AllowedOrigin, ...rule.AllowedHeader, ...rule.ExposeHeader].find((text) => !/^[!-~]+$/.test(text) || /\*.*\*/.test(text)) ??
      (/^\d{1,10}$/.test(rule.MaxAgeSeconds ?? '0') ? undefined : rule.MaxAgeSeconds);
    if (invalid !== undefined) throw new S3Error('InvalidRequest', `"${invalid}" is not valid in a CORS rule.`);
    return rule;
  });
}
