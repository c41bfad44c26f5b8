import type { UnitOid, Uuid } from '@daos/common';

import type { MissingShard } from './placement_plan.js';

/** A shard that another target has to fill. */
export interface ListedShard extends MissingShard {
  readonly container: Uuid;
  /** The object, as this target has it. */
  readonly unit: UnitOid;
}

/** Shards that wait to be told to one target: then the scan waits, too. */
const WAITING_MAX = 4096;
/** Shards in one answer. */
const PAGE_MAX = 512;

interface List {
  /** How many were taken out at the front. */
  first: number;
  shards: ListedShard[];
}

/** What a scan has found, by the targets that have to know it. They ask; what they have heard of is forgotten. */
export class ShardLists {
  private readonly lists = new Map<number, List>();
  private wake: (() => void) | undefined;
  private isEnded = false;
  /** All that was ever added. */
  count = 0;

  /** `announce` resolves when a target knows that there is a list for it. */
  constructor(private readonly announce: (targetId: number) => Promise<void>) {}

  /** Adds a shard; resolves when there is room for the next one. */
  async add(shard: ListedShard): Promise<void> {
    const isFirst = !this.lists.has(shard.targetId);
    const list = this.lists.get(shard.targetId) ?? { first: 0, shards: [] };
    this.lists.set(shard.targetId, list);
    list.shards.push(shard);
    this.count++;
    if (isFirst) await this.announce(shard.targetId);
    while (list.shards.length >= WAITING_MAX && !this.isEnded) await new Promise<void>((resolve) => (this.wake = resolve));
  }

  /** The scan is over, or is to end. */
  end(): void {
    this.isEnded = true;
    this.wake?.();
  }

  /** What a target does not know yet, when it knows the first `from`. */
  next(targetId: number, from: number): { readonly shards: readonly ListedShard[]; readonly isEnd: boolean } {
    const list = this.lists.get(targetId);
    if (!list) return { shards: [], isEnd: this.isEnded };
    const known = Math.max(0, from - list.first);
    if (known > 0) {
      list.shards.splice(0, known);
      list.first += known;
      this.wake?.();
    }
    const shards = list.shards.slice(0, PAGE_MAX);
    return { shards, isEnd: this.isEnded && shards.length === list.shards.length };
  }
}
