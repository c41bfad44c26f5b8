import { watchReadable, type FabricEndpoint } from '@daos/native/internal';

import type { Address } from '../../connection/address.js';
import { expectMessage } from '../../connection/busy_poll.js';
import { SILENCE_MS_MAX, UNACKNOWLEDGED_MS_MAX } from '../../limits.js';
import type { Channel, ChannelReceiver } from '../provider.js';
import { Inbox } from './inbox.js';
import { Tag } from './message.js';
import { Outbox } from './outbox.js';
import { PostQueue } from './post_queue.js';

const TICK_MS = 5000;
/** No descriptor reports that a provider has resources again. */
const POST_RETRY_MS = 1;
/** Polls of one channel before the thread's other work gets a turn. */
const POLLS_MAX = 8;
/** Pairs of tag and length, for all channels of the thread. */
const COMPLETIONS = new Uint32Array(2 * (Tag.READ + 1));

export interface Handshake {
  /** Whether the channel keeps the process alive. */
  readonly keepsAlive: boolean;
  connected(channel: FabricChannel): void;
  failed(error: Error): void;
  /** The endpoint has been released, before or after `connected`. */
  closed?(): void;
}

/**
 * A channel on a connected endpoint of libfabric. A transfer that has begun ends only by completing or by closing the endpoint, so
 * borrowed memory is returned after one of the two. Any error closes the endpoint.
 */
export class FabricChannel implements Channel {
  readonly component = undefined;
  readonly exposesMemory = true;
  isDrained = false;
  private readonly receives = new PostQueue(() => this.retryLater());
  private readonly transmits = new PostQueue(() => this.retryLater());
  private retryTimer: NodeJS.Timeout | undefined;
  private readonly outbox: Outbox;
  private readonly inbox: Inbox;
  private readonly timer: NodeJS.Timeout;
  private readonly unwatch: (() => void)[] = [];
  private receiver: ChannelReceiver | undefined;
  private state: 'open' | 'closing' | 'closed' = 'open';
  /** Set while a read writes to a withdrawn landing place. */
  private landingWaiters: (() => void)[] | undefined;
  private hasBacklog = false;
  private isScheduled = false;
  /** Counted in ticks, so that a pause of this process is not held against the peer. */
  private silentMs = 0;
  private pingedAtMs: number | undefined = 0;

  /** Connects the endpoint, and owns it from now on, also if this throws. */
  constructor(
    private readonly endpoint: FabricEndpoint,
    readonly peer: Address,
    private readonly handshake: Handshake,
  ) {
    try {
      this.outbox = new Outbox(endpoint, this.transmits);
      this.inbox = new Inbox(endpoint, this.receives, this.transmits, this.outbox);
      endpoint.connect();
      this.unwatch.push(watchReadable(endpoint.eventFd, handshake.keepsAlive, () => this.takeEvents()));
    } catch (error) {
      endpoint.close();
      throw error;
    }
    this.timer = setInterval(() => this.tick(), TICK_MS).unref();
  }

  get unsentBytes(): number {
    return this.outbox.unsentBytes;
  }

  start(receiver: ChannelReceiver): void {
    this.receiver = receiver;
    this.unwatch.push(watchReadable(this.endpoint.completionFd, false, () => this.progress()));
    this.schedule();
  }

  send(blocks: readonly Uint8Array[]): void {
    if (this.state !== 'open') return;
    this.outbox.add(blocks);
    try {
      this.outbox.post();
    } catch (error) {
      this.fail(error as Error);
    }
    this.hasBacklog ||= this.unsentBytes > 0;
  }

  afterSent(done: () => void): void {
    if (this.unsentBytes > 0) this.outbox.wait(done);
    else queueMicrotask(done);
  }

  leaveLanding(): boolean {
    if (this.inbox.isLanding) this.landingWaiters ??= [];
    return !this.inbox.isLanding;
  }

  afterLanding(done: () => void): void {
    if (this.landingWaiters) this.landingWaiters.push(done);
    else done();
  }

  pause(): void {
    this.inbox.isPaused = true;
  }

  resume(): void {
    this.inbox.isPaused = false;
    this.schedule();
  }

