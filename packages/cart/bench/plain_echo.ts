/**
 * The reference of `self_test`: the least that a message protocol can do over the same kind of socket, written for this
 * test alone. Each message starts with its length, a number and how long its answer shall be. Both ends read into one buffer that is used again, cut what
 * came into messages, have each of them whole in memory before they answer it by its number, and write once for all that one
 * read asked for. No byte is copied but those of a message that two reads share (few: the rest of a long one is read to where
 * it belongs) and of short ones that leave side by side. No codec, promises, deadlines, checks or handlers.
 */
import { connect, createServer, type Socket } from 'node:net';

import type { ByteReceiver } from '../src/provider/provider.js';
import { SocketReader } from '../src/provider/sockets/socket_reader.js';

const COPY_MAX = 16 * 1024;
const READ_BYTES = 256 * 1024;
/** Less than this is read together with what comes behind it. */
const EXACT_READ_MIN = 16 * 1024;
/** Length, number, and length of the reply that is wanted. */
const PREFIX_BYTES = 12;

/** Where the echo listens: a name of a Unix socket, or a port of 127.0.0.1. */
export type EchoAddress = string | number;

/** Cuts a stream into messages, each handed on in one piece; it is overwritten when `onRead` has returned. */
class MessageReader implements ByteReceiver {
  private buffer = Buffer.allocUnsafeSlow(READ_BYTES);
  private end = 0;
  /** Bytes of the message that has begun; 0 while not even its length is known. */
  private begun = 0;

  constructor(
    private readonly onMessage: (buffer: Buffer, at: number) => void,
    private readonly onRead: () => void,
  ) {}

  landingPlace(): Uint8Array {
    if (this.begun > this.buffer.length) {
      const longer = Buffer.allocUnsafeSlow(this.begun);
      this.buffer.copy(longer, 0, 0, this.end);
      this.buffer = longer;
    }
    const isLong = this.begun - this.end >= EXACT_READ_MIN;
    return this.buffer.subarray(this.end, isLong ? this.begun : undefined);
  }

  receiveLanded(length: number): void {
    const { buffer } = this;
    let at = 0;
    this.end += length;
    this.begun = 0;
    while (this.end - at >= PREFIX_BYTES) {
      const size = buffer.readUInt32LE(at);
      if (this.end - at < size) {
        this.begun = size;
        break;
      }
      this.onMessage(buffer, at);
      at += size;
    }
    if (at > 0) {
      buffer.copyWithin(0, at, this.end);
      this.end -= at;
    }
    this.onRead();
  }

  /** The first read of a socket; all others land. */
  receiveShared(chunk: Buffer, length: number): void {
    chunk.copy(this.buffer, this.end, 0, length);
    this.receiveLanded(length);
  }
}

/** Writes messages: short ones side by side in one block, long ones from where they are. All leave when it is flushed. */
class MessageWriter {
  private block = Buffer.allocUnsafeSlow(READ_BYTES);
  private end = 0;
  private content = Buffer.alloc(0);

  constructor(private readonly socket: Socket) {}

  /** A message of `size` bytes, to be answered by one of `wanted` bytes. */
  add(size: number, number: number, wanted: number): void {
    if (this.content.length !== size) this.content = Buffer.alloc(size, 1);
    if (size > COPY_MAX) {
      const prefix = Buffer.allocUnsafe(PREFIX_BYTES);
      writePrefix(prefix, 0, size, number, wanted);
      if (this.socket.writableCorked === 0) this.socket.cork();
      this.socket.write(prefix);
      this.socket.write(this.content.subarray(PREFIX_BYTES));
      return;
    }
    if (this.end + size > this.block.length) this.flush();
    this.block.set(this.content, this.end);
    writePrefix(this.block, this.end, size, number, wanted);
    this.end += size;
  }

  flush(): void {
    const { socket } = this;
    if (socket.writableCorked > 0) socket.uncork();
    if (this.end === 0) return;
    socket.write(this.block.subarray(0, this.end));
    if (socket.writableLength > 0) this.block = Buffer.allocUnsafeSlow(READ_BYTES);
    this.end = 0;
  }
}

function writePrefix(out: Buffer, at: number, size: number, number: number, wanted: number): void {
  out.writeUInt32LE(size, at);
  out.writeUInt32LE(number, at + 4);
  out.writeUInt32LE(wanted, at + 8);
}

/** Answers every message by its number, with as many bytes as it asks for. */
export function serveEcho(where: EchoAddress): Promise<EchoAddress> {
  const server = createServer({ pauseOnConnect: true }, (accepted) => {
    const reader = new SocketReader();
    const socket = reader.adopt(accepted).setNoDelay(true);
    socket.on('error', () => socket.destroy());
    const out = new MessageWriter(socket);
    reader.receiver = new MessageReader(
      (buffer, at) => out.add(buffer.readUInt32LE(at + 8), buffer.readUInt32LE(at + 4), 0),
      () => out.flush(),
    );
  });
  return new Promise((resolve) => {
    server.listen(typeof where === 'number' ? { port: where, host: '127.0.0.1' } : { path: where }, () => {
      const address = server.address();
      resolve(typeof address === 'object' && address ? address.port : where);
    });
  });
}

export interface EchoPlan {
  /** Bytes of a whole message and of a whole reply. */
  readonly send: number;
  readonly receive: number;
  readonly inFlight: number;
}

/** Keeps messages on their way until `until`, each sent when another is answered; resolves to how many were answered. */
export function runEcho(where: EchoAddress, { send, receive, inFlight }: EchoPlan, until: number): Promise<number> {
  return new Promise((resolve, reject) => {
    const input = new SocketReader();
    const { onread } = input;
    const socket = connect(typeof where === 'number' ? { port: where, host: '127.0.0.1', onread } : { path: where, onread });
    const out = new MessageWriter(socket);
    let answered = 0;
    const onReply = (buffer: Buffer, at: number): void => {
      answered++;
      out.add(send, buffer.readUInt32LE(at + 4), receive);
    };
    input.receiver = new MessageReader(onReply, () => {
      if (performance.now() < until) {
        out.flush();
      } else {
        socket.destroy();
        resolve(answered);
      }
    });
    socket.setNoDelay(true);
    socket.on('connect', () => {
      for (let number = 0; number < inFlight; number++) out.add(send, number, receive);
      out.flush();
    });
    socket.on('error', reject);
  });
}
