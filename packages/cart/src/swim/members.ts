import type { Random } from '@daos/gurt';

import { removeAt } from './deadlines.js';
import { SwimStatus, type SwimState, type SwimUpdate } from './message.js';

/**
 * All other members as this one knows them, and the order in which they are pinged. What is known of one is an object that never
 * changes: it comes out of a message and goes into others as it is, so that news is told from what is known at a glance.
 */
export class Members {
  /** By rank: ranks are given out from 0 on. */
  private readonly known: (SwimUpdate | undefined)[] = [];
  /** One-way delays of members, as far as this one has measured any: within a machine room they are below 1 ms, which counts as 0. */
  private readonly delaysMs = new Map<number, number>();
  private readonly order: number[] = [];
  private next = 0;
  /** Those that are DEAD, and the place of the one that was told of last. */
  private readonly dead: number[] = [];
  private toldDead = 0;

  constructor(private readonly random: Random) {}

  get size(): number {
    return this.order.length;
  }

  get(rank: number): SwimState | undefined {
    return this.known[rank]?.state;
  }

  update(rank: number): SwimUpdate | undefined {
    return this.known[rank];
  }

  ranks(): readonly number[] {
    return this.order;
  }

  /** Takes over what somebody says of a member. */
  set(update: SwimUpdate): void {
    const {
      rank,
      state: { status },
    } = update;
    const isKnownDead = this.get(rank)?.status === SwimStatus.DEAD;
    if (isKnownDead && status !== SwimStatus.DEAD) this.isDeadNoMore(rank);
    this.known[rank] = update;
    if (!isKnownDead && status === SwimStatus.DEAD) this.dead.push(rank);
  }

  /** One that is DEAD, another one each time. */
  nextDead(): SwimUpdate | undefined {
    if (this.dead.length === 0) return undefined;
    this.toldDead = (this.toldDead + 1) % this.dead.length;
    return this.known[this.dead[this.toldDead] as number];
  }

  get deadCount(): number {
    return this.dead.length;
  }

  anyDead(): number | undefined {
    return this.dead[this.random.below(this.dead.length)];
  }

  delayMs(rank: number): number {
    return this.delaysMs.get(rank) ?? 0;
  }

  measured(rank: number, delayMs: number): void {
    if (delayMs > 0) this.delaysMs.set(rank, delayMs);
    else if (this.delaysMs.size > 0) this.delaysMs.delete(rank);
  }

  /** Adds members; the order is shuffled anew. */
  add(added: readonly SwimUpdate[]): void {
    for (const update of added) {
      this.known[update.rank] = update;
      this.order.push(update.rank);
    }
    this.shuffle();
  }

  remove(rank: number): void {
    const index = this.order.indexOf(rank);
    if (index < 0) return;
    if (this.get(rank)?.status === SwimStatus.DEAD) this.isDeadNoMore(rank);
    this.known[rank] = undefined;
    this.delaysMs.delete(rank);
    this.order.splice(index, 1);
    if (index < this.next) this.next--;
  }

  /** The next one in the round that is not DEAD. Every one of them comes once per round. */
  nextTarget(): number | undefined {
    for (let tries = this.order.length; tries > 0; tries--) {
      if (this.next >= this.order.length) this.next = 0;
      const rank = this.order[this.next++];
      if (rank !== undefined && this.get(rank)?.status !== SwimStatus.DEAD) return rank;
    }
    return undefined;
  }

  /** Up to `count` ALIVE ones, by chance. */
  helpers(count: number, except: number): number[] {
    const chosen: number[] = [];
    const start = this.random.below(Math.max(1, this.order.length));
    for (let i = 0; i < this.order.length && chosen.length < count; i++) {
      const rank = this.order[(start + i) % this.order.length];
      if (rank !== undefined && rank !== except && this.get(rank)?.status === SwimStatus.ALIVE) chosen.push(rank);
    }
    return chosen;
  }

  /** Members that are ALIVE or SUSPECT. */
  countLive(): number {
    const isLive = (rank: number): boolean => {
      const status = this.get(rank)?.status;
      return status === SwimStatus.ALIVE || status === SwimStatus.SUSPECT;
    };
    return this.order.filter(isLive).length;
  }

  /** Mean of the delays that were measured; 0 when none was. */
  averageDelayMs(): number {
    let sum = 0;
    for (const delayMs of this.delaysMs.values()) sum += delayMs;
    return sum / Math.max(1, this.delaysMs.size);
  }

  private isDeadNoMore(rank: number): void {
    removeAt(this.dead, this.dead.indexOf(rank));
  }

  private shuffle(): void {
    const { order } = this;
    for (let i = order.length - 1; i > 0; i--) {
      const j = this.random.below(i + 1);
      const [a, b] = [order[i], order[j]];
      if (a !== undefined && b !== undefined) [order[i], order[j]] = [b, a];
    }
    this.next = 0;
  }
}
