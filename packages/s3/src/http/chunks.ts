import { on } from 'node:events';
import type { Readable } from 'node:stream';
import { MessageChannel, type MessagePort } from 'node:worker_threads';

/** Of at most 64 KiB each. Without a queue, the socket would be paused and resumed for every one. */
const QUEUED_CHUNKS_MAX = 4;
/** Smaller chunks are cheaper to leave to the garbage collector. */
const FREED_BYTES_MIN = 16 * 1024;

let closedPort: MessagePort | undefined;

/** The body of a request. A chunk is valid until the next one is requested. Throws if the body is cut off. */
export async function* chunksOf(request: Readable): AsyncGenerator<Buffer> {
  if (!request.destroyed) {
    const events = on(request, 'data', { close: ['end', 'close'], highWaterMark: QUEUED_CHUNKS_MAX });
    for await (const [chunk] of events as AsyncIterable<[Buffer]>) {
      yield chunk;
      free(chunk);
    }
  }
  if (!request.readableEnded) throw new Error('the request was closed before its end');
}

/**
 * Node.js allocates a buffer for every chunk, and V8 collects the whole heap after each few dozen MiB of them. A buffer that is transferred
 * to a closed port is freed at once; `ArrayBuffer.prototype.transfer` would need Node.js 21.
 */
function free({ buffer, length }: Buffer): void {
  if (length < FREED_BYTES_MIN || length !== buffer.byteLength) return;
  if (!closedPort) (closedPort = new MessageChannel().port1).close();
  closedPort.postMessage(undefined, [buffer as ArrayBuffer]);
}
