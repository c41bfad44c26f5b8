import { createInterface, type Interface } from 'node:readline';
import { Readable, Writable } from 'node:stream';

import type { DfsFile } from '../handles/file.js';
import { dataBytes, encodingOf, modeOf, timeNs, type EncodingOption, type FsData, type FsTime, type OpenFlags } from './arguments.js';
import { FsStats } from './stats.js';

const CHUNK_BYTES = 1_048_576;

interface Part {
  readonly buffer?: NodeJS.ArrayBufferView;
  readonly offset?: number | null | undefined;
  readonly length?: number | null | undefined;
  readonly position?: number | bigint | null | undefined;
}
type Position = Part['position'];

interface StreamOptions {
  readonly encoding?: BufferEncoding | null;
  readonly start?: number;
  /** The last byte, counted in. */
  readonly end?: number;
  readonly highWaterMark?: number;
  readonly autoClose?: boolean;
}

/** An open file as Node's `FileHandle` has it. What it writes is durable when the promise resolves, so `sync` has nothing to do. */
export class FsFileHandle {
  /** There is no descriptor: functions that take one cannot have this file. */
  readonly fd = -1;
  /** Of reads and writes without a position of their own. */
  private at = 0;
  private closing: Promise<void> | undefined;

  constructor(
    private readonly file: DfsFile,
    private readonly flags: Pick<OpenFlags, 'append'>,
  ) {}

  async read(
    into?: NodeJS.ArrayBufferView | Part,
    offset?: number | null | Part,
    length?: number | null,
    position?: Position,
  ): Promise<{ bytesRead: number; buffer: NodeJS.ArrayBufferView }> {
    const part = partOf(into, offset, length, position);
    const buffer = part.buffer ?? Buffer.alloc(16_384);
    const bytes = slice(buffer, part);
    const bytesRead = await this.file.readOn(bytes, this.positionOf(part.position));
    if (!isGiven(part.position)) this.at += bytesRead;
    return { bytesRead, buffer };
  }

  async write(
    data: FsData,
    offset?: number | null | Part,
    length?: number | string | null,
    position?: Position,
  ): Promise<{ bytesWritten: number; buffer: FsData }> {
    // Text: write(text, position, encoding).
    const isText = typeof data === 'string';
    const part = isText ? { position: offset as Position } : partOf(data, offset, length as number | null, position);
    const bytes = isText ? dataBytes(data, length as BufferEncoding | null) : slice(data, part);
    const end = this.flags.append ? await this.append(bytes) : await this.writeAt(bytes, this.positionOf(part.position));
    if (!isGiven(part.position)) this.at = end;
    return { bytesWritten: bytes.length, buffer: data };
  }

  async readv(buffers: readonly NodeJS.ArrayBufferView[], position?: Position) {
    const whole = Buffer.alloc(buffers.reduce((sum, { byteLength }) => sum + byteLength, 0));
    const { bytesRead } = await this.read(whole, 0, whole.length, position);
    let from = 0;
    for (const buffer of buffers) {
      const to = Math.min(from + buffer.byteLength, bytesRead);
      dataBytes(buffer).set(whole.subarray(from, to));
      from = to;
    }
    return { bytesRead, buffers };
  }

  async writev(buffers: readonly NodeJS.ArrayBufferView[], position?: Position) {
    const { bytesWritten } = await this.write(Buffer.concat(buffers.map((buffer) => dataBytes(buffer))), 0, null, position);
    return { bytesWritten, buffers };
  }

  /** All from the current position on. */
  async readFile(options?: EncodingOption): Promise<string | Buffer> {
    const content = await this.file.readRest(this.at);
    this.at += content.length;
    const encoding = encodingOf(options);
    return encoding && encoding !== 'buffer' ? content.toString(encoding) : content;
  }

  /** Writes all that comes at the current position. */
  async writeFile(data: FsData | Iterable<FsData> | AsyncIterable<FsData>, options?: EncodingOption): Promise<void> {
    for await (const part of partsOf(data)) await this.write(dataBytes(part, encodingOf(options)));
  }

  appendFile(data: FsData, options?: EncodingOption): Promise<void> {
    return this.writeFile(data, options);
  }

