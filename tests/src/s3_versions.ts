import type { RawOptions, RawResponse } from './s3.js';

/** An element of ListObjectVersions. */
export interface S3Version {
  readonly key: string;
  readonly id: string;
  readonly isLatest: boolean;
  readonly isMarker: boolean;
  readonly size: number | undefined;
  readonly etag: string | undefined;
}

export interface VersionsPage {
  readonly versions: S3Version[];
  readonly prefixes: string[];
  /** The parameters of the next page. */
  readonly next: Record<string, string> | undefined;
}

type Send = (line: string, options?: RawOptions) => Promise<RawResponse>;

const KEYS_PER_DELETION = 1000;

/** The versions of one bucket, through any S3 server. Its keys need no escaping. Errors are thrown as `status CODE: MESSAGE`. */
export class VersionedBucket {
  constructor(
    private readonly send: Send,
    readonly name: string,
  ) {}

  async setStatus(status: 'Enabled' | 'Suspended'): Promise<void> {
    await this.request('PUT ?versioning', { body: `<VersioningConfiguration><Status>${status}</Status></VersioningConfiguration>` });
  }

  /** Returns the ID of the version, as does `delete` that of the marker. */
  async put(key: string, body: Buffer | string, options: RawOptions = {}): Promise<string> {
    return idOf(await this.request(`PUT ${key}`, { ...options, body }));
  }

  async delete(key: string, id?: string, options: RawOptions = {}): Promise<string> {
    return idOf(await this.request(`DELETE ${key}${queryOf(id)}`, options));
  }

  /** Undefined for a version that does not exist, or is a marker. */
  async get(key: string, id?: string): Promise<{ id: string; body: Buffer } | undefined> {
    const response = await this.send(`GET /${this.name}/${key}${queryOf(id)}`);
    if (['NoSuchKey', 'NoSuchVersion', 'MethodNotAllowed'].includes(response.code ?? '')) return undefined;
    return { id: idOf(checked(response)), body: response.body };
  }

  async page(parameters: Record<string, string> = {}, options: RawOptions = {}): Promise<VersionsPage> {
    const query = Object.entries(parameters).map(([name, value]) => `&${name}=${encodeURIComponent(value)}`);
    const xml = String((await this.request(`GET ?versions${query.join('')}`, options)).body);
    const versions = [...xml.matchAll(/<(Version|DeleteMarker)>(.*?)<\/\1>/g)].map(([, kind, inner = '']): S3Version => {
      const [key = '', id = '', latest, size, etag] = ['Key', 'VersionId', 'IsLatest', 'Size', 'ETag'].map((name) => textOf(inner, name));
      const isMarker = kind === 'DeleteMarker';
      const content = isMarker
        ? { size: undefined, etag: undefined }
        : { size: Number(size), etag: /[0-9a-f]{32}(-\d+)?/.exec(etag ?? '')?.[0] };
      return { key, id, isLatest: latest === 'true', isMarker, ...content };
    });
    const [key = '', id] = [textOf(xml, 'NextKeyMarker'), textOf(xml, 'NextVersionIdMarker')];
    const next = textOf(xml, 'IsTruncated') === 'true' ? { 'key-marker': key, ...(id && { 'version-id-marker': id }) } : undefined;
    return { versions, prefixes: [...xml.matchAll(/<CommonPrefixes><Prefix>(.*?)</g)].map(([, prefix = '']) => prefix), next };
  }

  async list(parameters: Record<string, string> = {}, options: RawOptions = {}): Promise<VersionsPage> {
    const all: VersionsPage = { versions: [], prefixes: [], next: undefined };
    for (let next: VersionsPage['next'] = {}; next;) {
      const page: VersionsPage = await this.page({ ...parameters, ...next }, options);
      all.versions.push(...page.versions);
      all.prefixes.push(...page.prefixes);
      next = page.next;
    }
    return all;
  }

  /** With DeleteObjects. */
  async purge(versions: readonly Pick<S3Version, 'key' | 'id'>[]): Promise<void> {
    for (let at = 0; at < versions.length; at += KEYS_PER_DELETION) {
      const objects = versions
        .slice(at, at + KEYS_PER_DELETION)
        .map(({ key, id }) => `<Object><Key>${key}</Key><VersionId>${id}</VersionId></Object>`);
      const { body } = await this.request('POST ?delete', { body: `<Delete><Quiet>true</Quiet>${objects.join('')}</Delete>` });
      if (body.includes('<Error>')) throw new Error(`status 200 ${textOf(String(body), 'Code')}: ${textOf(String(body), 'Message')}`);
    }
  }

  private async request(line: string, options: RawOptions = {}): Promise<RawResponse> {
    return checked(await this.send(line.replace(' ', ` /${this.name}/`), options));
  }
}

function checked(response: RawResponse): RawResponse {
  if (response.status < 300) return response;
  throw new Error(`status ${response.status} ${response.code}: ${textOf(String(response.body), 'Message')}`);
}

function idOf({ headers }: RawResponse): string {
  return String(headers['x-amz-version-id'] ?? 'null');
}

function queryOf(id: string | undefined): string {
  return id === undefined ? '' : `?versionId=${id}`;
}

function textOf(xml: string, element: string): string | undefined {
  return new RegExp(`<${element}>(.*?)</${element}>`, 's').exec(xml)?.[1];
}
