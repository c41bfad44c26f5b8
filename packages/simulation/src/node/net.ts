import { EventEmitter } from 'node:events';
import type { OnReadOpts } from 'node:net';

import type { SimProcess } from '../process.js';
import type { Simulation } from '../simulation.js';

/** As in Linux, with the limit that CaRT sets on unacknowledged data. */
const RETRANSMIT_MS = 200;
const SYN_RETRANSMIT_MS = 1000;
const UNACKNOWLEDGED_MS_MAX = 15_000;
const EPHEMERAL_PORT = 40_000;
const SLAB_BYTES = 65_536;

/** Bytes, or what ends the stream. */
type Segment = Uint8Array | 'FIN' | 'ECONNRESET' | 'ECONNREFUSED' | 'ETIMEDOUT';

/** TCP between simulated hosts: ordered streams that retransmit with back-off over the links of the simulation's network. */
export class SimInternet {
  private readonly stacks = new Map<string, TcpStack>();
  private readonly blocked = new Set<{ readonly host: SimProcess<never>; readonly port: number }>();
  private slab = new Uint8Array(0);
  private slabUsed = 0;

  constructor(readonly simulation: Simulation<never>) {}

  /** Segments share allocations. Those of `Buffer`'s pool would have offsets that depend on earlier runs. */
  copy(bytes: Uint8Array): Uint8Array {
    if (this.slabUsed + bytes.length > this.slab.length)
      [this.slab, this.slabUsed] = [new Uint8Array(Math.max(SLAB_BYTES, bytes.length)), 0];
    this.slab.set(bytes, this.slabUsed);
    return this.slab.subarray(this.slabUsed, (this.slabUsed += bytes.length));
  }

  attach(process: SimProcess<never>): TcpStack {
    const stack = new TcpStack(this, process);
    this.stacks.set(process.name, stack);
    return stack;
  }

  /** The host drops the packets for a port until the result is called. */
  block(host: SimProcess<never>, port: number): () => void {
    const rule = { host, port };
    this.blocked.add(rule);
    return () => void this.blocked.delete(rule);
  }

  stackOf(host: string): TcpStack | undefined {
    return this.stacks.get(host);
  }

  /** Undefined for a packet that is lost. */
  transitMs(from: SimProcess<never>, host: string, port: number): number | undefined {
    const to = this.stacks.get(host);
    if (!to?.hasPower) return undefined;
    for (const rule of this.blocked) if (rule.host === to.process && rule.port === port) return undefined;
    return this.simulation.network.transitMs(from, to.process);
  }
}

/** The sockets of one incarnation of a process. They belong to the kernel, so they work while it is stalled and flush after it is killed. */
export class TcpStack {
  hasPower = true;
  readonly sockets = new Set<SimSocket>();
  readonly listeners = new Map<number, { readonly enter: () => void; readonly accept: (socket: SimSocket) => void }>();
  private nextPort = EPHEMERAL_PORT;

  constructor(
    readonly internet: SimInternet,
    readonly process: SimProcess<never>,
  ) {}

  /** The module `node:net` of the thread that `enter` enters. A Unix socket can be bound, but no program has a local peer. */
  module(enter: () => void): object {
    return {
      createServer: (_options: object, accept: (socket: SimSocket) => void) => this.createServer(enter, accept),
      connect: ({ host, port, onread }: { host: string; port: number; onread?: OnReadOpts }) =>
        new SimSocket(this, enter, this.nextPort++, host, port, onread).connect(SYN_RETRANSMIT_MS),
    };
  }

  end(isPowerLoss: boolean): void {
    this.hasPower = !isPowerLoss;
    this.listeners.clear();
    for (const socket of this.sockets) socket.close();
  }

  private createServer(enter: () => void, accept: (socket: SimSocket) => void): EventEmitter {
    let bound: number | undefined;
    return Object.assign(new EventEmitter(), {
      listen: ({ port }: { port?: number }, done: () => void) => {
        bound = port;
        if (port !== undefined) this.listeners.set(port, { enter, accept });
        queueMicrotask(done);
      },
      address: () => ({ port: bound }),
      close: (done: () => void) => {
        if (bound !== undefined) this.listeners.delete(bound);
        queueMicrotask(done);
      },
    });
  }
}

/** The part of `net.Socket` that CaRT uses. The kernel's buffers have no limit. */
class SimSocket extends EventEmitter {
  readonly writableLength = 0;
  private peer: SimSocket | undefined;
  private unsent: Segment[] = [];
  private readonly received: Segment[] = [];
  private isSending = false;
  private isPaused: boolean;
  private isClosed = false;
  private isWatchingAcks = false;

  constructor(
    private readonly stack: TcpStack,
    private readonly enter: () => void,
    private readonly localPort: number,
    readonly remoteAddress: string,
    readonly remotePort: number,
    private readonly onread?: OnReadOpts,
  ) {
    super();
    this.isPaused = !onread;
    stack.sockets.add(this);
    const self = (): this => this;
    Object.assign(this, { setNoDelay: self, setKeepAlive: self, unref: self, cork: self, uncork: self, destroySoon: this.destroy });
  }

