import type { Epoch } from '@daos/common';
import type { StorageHistory } from '@daos/rdb';

/** No rank has this number. */
const SLOT = 0xffff_fffe;

/**
 * Whether this rank has writes that its pool has lost: the others were restored from older images, and excluded it before it could tell them.
 *
 * It takes a slot among the marks of the peers, which is 1 if so.
 */
export class Divergence {
  /** The peers' marks at the start. Their new ones would erase the evidence. */
  private readonly marks: Map<number, Epoch>;

  constructor(private readonly history: Pick<StorageHistory, 'rewind' | 'witness' | 'witnessed'>) {
    this.marks = new Map(history.witnessed);
  }

  get isDiverged(): boolean {
    return this.history.witnessed.get(SLOT) === 1n;
  }

  remembered(peer: number): Epoch {
    return this.marks.get(peer) ?? 0n;
  }

  /** A peer lacks the mark that this rank remembers. True if that is news; it becomes durable with the next mark. */
  reportedBy(peer: number): boolean {
    if (this.isDiverged || !this.marks.has(peer)) return false;
    this.history.witness(SLOT, 1n);
    return true;
  }

  /** The rank's data is discarded. */
  clear(): void {
    this.marks.clear();
    if (this.isDiverged) this.history.rewind(SLOT, 0n);
  }
}
