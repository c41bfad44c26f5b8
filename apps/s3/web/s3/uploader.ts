import type { Client } from './client';
import { forEachLimit, inParts } from './multipart';

/** A larger file is sent in parts of this size. */
const PART_BYTES = 16 * 1024 ** 2;
/** Browsers open six connections to a host, and browsing needs some. */
const FILES_IN_FLIGHT = 4;
const FAILURES_KEPT_MAX = 20;
const NOTIFY_MS = 100;

/** A file, or without one an empty directory, whose path ends in a slash. */
export interface Item {
  readonly path: string;
  readonly file?: File;
}

/** What was dropped or chosen at once. */
export class Batch {
  state: 'waiting' | 'sending' | 'done' | 'canceled' = 'waiting';
  sentBytes = 0;
  storedCount = 0;
  failedCount = 0;
  readonly failures: { readonly path: string; readonly error: unknown }[] = [];
  readonly bytes: number;
  readonly controller = new AbortController();

  constructor(
    readonly id: number,
    readonly bucket: string,
    readonly directory: string,
    readonly items: readonly Item[],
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

  add(bucket: string, directory: string, items: readonly Item[]): void {
    const batch = new Batch(this.batchCount++, bucket, directory, items);
    this.batches = [...this.batches, batch];
    this.queue = this.queue.then(() => this.send(batch));
    this.notify();
  }

  /** Cancels an active batch, and forgets another. */
  dismiss(batch: Batch): void {
    batch.controller.abort();
    if (batch.state !== 'sending') this.batches = this.batches.filter((other) => other !== batch);
    this.notify();
  }

  private async send(batch: Batch): Promise<void> {
    const { signal } = batch.controller;
    batch.state = 'sending';
    const sendOne = async (item: Item): Promise<void> => {
      try {
        await this.store(batch, item);
        batch.storedCount++;
      } catch (error) {
        if (!signal.aborted && batch.failedCount++ < FAILURES_KEPT_MAX) batch.failures.push({ path: item.path, error });
      }
      this.notify();
    };
    await forEachLimit(
      batch.items.filter((item) => !isLarge(item)),
      FILES_IN_FLIGHT,
      sendOne,
    );
    await forEachLimit(batch.items.filter(isLarge), 1, sendOne);
    batch.state = signal.aborted ? 'canceled' : 'done';
    this.endedCount++;
    this.notify();
  }

  private async store(batch: Batch, item: Item): Promise<void> {
    const {
      bucket,
      directory,
      controller: { signal },
    } = batch;
    const { path, file } = item;
    const object = { bucket, key: directory + path, headers: { 'content-type': file?.type || undefined }, signal };
    const meter = (): ((bytes: number) => void) => {
      let counted = 0;
      return (bytes) => {
        batch.sentBytes += bytes - counted;
        counted = bytes;
        this.notify();
      };
    };
    signal.throwIfAborted();
    if (!file || !isLarge(item)) return void (await this.client.send('PUT', { ...object, body: file, onProgress: meter() }));
    await inParts(this.client, { ...object, size: file.size, partBytes: PART_BYTES }, async (request, start, end) => {
      const response = await this.client.send('PUT', { ...request, body: file.slice(start, end), onProgress: meter() });
      return response.getResponseHeader('etag') ?? '';
    });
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

function isLarge({ file }: Item): boolean {
  return file !== undefined && file.size > PART_BYTES;
}
