import type { EventEmitter } from 'node:events';
import { createReadStream, createWriteStream, type ReadStream, type WriteStream } from 'node:fs';
import { ReadableStream } from 'node:stream/web';

import type { Options } from './arguments.js';
import type { FsFileHandle } from './file_handle.js';

/** Each chunk is a round trip, so the default is a whole chunk of the file rather than Node's 64 KiB. */
const CHUNK_BYTES = 1_048_576;

type Callback = (error: unknown, count?: number, buffer?: unknown) => void;

export function readStream(handle: FsFileHandle, options: Options | undefined): ReadStream {
  return closingWith(handle, createReadStream('', streamOptions(handle, options)));
}

export function writeStream(handle: FsFileHandle, options: Options | undefined): WriteStream {
  return closingWith(handle, createWriteStream('', streamOptions(handle, options)));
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

/** Node's own stream classes do their I/O through the `fs` option, so all their options and events work unchanged. */
function streamOptions(handle: FsFileHandle, options: Options | undefined): object {
  const settle = (call: Promise<unknown>, done: Callback): void => void call.then(() => done(null), done);
  const fs = {
    read(_fd: number, buffer: Buffer, offset: number, length: number, position: number | undefined, done: Callback): void {
      handle.read(buffer, offset, length, position).then(({ bytesRead }) => done(null, bytesRead, buffer), done);
    },
    write(_fd: number, buffer: Buffer, offset: number, length: number, position: number | undefined, done: Callback): void {
      handle.write(buffer, offset, length, position).then(({ bytesWritten }) => done(null, bytesWritten, buffer), done);
    },
    writev(_fd: number, buffers: Buffer[], position: number | undefined, done: Callback): void {
      handle.writev(buffers, position).then(({ bytesWritten }) => done(null, bytesWritten, buffers), done);
    },
    fsync: (_fd: number, done: Callback): void => settle(handle.sync(), done),
    close: (_fd: number, done: Callback): void => settle(handle.close(), done),
  };
  return { ...options, highWaterMark: options?.highWaterMark ?? CHUNK_BYTES, fd: handle.fd, fs };
}

function closingWith<Stream extends ReadStream | WriteStream>(handle: FsFileHandle, stream: Stream): Stream {
  const close = (): void => stream.close();
  handle.once('close', close);
  (stream as EventEmitter).once('close', () => handle.off('close', close));
  return stream;
}
