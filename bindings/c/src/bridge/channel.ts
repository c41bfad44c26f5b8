import { closeSync, fstatSync, writeSync } from 'node:fs';
import { Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

import { filePunchHole, mapFile } from '@daos/native';

import { Frame, SharedMemory } from '../wire/frame.js';
import { Session, type Registry } from '../wire/session.js';
import { dispatch } from './dispatch.js';

const OFFSET_BYTES = 4;
const OFFSETS_PER_READ = 1024;
/** If the system does not respond, the agent has the handles closed once the bridge has exited. */
const CLOSE_TIMEOUT_MS = 15_000;

/** Those that are open or have calls in flight. */
const channels = new Set<Channel>();

/** Serves one process until it ends or finalizes the library, and then closes its handles. lib/daos/channel.c is the other side. */
export async function serveChannel(socketFd: number, memoryFd: number, registry: Registry): Promise<void> {
  const session = new Session(registry);
  const { size } = fstatSync(memoryFd);
  const channel = new Channel(socketFd, new SharedMemory(mapFile(`/proc/self/fd/${memoryFd}`, size)), session);
  channels.add(channel);
  await channel.drained;
  channels.delete(channel);
  await Promise.race([session.end(), sleep(CLOSE_TIMEOUT_MS, undefined, { ref: false })]);
  // The mapping lasts until it is collected; its pages need not.
  await filePunchHole(memoryFd, 0, size);
  closeSync(memoryFd);
  channel.close();
}

/** Only the end of the bridge stops every kind of call. The agent then has the handles closed. */
function exitIfAbandoned(): void {
  const all = [...channels];
  if (all.every(({ isEnded }) => isEnded) && all.some(({ inFlight }) => inFlight > 0)) process.exit(0);
}

const NO_BYTES = Buffer.alloc(0);

/** The end of a socket is read only after the calls that its process has left in it. An empty write shows it before them. */
function isPeerGone(fd: number): boolean {
  try {
    writeSync(fd, NO_BYTES);
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPIPE';
  }
}

class Channel {
  /** No more calls arrive, and none is in flight. */
  readonly drained: Promise<void>;
  isEnded = false;
  inFlight = 0;
  private readonly socket: Socket;
  private onDrained = (): void => undefined;
  private replies: number[] = [];

  constructor(
    fd: number,
    private readonly memory: SharedMemory,
    private readonly session: Session,
  ) {
    this.drained = new Promise((resolve) => (this.onDrained = resolve));
    // Each offset is sent on its own, and the buffer holds a whole number of them, so no read ends inside one.
    const buffer = Buffer.alloc(OFFSET_BYTES * OFFSETS_PER_READ);
    const callback = (length: number): boolean => {
      if (isPeerGone(fd)) return true;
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
    // A retry could otherwise overwrite what the next run of the program has written.
    exitIfAbandoned();
    if (this.inFlight > 0) this.session.cancel();
    this.flush();
  };
}
