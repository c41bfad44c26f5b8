import type { Client, Request } from './client';
import { Multipart } from './multipart';
import { IF_ABSENT, detailsOf, unlessTaken } from './objects';
import { FILES_IN_FLIGHT, forEachLimit } from './work';

/** A larger file is sent in parts of this size. */
const PART_BYTES = 16 * 1024 ** 2;
const NOTIFY_MS = 100;

/** A file, or without one an empty directory, whose path ends in a slash. */
export interface Item {
  readonly path: string;
  readonly file?: File;
}

/** What was dropped or chosen at once. */
export class Batch {
  state: 'waiting' | 'sending' | 'done' | 'canceled' = 'waiting';
  /** With those of skipped files. */
  sentBytes = 0;
  storedCount = 0;
  skippedCount = 0;
  readonly failures: { readonly item: Item; readonly error: unknown }[] = [];
  /** The uploads that are not complete. That of a failed file keeps its parts for a retry. */
  readonly multiparts = new Map<Item, Multipart>();
  readonly bytes: number;
  readonly controller = new AbortController();

  constructor(
    readonly id: number,
    readonly bucket: string,
    readonly directory: string,
    readonly items: readonly Item[],
    readonly skipsExisting: boolean,
  ) {
    this.bytes = items.reduce((sum, { file }) => sum + (file?.size ?? 0), 0);
  }

  get isActive(): boolean {
    return this.state === 'waiting' || this.state === 'sending';
  }
}

/** Uploads one batch after another, whatever the page shows meanwhile. It is a store for `useSyncExternalStore`. */
export class Uploader {
  batches: readonly Batch[] = [];
  endedCount = 0;
  private queue = Promise.resolve();
  private batchCount = 0;
  private revision = 0;
  private isNotifying = false;
  private readonly listeners = new Set<() => void>();

  constructor(private readonly client: Client) {}

  readonly subscribe = (listener: () => void): (() => void) => {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  };

  readonly currentRevision = (): number => this.revision;

  add(bucket: string, directory: string, items: readonly Item[], skipsExisting: boolean): void {
    const batch = new Batch(this.batchCount++, bucket, directory, items, skipsExisting);
    this.batches = [...this.batches, batch];
    this.enqueue(batch, items);
  }

  /** Sends the files that have failed, except for their stored parts. */
  retry(batch: Batch): void {
    if (batch.state !== 'done') return;
    const items = batch.failures.splice(0).map(({ item }) => item);
    this.enqueue(batch, items);
  }

  /** Cancels an active batch, and forgets another. Either way its parts are removed. */
  dismiss(batch: Batch): void {
    batch.controller.abort();
    if (batch.state !== 'sending') {
      this.batches = this.batches.filter((other) => other !== batch);
      void abortParts(batch);
    }
    this.notify();
  }

  private enqueue(batch: Batch, items: readonly Item[]): void {
    batch.state = 'waiting';
    this.queue = this.queue.then(() => this.send(batch, items));
    this.notify();
  }

  private async send(batch: Batch, items: readonly Item[]): Promise<void> {
    const { signal } = batch.controller;
    batch.state = 'sending';
    const sendOne = async (item: Item): Promise<void> => {
      try {
        if (await this.store(batch, item)) batch.storedCount++;
        else batch.skippedCount++;
      } catch (error) {
        if (!signal.aborted) batch.failures.push({ item, error });
      }
      this.notify();
    };
    const small = items.filter((item) => !isLarge(item));
    await forEachLimit(small, FILES_IN_FLIGHT, sendOne);
    await forEachLimit(items.filter(isLarge), 1, sendOne);
    if (signal.aborted) await abortParts(batch);
    batch.state = signal.aborted ? 'canceled' : 'done';
    this.endedCount++;
    this.notify();
  }

  /** False when the file was skipped. The condition also spares one that appears during the upload, or that the key may not read. */
  private async store(batch: Batch, item: Item): Promise<boolean> {
    const { bucket, directory, skipsExisting, multiparts } = batch;
    const { signal } = batch.controller;
    const { path, file } = item;
    const [key, headers, conditions] = [directory + path, { 'content-type': file?.type || undefined }, skipsExisting ? IF_ABSENT : {}];
    signal.throwIfAborted();
    if (skipsExisting && !multiparts.has(item) && (await detailsOf(this.client, { bucket, key }, signal).catch(() => undefined))) {
      batch.sentBytes += file?.size ?? 0;
      return false;
    }
    if (!file || !isLarge(item))
      return unlessTaken(this.put(batch, { bucket, key, headers: { ...headers, ...conditions }, body: file, signal }));
    const upload = { bucket, key, size: file.size, partBytes: PART_BYTES, headers, conditions };
    const multipart = multiparts.get(item) ?? new Multipart(this.client, upload);
    multiparts.set(item, multipart);
    const isStored = await unlessTaken(
      multipart.send(signal, (request, start, end) => this.put(batch, { ...request, body: file.slice(start, end) })),
    );
    multiparts.delete(item);
    if (!isStored) await multipart.abort();
    return isStored;
  }

  /** Returns the ETag. The bytes of a request that fails do not count as sent. */
  private async put(batch: Batch, request: Request): Promise<string> {
    let counted = 0;
    const onProgress = (bytes: number): void => {
      batch.sentBytes += bytes - counted;
      counted = bytes;
      this.notify();
    };
    try {
      return (await this.client.send('PUT', { ...request, onProgress })).getResponseHeader('etag') ?? '';
    } catch (error) {
      onProgress(0);
      throw error;
    }
  }

  private notify(): void {
    if (this.isNotifying) return;
    this.isNotifying = true;
    setTimeout(() => {
      this.isNotifying = false;
      this.revision++;
      for (const listener of this.listeners) listener();
    }, NOTIFY_MS);
  }
}

async function abortParts({ multiparts }: Batch): Promise<void> {
  await Promise.all([...multiparts.values()].map((multipart) => multipart.abort()));
}

function isLarge({ file }: Item): boolean {
  return file !== undefined && file.size > PART_BYTES;
}
