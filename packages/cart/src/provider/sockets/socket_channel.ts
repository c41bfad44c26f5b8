import type { Socket } from 'node:net';

import type { Address } from '../../connection/address.js';
import { componentOf } from '../../connection/tls_identity.js';
import { SILENCE_MS_MAX } from '../../limits.js';
import type { Channel, ChannelReceiver, MemoryExchange } from '../provider.js';
import { mailboxExchange } from './memory_exchange.js';
import { tuneSocket } from './send_buffer.js';
import type { SocketReader } from './socket_reader.js';

const NOTHING = new Uint8Array(0);

export class SocketChannel implements Channel {
  readonly exposesMemory = false;

  /** `input` is what the socket was made with; without it, its `data` events deliver the bytes. */
  constructor(
    private readonly socket: Socket,
    private readonly input: SocketReader | undefined,
  ) {}

  get peer(): Address | undefined {
    const { remoteAddress: host, remotePort: port = 0 } = this.socket;
    return host ? { host, port } : undefined;
  }

  get component(): string | undefined {
    return componentOf(this.socket);
  }

  /** Only over a Unix socket. A TCP socket that was reset has no peer either, but still its own address. */
  get memoryExchange(): MemoryExchange | undefined {
    return this.peer === undefined && this.socket.localAddress === undefined ? mailboxExchange : undefined;
  }

  get unsentBytes(): number {
    return this.socket.writableLength;
  }

  get isDrained(): boolean {
    return this.input?.isDrained ?? false;
  }

  start(receiver: ChannelReceiver): void {
    const { socket, input } = this;
    socket.setNoDelay(true);
    socket.setKeepAlive(true, SILENCE_MS_MAX);
    tuneSocket(socket);
    if (input) input.receiver = receiver;
    else socket.on('data', (chunk: Buffer) => receiver.receive(chunk)).resume();
    socket.on('drain', () => receiver.onDrain());
    socket.on('error', (error) => receiver.close(error));
    socket.on('end', () => receiver.close(undefined));
    socket.on('close', () => receiver.close(undefined));
  }

  send(blocks: readonly Uint8Array[]): void {
    const { socket } = this;
    if (blocks.length === 1) {
      socket.write(blocks[0] as Uint8Array);
    } else {
      socket.cork();
      for (const block of blocks) socket.write(block);
      socket.uncork();
    }
  }

  afterSent(done: () => void): void {
    this.socket.write(NOTHING, done);
  }

  leaveLanding(): boolean {
    this.input?.leaveLanding(this.socket);
    return true;
  }

  afterLanding(done: () => void): void {
    done();
  }

  pause(): void {
    this.socket.pause();
  }

  resume(): void {
    this.socket.resume();
  }

  close(): void {
    this.socket.destroy();
  }

  closeAfterSent(): void {
    this.socket.destroySoon();
  }
}
