import type { Random } from '@daos/gurt';

import { EventKind } from './event_queue.js';
import type { SimProcess } from './process.js';
import type { Scheduler } from './scheduler.js';

/** How messages fare on a link from one process to another. Chances are 0..1. */
export interface LinkShape {
  /** Shortest latency. Above it the latency is distributed exponentially. */
  readonly latencyMinMs: number;
  readonly latencyMeanMs: number;
  readonly loss: number;
  readonly duplicate: number;
  /** Chance to be held back so that later messages overtake. Else a link keeps the order. */
  readonly reorder: number;
  /** Bandwidth: a message of b bytes takes b / bytesPerMs more. */
  readonly bytesPerMs: number;
}

export const LINK_DEFAULT: LinkShape = {
  latencyMinMs: 0.05,
  latencyMeanMs: 0.2,
  loss: 0,
  duplicate: 0,
  reorder: 0,
  bytesPerMs: Infinity,
};

/** A change for the worse on some links, for a time. Those that apply to a link add up. */
export interface LinkCondition {
  /** Whether it concerns messages from one process to another (ids). */
  applies(from: number, to: number): boolean;
  /** Nothing passes. */
  readonly isCut?: boolean;
  readonly loss?: number;
  readonly duplicate?: number;
  readonly reorder?: number;
  /** Factor on the latency. */
  readonly slowBy?: number;
}

export interface SendOptions {
  /** Size on the wire, for links with a bandwidth. Default 0. */
  readonly bytes?: number;
  /** Called at the sender, after a round trip, when the target was down: its host refuses the connection. */
  readonly onRefused?: () => void;
}

/** A message that is held back comes later by up to this many mean latencies. */
const REORDER_SPAN = 20;
/** Messages of a link that keeps the order arrive this far apart at least: those of one instant have none. */
const ORDER_GAP_MS = 1e-6;

/** The links of one process on which messages are on their way, and when the last of each arrives. */
class BusyLinks {
  private readonly targets: number[] = [];
  private readonly lastMs: number[] = [];
  /** So many places are in use: there are few, and none when all messages have arrived. */
  private count = 0;
  allUntilMs = -Infinity;

  /** When a message arrives that is sent now and would do so at `atMs`: no earlier than the one before it. */
  arrival(nowMs: number, to: number, atMs: number): number {
    if (this.allUntilMs < nowMs) this.count = 0;
    let place = 0;
    while (place < this.count && this.targets[place] !== to) place++;
    const arrivalMs = place < this.count ? Math.max((this.lastMs[place] as number) + ORDER_GAP_MS, atMs) : atMs;
    if (place === this.count) this.count++;
    this.targets[place] = to;
    this.lastMs[place] = arrivalMs;
    if (arrivalMs > this.allUntilMs) this.allUntilMs = arrivalMs;
    return arrivalMs;
  }
}

/** The network between all processes. Every pair has two links, one per direction. */
export class SimNetwork<M> {
  /** Links that are shaped on their own. */
  private readonly shapes = new Map<number, LinkShape>();
  /** By sender. */
  private readonly busy: BusyLinks[] = [];
  private conditions: readonly LinkCondition[] = [];
  /** Messages sent, delivered and lost so far; a duplicate is delivered twice. */
  readonly stats = { sent: 0, delivered: 0, lost: 0 };

  /** @param copy makes the receiver's own message, so that processes share no memory. */
  constructor(
    private readonly scheduler: Scheduler,
    private readonly random: Random,
    private shape: LinkShape,
    private readonly copy: (message: M) => M,
  ) {}

  /** Shapes the link from one process to another, that way only. */
  setLink(from: SimProcess<M>, to: SimProcess<M>, shape: Partial<LinkShape>): void {
    this.shapes.set(linkKey(from.id, to.id), { ...this.shapeOf(from.id, to.id), ...shape });
  }

  /** Shapes all links that are not shaped on their own. */
  shapeAll(shape: Partial<LinkShape>): void {
    this.shape = { ...this.shape, ...shape };
  }

  /** When the last message that was sent so far arrives. One that a slow link has delayed holds up all behind it, also after that fault. */
  get busyUntilMs(): number {
    return this.busy.reduce((last, links) => Math.max(last, links.allUntilMs), -Infinity);
  }

