import { element, type Client, type Request } from './client';
import type { Fields } from './signature';

const PARTS_MAX = 10_000;
const PARTS_IN_FLIGHT = 3;

export interface Upload {
  readonly bucket: string;
  readonly key: string;
  readonly size: number;
  /** Parts are larger if there would be too many. */
  readonly partBytes: number;
  readonly headers: Fields;
  readonly signal: AbortSignal;
}

/** A multipart upload, which is aborted if it fails or is canceled. `sendPart` returns the part's ETag. */
export async function inParts(
  client: Client,
  upload: Upload,
  sendPart: (request: Request, start: number, end: number) => Promise<string>,
): Promise<void> {
  const { bucket, key, size, headers } = upload;
  const partBytes = upload.partBytes * Math.ceil(size / PARTS_MAX / upload.partBytes);
  // Without the signal: an upload whose ID is not known cannot be aborted.
  const { responseText } = await client.send('POST', { bucket, key, query: { uploads: '' }, headers });
  // The response repeats the key, whose control characters would stop an XML parser.
  const [, uploadId = ''] = /<UploadId>([^<]+)/.exec(responseText) ?? [];
  const failure = new AbortController();
  const signal = AbortSignal.any([upload.signal, failure.signal]);
  try {
    const parts = Array.from({ length: Math.ceil(size / partBytes) }, () => '');
    await forEachLimit([...parts.keys()], PARTS_IN_FLIGHT, async (i) => {
      const partNumber = String(i + 1);
      const etag = await sendPart(
        { bucket, key, query: { uploadId, partNumber }, signal },
        i * partBytes,
        Math.min(size, (i + 1) * partBytes),
      );
      parts[i] = element('Part', [element('PartNumber', partNumber), element('ETag', etag)]);
    });
    await client.send('POST', { bucket, key, query: { uploadId }, body: element('CompleteMultipartUpload', parts), signal });
  } catch (error) {
    failure.abort();
    await client.send('DELETE', { bucket, key, query: { uploadId } }).catch(() => undefined);
    throw error;
  }
}

/** Rejects at the first failure. */
export async function forEachLimit<T>(items: readonly T[], limit: number, work: (item: T) => Promise<void>): Promise<void> {
  const queue = items.values();
  const run = async (): Promise<void> => {
    for (const item of queue) await work(item);
  };
  await Promise.all(Array.from({ length: limit }, run));
}
