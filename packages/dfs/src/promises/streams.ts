import { errorMonitor, type EventEmitter } from 'node:events';
import type { ReadStream, WriteStream } from 'node:fs';
import { ReadableStream } from 'node:stream/web';

import type { Options } from './arguments.js';
import type { FsFileHandle } from './file_handle.js';

/** Each chunk is a round trip, so the default is a whole chunk of the file rather than Node's 64 KiB. */
const CHUNK_BYTES = 1_048_576;

type Callback = (error: unknown, count?: number, buffer?: unknown) => void;

/** The streams of one file handle. They are Node's own classes, which do their I/O through the `fs` option. */
export class HandleStreams {
  /** The streams that still use the handle, each with the promise of its release. */
  private readonly open = new Map<ReadStream | WriteStream, Promise<void>>();

  constructor(private readonly handle: FsFileHandle) {}

  get isEmpty(): boolean {
    return this.open.size === 0;
  }

  create<Stream extends ReadStream | WriteStream>(make: (path: string, options: object) => Stream, options: Options): Stream {
    const { handle } = this;
    let release = (): void => undefined;
    const close = (_fd: number, done: Callback): void => {
      this.open.delete(stream);
      release();
      handle.close().then(() => done(null), done);
    };
    const fs = { ...transfersOf(handle), close };
    const stream = make('', { ...options, highWaterMark: options.highWaterMark ?? CHUNK_BYTES, fd: handle.fd, fs });
    this.open.set(stream, new Promise((resolve) => (release = resolve)));
    return stream;
  }

  /** Ends all streams. A write stream first writes what it has buffered. */
  async close(): Promise<void> {
    const open = [...this.open];
    for (const [stream] of open) {
      // Without `autoClose`, a stream that has finished or failed does not release the handle by itself.
      if (stream.errored || ('writableFinished' in stream && stream.writableFinished)) stream.destroy();
      else {
        (stream as EventEmitter).once(errorMonitor, () => stream.destroy());
        stream.close();
      }
    }
    await Promise.all(open.map(([, released]) => released));
  }
}

export function webStream(handle: FsFileHandle, autoClose: boolean): ReadableStream<Uint8Array> {
  const finish = async (): Promise<void> => (autoClose ? handle.close() : undefined);
  return new ReadableStream({
    type: 'bytes',
    autoAllocateChunkSize: CHUNK_BYTES,
    async pull(controller) {
      const request = controller.byobRequest;
      const { bytesRead } = handle.fd === -1 ? { bytesRead: 0 } : await handle.read(request?.view as Uint8Array);
      if (bytesRead === 0) {
        await finish();
        controller.close();
      }
      request?.respond(bytesRead);
    },
    cancel: finish,
  });
}

function transfersOf(handle: FsFileHandle): object {
  return {
    read(_fd: number, buffer: Buffer, offset: number, length: number, position: number | undefined, done: Callback): void {
      handle.read(buffer, offset, length, position).then(({ bytesRead }) => done(null, bytesRead, buffer), done);
    },
    write(_fd: number, buffer: Buffer, offset: number, length: number, position: number | undefined, done: Callback): void {
      handle.write(buffer, offset, length, position).then(({ bytesWritten }) => done(null, bytesWritten, buffer), done);
    },
    writev(_fd: number, buffers: Buffer[], position: number | undefined, done: Callback): void {
      handle.writev(buffers, position).then(({ bytesWritten }) => done(null, bytesWritten, buffers), done);
    },
    fsync(_fd: number, done: Callback): void {
      handle.sync().then(() => done(null), done);
    },
  };
}