  /** Puts a condition on; the returned function takes it off. */
  impose(condition: LinkCondition): () => void {
    this.conditions = [...this.conditions, condition];
    return () => {
      this.conditions = this.conditions.filter((one) => one !== condition);
    };
  }

  send(from: SimProcess<M>, to: SimProcess<M>, message: M, options?: SendOptions): void {
    this.stats.sent++;
    const shape = this.shapeOf(from.id, to.id);
    if (this.isCut(from.id, to.id) || this.isHit(this.chanceOf('loss', shape.loss, from.id, to.id))) {
      this.stats.lost++;
      return;
    }
    const latencyMs = this.latency(shape, from.id, to.id) + (options?.bytes ?? 0) / shape.bytesPerMs;
    if (!to.isUp) {
      this.stats.lost++;
      if (options?.onRefused) this.scheduler.schedule(2 * latencyMs, EventKind.REFUSE, from, to.id, options.onRefused);
      return;
    }
    this.deliver(from, to, message, shape, latencyMs);
    if (this.isHit(this.chanceOf('duplicate', shape.duplicate, from.id, to.id))) {
      this.deliver(from, to, message, shape, latencyMs + this.latency(shape, from.id, to.id));
    }
  }

  /** For protocols that retransmit: how long a packet takes that is sent now; undefined if it is lost. */
  transitMs(from: SimProcess<M>, to: SimProcess<M>): number | undefined {
    const shape = this.shapeOf(from.id, to.id);
    const isLost = this.isCut(from.id, to.id) || this.isHit(this.chanceOf('loss', shape.loss, from.id, to.id));
    return isLost ? undefined : this.latency(shape, from.id, to.id);
  }

  private deliver(from: SimProcess<M>, to: SimProcess<M>, message: M, shape: LinkShape, latencyMs: number): void {
    const isLate = this.isHit(this.chanceOf('reorder', shape.reorder, from.id, to.id));
    const delayMs = isLate ? latencyMs + this.random.next() * REORDER_SPAN * shape.latencyMeanMs : this.inOrder(from.id, to.id, latencyMs);
    const own = this.copy(message);
    this.scheduler.schedule(delayMs, EventKind.DELIVER, to, from.id, () => {
      if (!to.onMessage || this.isCut(from.id, to.id)) {
        this.stats.lost++;
        return;
      }
      this.stats.delivered++;
      to.onMessage(from, own);
    });
  }

  /** The latency of a message that does not overtake the one before it. */
  private inOrder(from: number, to: number, latencyMs: number): number {
    const { nowMs } = this.scheduler;
    const links = (this.busy[from] ??= new BusyLinks());
    return links.arrival(nowMs, to, nowMs + latencyMs) - nowMs;
  }

  private shapeOf(from: number, to: number): LinkShape {
    return (this.shapes.size > 0 ? this.shapes.get(linkKey(from, to)) : undefined) ?? this.shape;
  }

  private latency(shape: LinkShape, from: number, to: number): number {
    const tail = -Math.log(1 - this.random.next()) * (shape.latencyMeanMs - shape.latencyMinMs);
    let latencyMs = shape.latencyMinMs + Math.max(0, tail);
    for (const condition of this.conditions) {
      if (condition.slowBy !== undefined && condition.applies(from, to)) latencyMs *= condition.slowBy;
    }
    return latencyMs;
  }

  isCut(from: number, to: number): boolean {
    for (const condition of this.conditions) if (condition.isCut && condition.applies(from, to)) return true;
    return false;
  }

  /** Chance that at least one of the link's shape and its conditions strikes. */
  private chanceOf(what: 'loss' | 'duplicate' | 'reorder', base: number, from: number, to: number): number {
    if (this.conditions.length === 0) return base;
    let spared = 1 - base;
    for (const condition of this.conditions) {
      const chance = condition[what];
      if (chance !== undefined && condition.applies(from, to)) spared *= 1 - chance;
    }
    return 1 - spared;
  }

  private isHit(chance: number): boolean {
    return chance > 0 && this.random.next() < chance;
  }
}

function linkKey(from: number, to: number): number {
  return from * 0x1_0000 + to;
}
