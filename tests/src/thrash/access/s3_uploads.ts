import type { RawOptions, RawResponse } from '../../s3.js';

/** It throws the errors of S3. */
type Send = (line: string, options?: RawOptions) => Promise<RawResponse>;

export interface Upload {
  readonly key: string;
  readonly id: string;
}

/** The multipart uploads of the bucket `home`. */
export class Uploads {
  constructor(private readonly send: Send) {}

  async create(key: string): Promise<Upload> {
    const { body } = await this.send(`POST /home/${key}?uploads`);
    return { key, id: textOf(String(body), 'UploadId') };
  }

  /** Returns the ETag. */
  async putPart(upload: Upload, number: number, body: Buffer): Promise<string> {
    return String((await this.send(`PUT ${pathOf(upload)}&partNumber=${number}`, { body })).headers.etag);
  }

  /** Returns the ID of the version, if the bucket keeps them. */
  async complete(upload: Upload, etags: readonly string[]): Promise<string | undefined> {
    const parts = etags.map((etag, i) => `<Part><PartNumber>${i + 1}</PartNumber><ETag>${etag}</ETag></Part>`);
    const { headers, body } = await this.send(`POST ${pathOf(upload)}`, {
      body: `<CompleteMultipartUpload>${parts.join('')}</CompleteMultipartUpload>`,
    });
    // A slow completion has sent its status before it fails.
    if (body.includes('<Error>')) throw new Error(`status 200 ${textOf(String(body), 'Code')}: ${textOf(String(body), 'Message')}`);
    return headers['x-amz-version-id']?.toString();
  }

  async abort(upload: Upload): Promise<void> {
    await this.send(`DELETE ${pathOf(upload)}`);
  }

  /** The unfinished ones. */
  async list(): Promise<Upload[]> {
    const uploads = String((await this.send('GET /home?uploads')).body).matchAll(/<Upload>(.*?)<\/Upload>/g);
    return [...uploads].map(([, xml = '']) => ({ key: textOf(xml, 'Key'), id: textOf(xml, 'UploadId') }));
  }
}

function pathOf({ key, id }: Upload): string {
  return `/home/${key}?uploadId=${id}`;
}

function textOf(xml: string, element: string): string {
  return new RegExp(`<${element}>(.*?)</${element}>`, 's').exec(xml)?.[1] ?? '';
}