  close(): void {
    if (this.isClosed()) return;
    this.state = 'closed';
    clearInterval(this.timer);
    for (const unwatch of this.unwatch) unwatch();
    this.endpoint.close();
    this.handshake.closed?.();
    this.inbox.closed();
    this.outbox.closed();
    queueMicrotask(() => {
      this.outbox.notify();
      this.landingEnded();
    });
  }

  closeAfterSent(): void {
    if (this.state === 'open') this.state = 'closing';
    this.schedule();
  }

  private isClosed(): boolean {
    return this.state === 'closed';
  }

  private fail(error: Error | undefined): void {
    if (this.isClosed()) return;
    const { receiver } = this;
    queueMicrotask(() => (receiver ? receiver.close(error) : this.handshake.failed(error ?? new Error('closed by the peer'))));
    this.close();
  }

  private takeEvents(): void {
    try {
      for (let event; !this.isClosed() && (event = this.endpoint.nextEvent());) {
        if (event === 'connected') {
          this.heard();
          this.handshake.connected(this);
        } else {
          // the peer's last messages are in another queue
          this.progress();
          this.fail(undefined);
        }
      }
    } catch (error) {
      this.fail(error as Error);
    }
  }

  private schedule(): void {
    if (this.isScheduled) return;
    this.isScheduled = true;
    setImmediate(() => {
      this.isScheduled = false;
      this.progress();
    });
  }

  private retryLater(): void {
    this.retryTimer ??= setTimeout(() => {
      this.retryTimer = undefined;
      this.progress();
    }, POST_RETRY_MS);
  }

  private progress(): void {
    const { receiver } = this;
    if (!receiver || this.isClosed()) return;
    try {
      for (let polls = 0; polls < POLLS_MAX; polls++) {
        this.takeCompletions(receiver);
        this.inbox.deliver(receiver);
        if (!this.isClosed()) this.sendMore(receiver);
        if (this.isClosed()) return;
        if (this.endpoint.mayWait()) return this.inbox.isLanding || this.hasBacklog ? expectMessage() : undefined;
      }
      this.schedule();
    } catch (error) {
      this.fail(error as Error);
    }
  }

  private takeCompletions(receiver: ChannelReceiver): void {
    const count = this.endpoint.poll(COMPLETIONS);
    for (let i = 0; i < count && !this.isClosed(); i++) {
      const tag = COMPLETIONS[2 * i] as number;
      this.isDrained = i === count - 1;
      if (tag < Tag.FIRST_SEND) {
        this.heard();
        this.inbox.received(tag, COMPLETIONS[2 * i + 1] as number, receiver);
      } else if (tag === Tag.READ) {
        this.heard();
        this.inbox.readCompleted(receiver);
        this.landingEnded();
      } else {
        this.outbox.completed(tag);
      }
    }
  }

  private sendMore(receiver: ChannelReceiver): void {
    this.receives.retry();
    this.transmits.retry();
    this.outbox.post();
    this.outbox.notify();
    if (this.state === 'closing' && this.outbox.isIdle) this.close();
    if (this.state !== 'open' || !this.hasBacklog || this.unsentBytes > 0) return;
    this.hasBacklog = false;
    receiver.onDrain();
  }

  private landingEnded(): void {
    const waiters = this.landingWaiters ?? [];
    this.landingWaiters = undefined;
    for (const done of waiters) done();
  }

  private heard(): void {
    this.silentMs = 0;
    this.pingedAtMs = undefined;
    this.outbox.hasSent = false;
  }

  /** libfabric does not notice a peer that has vanished, which would keep the memory of its transfers for ever. */
  private tick(): void {
    this.silentMs += TICK_MS;
    if (this.pingedAtMs !== undefined) {
      if (this.silentMs - this.pingedAtMs >= UNACKNOWLEDGED_MS_MAX) this.fail(new Error('the peer does not respond'));
    } else if (this.outbox.hasSent || this.hasBacklog || this.inbox.isLanding || this.silentMs >= SILENCE_MS_MAX) {
      this.pingedAtMs = this.silentMs;
      this.outbox.demandMessage(true);
      this.progress();
    }
  }
}
