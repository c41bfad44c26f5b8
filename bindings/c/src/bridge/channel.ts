import { closeSync } from 'node:fs';
import { Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

import { filePunchHole, mapFile } from '@daos/native';

import { WIRE } from '../api/types/wire.js';
import { Frame } from '../wire/frame.js';
import { Session, type Registry } from '../wire/session.js';
import { dispatch } from './dispatch.js';

const MEMORY_BYTES = WIRE.constants.DAOS_WIRE_MEMORY_BYTES;
const OFFSET_BYTES = 4;
const OFFSETS_PER_READ = 1024;
/** If the system does not respond, the agent has the handles closed once the bridge has exited. */
const CLOSE_TIMEOUT_MS = 15_000;

/** Serves one process until it ends or finalizes the library, and then closes its handles. lib/daos/channel.c is the other side. */
export async function serveChannel(socketFd: number, memoryFd: number, registry: Registry): Promise<void> {
  const session = new Session(registry);
  const channel = new Channel(socketFd, Buffer.from(mapFile(`/proc/self/fd/${memoryFd}`, MEMORY_BYTES)), session);
  await channel.drained;
  await Promise.race([session.end(), sleep(CLOSE_TIMEOUT_MS, undefined, { ref: false })]);
  // The mapping lasts until it is collected; its pages need not.
  await filePunchHole(memoryFd, 0, MEMORY_BYTES);
  closeSync(memoryFd);
  channel.close();
}

class Channel {
  /** No more calls arrive, and none is in flight. */
  readonly drained: Promise<void>;
  private readonly socket: Socket;
  private onDrained = (): void => undefined;
  private isEnded = false;
  private inFlight = 0;
  private replies: number[] = [];

  constructor(
    fd: number,
    private readonly memory: Buffer,
    private readonly session: Session,
  ) {
    this.drained = new Promise((resolve) => (this.onDrained = resolve));
    // Each offset is sent on its own, and the buffer holds a whole number of them, so no read ends inside one.
    const buffer = Buffer.alloc(OFFSET_BYTES * OFFSETS_PER_READ);
    const callback = (length: number): boolean => {
      for (let at = 0; at < length; at += OFFSET_BYTES) void this.serve(buffer.readUInt32LE(at));
      return true;
    };
    this.socket = new Socket({ fd, allowHalfOpen: true, onread: { buffer, callback } });
    this.socket.on('end', this.end).on('error', this.end).resume();
  }

  close(): void {
    this.socket.destroy();
  }

  private async serve(offset: number): Promise<void> {
    this.inFlight++;
    await dispatch(new Frame(this.memory, offset, this.session));
    this.replies.push(offset);
    // Calls that complete in one turn of the event loop share a write. The last one has nothing to wait for.
    if (--this.inFlight === 0) this.flush();
    else if (this.replies.length === 1) setImmediate(this.flush);
  }

  private readonly flush = (): void => {
    if (this.replies.length > 0 && !this.isEnded) {
      const bytes = Buffer.allocUnsafe(this.replies.length * OFFSET_BYTES);
      this.replies.forEach((offset, i) => bytes.writeUInt32LE(offset, i * OFFSET_BYTES));
      this.socket.write(bytes);
    }
    this.replies = [];
    if (this.isEnded && this.inFlight === 0) this.onDrained();
  };

  private readonly end = (): void => {
    this.isEnded = true;
    this.flush();
  };
}
