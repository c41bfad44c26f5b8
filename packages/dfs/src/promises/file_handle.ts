import { EventEmitter } from 'node:events';
import { createReadStream, createWriteStream, type BigIntStats, type ReadStream, type Stats, type WriteStream } from 'node:fs';
import type { CreateReadStreamOptions, CreateWriteStreamOptions } from 'node:fs/promises';
import { createInterface, type Interface } from 'node:readline';
import type { ReadableStream } from 'node:stream/web';

import { INT32_MAX, booleanArgument, encodedOptions, lengthArgument, modeArgument, objectArgument } from './arguments.js';
import { ownerEdit, timesEdit } from './attributes.js';
import type { Descriptor } from './descriptor.js';
import { codedError, systemCall } from './errors.js';
import { FsStats } from './stats.js';
import { HandleStreams, webStream } from './streams.js';
import { buffersArgument, positionOf, readArguments, writeArguments } from './transfer_arguments.js';
import { checkReadOptions, contentArgument, readDescriptor, writeDescriptor } from './whole_file.js';

type Bytes = NodeJS.ArrayBufferView;
type Data = string | Bytes;
type Position = number | bigint | null | undefined;
type Time = number | string | Date;
type FileOptions =
  | BufferEncoding
  | 'buffer'
  | null
  | { encoding?: BufferEncoding | 'buffer' | null | undefined; signal?: AbortSignal | undefined };

interface Range {
  readonly buffer?: Bytes;
  readonly offset?: number | null | undefined;
  readonly length?: number | null | undefined;
  readonly position?: Position;
}

/** No process has a descriptor with this number, so `node:fs` fails with EBADF if it is given one. */
const NO_KERNEL_FD = INT32_MAX;

/** Node's `FileHandle`: validates arguments and passes the calls to a `Descriptor`. */
export class FsFileHandle extends EventEmitter {
  readonly #file: Descriptor;
  readonly #pending = new Set<Promise<unknown>>();
  readonly #streams = new HandleStreams(this);
  #closing: Promise<void> | undefined;
  #isClosed = false;
  #hasWebStream = false;

  constructor(file: Descriptor) {
    super();
    this.#file = file;
  }

  /** -1 once it is closed. */
  get fd(): number {
    return this.#isClosed ? -1 : NO_KERNEL_FD;
  }

