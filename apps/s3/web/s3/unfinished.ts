// Multipart uploads that were neither completed nor aborted, by any client.
import { childrenOf, textOf, timeOf, type Client } from './client';
import { decodedOf } from './listing';
import type { Fields } from './signature';
import { Tally, type Work } from './work';

/** The size of each takes a request. */
const UPLOADS_PER_PAGE = 50;

export interface Unfinished {
  readonly bucket: string;
  readonly key: string;
  readonly uploadId: string;
  readonly startedMs: number;
}

export async function listUnfinished(
  client: Client,
  { bucket, prefix }: { readonly bucket: string; readonly prefix: string },
  after: Fields | undefined,
  signal: AbortSignal,
): Promise<{ items: Unfinished[]; next: Fields | undefined }> {
  const query = { uploads: '', prefix, 'encoding-type': 'url', 'max-uploads': String(UPLOADS_PER_PAGE), ...after };
  const root = await client.xml('GET', { bucket, query, signal });
  const items = childrenOf(root, 'Upload').map((each) => ({
    bucket,
    key: decodedOf(each, 'Key') ?? '',
    uploadId: textOf(each, 'UploadId') ?? '',
    startedMs: timeOf(each, 'Initiated'),
  }));
  const next = { 'key-marker': decodedOf(root, 'NextKeyMarker'), 'upload-id-marker': textOf(root, 'NextUploadIdMarker') };
  return { items, next: textOf(root, 'IsTruncated') === 'true' ? next : undefined };
}

/** The response repeats the key, whose control characters would stop an XML parser. */
export async function storedBytesOf(client: Client, { bucket, key, uploadId }: Unfinished, signal: AbortSignal): Promise<number> {
  let bytes = 0;
  for (let marker: string | undefined = '0'; marker !== undefined;) {
    const response: XMLHttpRequest = await client.send('GET', { bucket, key, query: { uploadId, 'part-number-marker': marker }, signal });
    const text = response.responseText;
    for (const [, size] of text.matchAll(/<Size>(\d+)/g)) bytes += Number(size);
    marker = text.includes('<IsTruncated>true') ? /<NextPartNumberMarker>(\d+)/.exec(text)?.[1] : undefined;
  }
  return bytes;
}

export async function abortUnfinished(client: Client, { bucket, key, uploadId }: Unfinished, signal: AbortSignal): Promise<void> {
  await client.send('DELETE', { bucket, key, query: { uploadId }, signal });
}

export async function abortAll(client: Client, place: { readonly bucket: string; readonly prefix: string }, work: Work): Promise<void> {
  const tally = new Tally(work, 'upload', 'aborted');
  let after: Fields | undefined;
  do {
    const { items, next } = await listUnfinished(client, place, after, work.signal);
    await tally.each(items, (upload) => abortUnfinished(client, upload, work.signal));
    after = next;
  } while (after);
  tally.end();
}