  connect(retryMs: number): this {
    const { internet, process } = this.stack;
    const [there, back] = [this.transitMs(), this.ackMs()];
    internet.simulation.after(there === undefined || back === undefined ? retryMs : there + back, () => {
      if (this.isClosed) return;
      const remote = internet.stackOf(this.remoteAddress);
      if (there === undefined || back === undefined || !remote?.hasPower) return void this.connect(2 * retryMs);
      const listener = remote.listeners.get(this.remotePort);
      if (!listener) return this.receive(['ECONNREFUSED']);
      const peer = new SimSocket(remote, listener.enter, this.remotePort, process.name, this.localPort);
      [this.peer, peer.peer] = [peer, this];
      peer.later(() => listener.accept(peer));
      this.wake(() => this.emit('connect'));
    });
    return this;
  }

  write(bytes: Uint8Array, done?: () => void): boolean {
    if (!this.isClosed && bytes.length > 0) this.send(this.stack.internet.copy(bytes));
    if (done) queueMicrotask(done);
    return true;
  }

  pause(): void {
    this.isPaused = true;
  }

  resume(): void {
    if (this.isPaused) this.later(() => this.read());
    this.isPaused = false;
  }

  destroy(): void {
    if (!this.isClosed) this.later(() => this.emit('close'));
    this.close();
  }

  /** What was written is still delivered. */
  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.stack.sockets.delete(this);
    if (this.peer) this.send('FIN');
  }

  /** Calls into the program, in an event of its own. */
  private later(run: () => void): void {
    this.stack.process.clock.setTimer(0, () => {
      this.enter();
      run();
    });
  }

  /** As `later`, but in the kernel's present event unless the process is stalled. */
  private wake(run: () => void): void {
    if (this.stack.process.stalledUntilMs > this.stack.internet.simulation.nowMs) return this.later(run);
    this.enter();
    run();
  }

  private transitMs(): number | undefined {
    return this.stack.internet.transitMs(this.stack.process, this.remoteAddress, this.remotePort);
  }

  private ackMs(): number | undefined {
    const { internet, process } = this.stack;
    return internet.transitMs(internet.simulation.processNamed(this.remoteAddress), process.name, this.localPort);
  }

  private send(segment: Segment): void {
    this.unsent.push(segment);
    if (!this.isSending) this.transmit(0, RETRANSMIT_MS);
  }

  private transmit(waitedMs: number, retryMs: number): void {
    const transitMs = this.transitMs();
    this.isSending = true;
    this.stack.internet.simulation.after(transitMs ?? Math.min(retryMs, UNACKNOWLEDGED_MS_MAX - waitedMs), () => {
      if (!this.stack.hasPower) return;
      if (transitMs !== undefined) this.arrive();
      else if (waitedMs + retryMs < UNACKNOWLEDGED_MS_MAX) this.transmit(waitedMs + retryMs, 2 * retryMs);
      else this.abort('ETIMEDOUT');
    });
  }

  private arrive(): void {
    const { peer, unsent } = this;
    [this.unsent, this.isSending] = [[], false];
    const isAcknowledged = this.ackMs() !== undefined;
    if (peer && !peer.isClosed) peer.receive(unsent);
    else if (isAcknowledged) this.abort('ECONNRESET');
    if (isAcknowledged || this.isWatchingAcks) return;
    this.isWatchingAcks = true;
    this.stack.internet.simulation.after(UNACKNOWLEDGED_MS_MAX, () => {
      this.isWatchingAcks = false;
      if (this.ackMs() === undefined) this.abort('ETIMEDOUT');
    });
  }

  /** The kernel gives the connection up, and sends nothing more. */
  private abort(code: Segment): void {
    this.peer = undefined;
    this.receive([code]);
  }

  private receive(segments: readonly Segment[]): void {
    if (this.isClosed) return;
    this.received.push(...segments);
    this.wake(() => this.read());
  }

  private read(): void {
    while (!this.isClosed && !this.isPaused) {
      const segment = this.received.shift();
      if (segment === undefined) return;
      if (typeof segment !== 'string') this.deliver(segment);
      else {
        this.destroy();
        if (segment === 'FIN') this.emit('end');
        else this.emit('error', Object.assign(new Error(`${segment} ${this.remoteAddress}:${this.remotePort}`), { code: segment }));
      }
    }
  }

  private deliver(bytes: Uint8Array): void {
    const { onread } = this;
    if (!onread) return void this.emit('data', Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length));
    for (let at = 0; at < bytes.length && !this.isClosed;) {
      const buffer = typeof onread.buffer === 'function' ? onread.buffer() : onread.buffer;
      const part = bytes.subarray(at, at + buffer.length);
      buffer.set(part);
      at += part.length;
      onread.callback(part.length, buffer);
    }
  }
}