  read(
    into?: Bytes | Range,
    offset?: number | null | Range,
    length?: number | null,
    at?: Position,
  ): Promise<{ bytesRead: number; buffer: Bytes }> {
    return this.#call('read', async (file) => {
      const { buffer, bytes, position } = readArguments(into, offset, length, at);
      return { bytesRead: bytes.length === 0 ? 0 : await systemCall({ syscall: 'read' }, () => file.read(bytes, position)), buffer };
    });
  }

  write(
    data: Data,
    offset?: Position | Range,
    length?: number | string | null,
    at?: Position,
  ): Promise<{ bytesWritten: number; buffer: Data }> {
    return this.#call('write', async (file) => {
      const { bytes, position } = writeArguments(data, offset, length, at);
      if (typeof data === 'string' || data.byteLength > 0) await systemCall({ syscall: 'write' }, () => file.write(bytes, position));
      return { bytesWritten: bytes.length, buffer: data };
    });
  }

  readv<Buffers extends readonly Bytes[]>(buffers: Buffers, position?: Position): Promise<{ bytesRead: number; buffers: Buffers }> {
    return this.#call('readv', async (file) => {
      const parts = buffersArgument(buffers);
      const whole = Buffer.alloc(parts.reduce((sum, { length }) => sum + length, 0));
      const bytesRead = await systemCall({ syscall: 'read' }, () => file.read(whole, positionOf(position)));
      let copied = 0;
      for (const part of parts) copied += whole.copy(part, 0, copied, bytesRead);
      return { bytesRead, buffers };
    });
  }

  writev<Buffers extends readonly Bytes[]>(buffers: Buffers, position?: Position): Promise<{ bytesWritten: number; buffers: Buffers }> {
    return this.#call('writev', async (file) => {
      const whole = Buffer.concat(buffersArgument(buffers));
      if (buffers.length > 0) await systemCall({ syscall: 'write' }, () => file.write(whole, positionOf(position)));
      return { bytesWritten: whole.length, buffers };
    });
  }

  /** Reads from the current position to the end. */
  readFile(given?: FileOptions): Promise<string | Buffer> {
    return this.#call('readFile', (file) => {
      const options = encodedOptions(given);
      checkReadOptions(options);
      return readDescriptor(file, options);
    });
  }

  /** Writes at the current position, without truncating. */
  writeFile(data: Data | Iterable<Data> | AsyncIterable<Data>, given?: FileOptions): Promise<void> {
    return this.#call('writeFile', (file) => {
      const options = encodedOptions(given);
      return writeDescriptor(file, contentArgument(data, options), options);
    });
  }

  /** As in Node, the flags of the open decide whether this appends. */
  appendFile(data: Data | Iterable<Data> | AsyncIterable<Data>, options?: FileOptions): Promise<void> {
    return this.writeFile(data, options);
  }

  stat(options?: { bigint?: false | undefined }): Promise<Stats>;
  stat(options: { bigint: true }): Promise<BigIntStats>;
  stat(options?: { bigint?: boolean | undefined }): Promise<Stats | BigIntStats>;
  stat(options?: { bigint?: boolean | undefined }): Promise<object> {
    return this.#syscall('fstat', async (file) => new FsStats(file.dfs, await file.stat(), options?.bigint === true));
  }

  truncate(length?: number): Promise<void> {
    return this.#syscall('ftruncate', (file) => file.truncate(lengthArgument(length)));
  }

  chmod(mode: number | string): Promise<void> {
    return this.#syscall('fchmod', (file) => file.edit({ mode: modeArgument(mode) }));
  }

  chown(uid: number, gid: number): Promise<void> {
    return this.#syscall('fchown', (file) => file.edit(ownerEdit(uid, gid)));
  }

  utimes(atime: Time, mtime: Time): Promise<void> {
    return this.#syscall('futimes', (file) => file.edit(timesEdit(atime, mtime)));
  }

  /** A write is durable when it resolves, so this only waits for those in progress. */
  sync(): Promise<void> {
    return this.#call('fsync', () => this.#idle());
  }

  datasync(): Promise<void> {
    return this.#call('fdatasync', () => this.#idle());
  }

  /** Ends its streams, and waits for them and for the calls in progress. */
  close(): Promise<void> {
    if (this.#closing) return this.#closing;
    this.#isClosed = this.#streams.isEmpty;
    // Deferred, because a stream that ends calls this method again.
    this.#closing = Promise.resolve().then(async () => {
      await this.#streams.close();
      this.#isClosed = true;
      await this.#idle();
      await systemCall({ syscall: 'close' }, () => this.#file.close());
    });
    this.emit('close');
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  createReadStream(options?: CreateReadStreamOptions): ReadStream {
    return this.#streams.create<ReadStream>(createReadStream, { ...options });
  }

  createWriteStream(options?: CreateWriteStreamOptions): WriteStream {
    return this.#streams.create<WriteStream>(createWriteStream, { ...options });
  }

  readLines(options?: CreateReadStreamOptions): Interface {
    return createInterface({ input: this.createReadStream(options), crlfDelay: Infinity });
  }

  /** A byte stream. A handle has at most one. */
  readableWebStream(options?: { autoClose?: boolean | undefined }): ReadableStream<Uint8Array> {
    if (this.#closing) throw codedError('ERR_INVALID_STATE', 'The FileHandle is closed');
    if (this.#hasWebStream) throw codedError('ERR_INVALID_STATE', 'The FileHandle already has a web stream');
    const stream = webStream(this, booleanArgument(objectArgument(options).autoClose ?? false, 'options.autoClose'));
    this.#hasWebStream = true;
    return stream;
  }

  async #idle(): Promise<void> {
    await Promise.allSettled(this.#pending);
  }

  #syscall<T>(syscall: string, run: (file: Descriptor) => Promise<T>): Promise<T> {
    return this.#call(syscall, (file) => systemCall({ syscall }, () => run(file)));
  }

  async #call<T>(syscall: string, run: (file: Descriptor) => Promise<T>): Promise<T> {
    if (this.#isClosed) throw Object.assign(codedError('EBADF', 'file closed'), { syscall });
    const result = run(this.#file);
    this.#pending.add(result);
    try {
      return await result;
    } finally {
      this.#pending.delete(result);
    }
  }
}
