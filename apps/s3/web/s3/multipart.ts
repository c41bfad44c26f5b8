import { S3Error, element, type Client, type Request } from './client';
import type { Fields } from './signature';
import { forEachLimit } from './work';

const PARTS_MAX = 10_000;
const PARTS_IN_FLIGHT = 3;

export interface Upload {
  readonly bucket: string;
  readonly key: string;
  readonly size: number;
  /** Parts are larger if there would be too many. */
  readonly partBytes: number;
  readonly headers: Fields;
  /** The headers with which it is completed. */
  readonly conditions: Fields;
}

/** Returns the ETag of the part. */
type PartSender = (request: Request, start: number, end: number) => Promise<string>;

/** A multipart upload. After a failure, call `send` again or `abort`. */
export class Multipart {
  private id: string | undefined;
  /** Of the stored parts, by their numbers. */
  private readonly etags = new Map<number, string>();

  constructor(
    private readonly client: Client,
    private readonly upload: Upload,
  ) {}

  /** Sends the parts that are not stored yet, and completes the upload. */
  async send(signal: AbortSignal, sendPart: PartSender): Promise<void> {
    const { bucket, key, size, conditions } = this.upload;
    const partBytes = this.upload.partBytes * Math.ceil(size / PARTS_MAX / this.upload.partBytes);
    const numbers = Array.from({ length: Math.ceil(size / partBytes) }, (_, i) => i + 1);
    const uploadId = (this.id ??= await this.create());
    try {
      await forEachLimit(numbers, PARTS_IN_FLIGHT, async (number) => {
        if (this.etags.has(number)) return;
        const [start, end] = [(number - 1) * partBytes, Math.min(size, number * partBytes)];
        const etag = await sendPart({ bucket, key, query: { uploadId, partNumber: String(number) }, signal }, start, end);
        this.etags.set(number, etag);
      });
      const parts = numbers.map((number) =>
        element('Part', [element('PartNumber', String(number)), element('ETag', this.etags.get(number) ?? '')]),
      );
      const body = element('CompleteMultipartUpload', parts);
      await this.client.send('POST', { bucket, key, query: { uploadId }, headers: conditions, body, signal, isIdempotent: true });
    } catch (error) {
      if (error instanceof S3Error && error.code === 'NoSuchUpload') this.forget();
      throw error;
    }
  }

  /** If that fails, the parts stay among the bucket's unfinished uploads. */
  async abort(): Promise<void> {
    const [{ bucket, key }, uploadId] = [this.upload, this.id];
    this.forget();
    if (uploadId !== undefined) await this.client.send('DELETE', { bucket, key, query: { uploadId } }).catch(() => undefined);
  }

  /** Without a signal: an upload whose ID is not known cannot be aborted. */
  private async create(): Promise<string> {
    const { bucket, key, headers } = this.upload;
    const { responseText } = await this.client.send('POST', { bucket, key, query: { uploads: '' }, headers });
    // The response repeats the key, whose control characters would stop an XML parser.
    return /<UploadId>([^<]+)/.exec(responseText)?.[1] ?? '';
  }

  private forget(): void {
    this.id = undefined;
    this.etags.clear();
  }
}
