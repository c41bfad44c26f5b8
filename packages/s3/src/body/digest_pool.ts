import { availableParallelism } from 'node:os';
import { Worker } from 'node:worker_threads';

import { createHasher, type HashName } from './checksums.js';

/** Hashing less takes about as long as the trip to a thread. */
const THREAD_BYTES_MIN = 128 << 10;
const THREADS_MAX = 4;
const BLOCK_BYTES = 1 << 20;
/** A thread keeps so many unhashed while it waits for data of other streams. One socket can deliver a few MiB in a row. */
const HELD_BLOCKS_MAX = 8;
/** Of one thread: beside those that it holds, one is being filled while the others are hashed. */
const BLOCKS_MAX = HELD_BLOCKS_MAX + 4;
/** Clients that send a few bytes at a time would take a million entries to fill a block. */
const ENTRIES_MAX = 1024;

type Entry =
  | { readonly kind: 'begin'; readonly job: number; readonly names: readonly HashName[] }
  | { readonly kind: 'data'; readonly job: number; readonly at: number; length: number }
  | { readonly kind: 'end'; readonly job: number };

export interface DigestThreadOptions {
  readonly heldBlocksMax: number;
}

export interface DigestBatch {
  readonly block: ArrayBuffer;
  readonly entries: readonly Entry[];
}

export interface DigestReply {
  readonly blocks: readonly ArrayBuffer[];
  readonly digests: readonly (readonly [job: number, readonly Uint8Array[]])[];
}

/** Several digests of one stream. Each call must have settled before the next. */
export interface Digester {
  /** The data may change once this has resolved. */
  update(data: Uint8Array): Promise<void> | undefined;
  /** In the order of the names. Call it once, also for a stream that is given up. */
  end(): Promise<Buffer[]>;
}

/** Computes the digests of large bodies in worker threads, which start when they are needed. */
export class DigestPool {
  private threads: DigestThread[] = [];
  private readonly threadsMax = Math.max(1, Math.min(THREADS_MAX, availableParallelism() - 1));

  /** `size`: of the stream, if it is known. */
  async begin(names: readonly HashName[], size: number | undefined): Promise<Digester> {
    if (size === undefined || size >= THREAD_BYTES_MIN) return this.idlest().begin(names);
    const hashers = await Promise.all(names.map(createHasher));
    return {
      update: (data) => void hashers.forEach((hasher) => hasher.update(data)),
      end: async () => hashers.map((hasher) => hasher.digest()),
    };
  }

  private idlest(): DigestThread {
    this.threads = this.threads.filter(({ failure }) => !failure).sort((a, b) => a.jobCount - b.jobCount);
    const [idlest] = this.threads;
    if (idlest && (idlest.jobCount === 0 || this.threads.length === this.threadsMax)) return idlest;
    const started = new DigestThread();
    this.threads.push(started);
    return started;
  }
}

/**
 * The data of all its jobs is copied into one block, so a client that stalls holds no block. The block goes to the thread when it is full,
 * or after the event loop's turn if a job has ended. A job that is alone need not wait for others, so its blocks go after every turn.
 */
class DigestThread {
  jobCount = 0;
  failure: Error | undefined;
  private readonly worker = new Worker(new URL('digest_thread.js', import.meta.url), {
    workerData: { heldBlocksMax: HELD_BLOCKS_MAX } satisfies DigestThreadOptions,
  });
  private readonly spares = Array.from({ length: BLOCKS_MAX }, () => new ArrayBuffer(BLOCK_BYTES));
  private sending: NodeJS.Immediate | undefined;
  private open: { readonly bytes: Uint8Array<ArrayBuffer>; readonly entries: Entry[]; used: number } | undefined;
  /** For a spare block. */
  private readonly waiting: (() => void)[] = [];
  private readonly ending = new Map<number, { resolve(digests: Buffer[]): void; reject(error: Error): void }>();
  private lastJob = 0;

  constructor() {
    this.worker.on('message', (reply: DigestReply) => this.received(reply)).on('error', (error) => this.fail(error));
  }

  async begin(names: readonly HashName[]): Promise<Digester> {
    const job = ++this.lastJob;
    if (this.jobCount++ === 0) this.worker.ref();
    await this.add({ kind: 'begin', job, names });
    return { update: (data) => this.update(job, data), end: () => this.end(job) };
  }

  private async update(job: number, data: Uint8Array): Promise<void> {
    for (let done = 0; done < data.length;) {
      while (!this.open) await this.openBlock();
      const { bytes, entries, used } = this.open;
      const part = data.subarray(done, done + BLOCK_BYTES - used);
      bytes.set(part, used);
      const last = entries.at(-1);
      if (last?.kind === 'data' && last.job === job) last.length += part.length;
      else entries.push({ kind: 'data', job, at: used, length: part.length });
      done += part.length;
      if ((this.open.used += part.length) === BLOCK_BYTES) this.send();
      else if (this.jobCount === 1 || entries.length >= ENTRIES_MAX) this.sendSoon();
    }
  }

  private async end(job: number): Promise<Buffer[]> {
    try {
      await this.add({ kind: 'end', job });
      return await new Promise((resolve, reject) => (this.failure ? reject(this.failure) : this.ending.set(job, { resolve, reject })));
    } finally {
      if (--this.jobCount === 0) this.worker.unref();
    }
  }

  private async add(entry: Entry): Promise<void> {
    while (!this.open) await this.openBlock();
    this.open.entries.push(entry);
    if (entry.kind === 'end') this.sendSoon();
  }

  /** Without a spare block it waits for one; call it again then. */
  private async openBlock(): Promise<void> {
    if (this.failure) throw this.failure;
    const block = this.spares.pop();
    if (!block) return new Promise((resolve) => this.waiting.push(resolve));
    this.open = { bytes: new Uint8Array(block), entries: [], used: 0 };
  }

  private sendSoon(): void {
    this.sending ??= setImmediate(() => this.send());
  }

  private send(): void {
    clearImmediate(this.sending);
    this.sending = undefined;
    if (!this.open) return;
    const { bytes, entries } = this.open;
    this.open = undefined;
    this.worker.postMessage({ block: bytes.buffer, entries } satisfies DigestBatch, [bytes.buffer]);
  }

  private received({ blocks, digests }: DigestReply): void {
    this.spares.push(...blocks);
    for (const wake of this.waiting.splice(0)) wake();
    for (const [job, values] of digests) {
      this.ending.get(job)?.resolve(values.map((value) => Buffer.from(value)));
      this.ending.delete(job);
    }
  }

  private fail(error: Error): void {
    this.failure = error;
    for (const wake of this.waiting.splice(0)) wake();
    for (const { reject } of this.ending.values()) reject(error);
  }
}