  async stat(options?: { bigint?: boolean }): Promise<FsStats> {
    return new FsStats(await this.file.stat(), options);
  }
  async truncate(length = 0): Promise<void> {
    await this.file.truncate(length);
  }
  async chmod(mode: number | string): Promise<void> {
    await this.file.chmod(modeOf(mode) ?? 0);
  }
  async chown(uid: number, gid: number): Promise<void> {
    await this.file.setAttributes({ ...(uid !== -1 && { uid }), ...(gid !== -1 && { gid }) });
  }
  async utimes(_atime: FsTime, mtime: FsTime): Promise<void> {
    await this.file.utimes(timeNs(mtime));
  }
  async sync(): Promise<void> {
    await Promise.resolve();
  }
  datasync(): Promise<void> {
    return this.sync();
  }

  close(): Promise<void> {
    return (this.closing ??= this.file.close());
  }
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  createReadStream({ encoding, start, end = Infinity, highWaterMark = CHUNK_BYTES, autoClose = true }: StreamOptions = {}): Readable {
    return Readable.from(this.chunks(start ?? this.at, end, highWaterMark, autoClose), {
      objectMode: false,
      highWaterMark,
      ...(encoding && { encoding }),
    });
  }

  createWriteStream({ encoding, start, highWaterMark = CHUNK_BYTES, autoClose = true }: StreamOptions = {}): Writable {
    if (start !== undefined) this.at = start;
    const settle = (work: Promise<unknown>, done: (error?: Error | null) => void): void => {
      work.then(() => done(), done);
    };
    return new Writable({
      highWaterMark,
      ...(encoding && { defaultEncoding: encoding }),
      write: (chunk: Buffer, _encoding, done) => settle(this.write(chunk), done),
      // the chunks that have piled up go in one write
      writev: (chunks, done) => settle(this.write(Buffer.concat(chunks.map(({ chunk }) => chunk as Buffer))), done),
      destroy: (error, done) => settle(autoClose ? this.close() : Promise.resolve(), (failure) => done(error ?? failure)),
    });
  }

  readLines(options?: StreamOptions): Interface {
    return createInterface({ input: this.createReadStream(options), crlfDelay: Infinity });
  }

  private async *chunks(from: number, end: number, size: number, autoClose: boolean): AsyncGenerator<Buffer> {
    try {
      for (let at = from; at <= end;) {
        const chunk = Buffer.alloc(Math.min(size, end - at + 1));
        const read = await this.file.readOn(chunk, at);
        if (read === 0) return;
        yield chunk.subarray(0, read);
        at += read;
      }
    } finally {
      if (autoClose) await this.close();
    }
  }

  /** Returns where the bytes end. */
  private async writeAt(bytes: Uint8Array, position: number | bigint): Promise<number> {
    await this.file.write(bytes, position);
    return Number(position) + bytes.length;
  }

  /** As `writeAt`, behind all that others append meanwhile. They may come between its chunks. */
  private async append(bytes: Uint8Array): Promise<number> {
    for (let done = 0; ;) {
      const chunk = bytes.subarray(done, (done += CHUNK_BYTES));
      const end = Number(await this.file.append(chunk)) + chunk.length;
      if (done >= bytes.length) return end;
    }
  }

  private positionOf(position: Position): number | bigint {
    return isGiven(position) ? position : this.at;
  }
}

/** Node takes -1, like null, for "where the last one ended". */
function isGiven(position: Position): position is number | bigint {
  return position !== null && position !== undefined && position >= 0;
}

function partOf(
  first: NodeJS.ArrayBufferView | Part | undefined,
  offset: number | null | undefined | Part,
  length: number | null | undefined,
  position: Position,
): Part {
  if (!first || !ArrayBuffer.isView(first)) return first ?? {};
  return typeof offset === 'object' && offset !== null ? { ...offset, buffer: first } : { buffer: first, offset, length, position };
}

function slice(buffer: NodeJS.ArrayBufferView, { offset, length }: Part): Uint8Array {
  const from = offset ?? 0;
  return dataBytes(buffer).subarray(from, from + (length ?? buffer.byteLength - from));
}

/** One piece, or all that an iterable or a stream yields. */
async function* partsOf(data: FsData | Iterable<FsData> | AsyncIterable<FsData>): AsyncGenerator<FsData> {
  if (typeof data === 'string' || ArrayBuffer.isView(data)) yield data;
  else yield* data;
}
