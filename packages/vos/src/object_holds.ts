import { DaosError } from '@daos/common';

/** What somebody does with an object for longer than one call. */
export type HoldKind = 'discard' | 'aggregate';

/**
 * Objects that are being discarded or aggregated: at most one of the two at a time. Writers keep out of a discard;
 * readers, and aggregation's writers, are not hindered.
 */
export class ObjectHolds {
  private readonly held = new Map<number, HoldKind>();
  /** Objects that are aggregated, and that somebody wants to discard. */
  private readonly wanted = new Set<number>();

  /** DER_BUSY when the object is held. The result ends the hold. */
  hold(objectNo: number, kind: HoldKind): () => void {
    if (kind === 'discard' && this.held.get(objectNo) === 'aggregate') this.wanted.add(objectNo);
    this.checkFree(objectNo);
    this.held.set(objectNo, kind);
    return () => {
      this.wanted.delete(objectNo);
      if (this.held.get(objectNo) === kind) this.held.delete(objectNo);
    };
  }

  /** A discard waits until the object is aggregated. */
  isWanted(objectNo: number): boolean {
    return this.wanted.has(objectNo);
  }

  /** DER_BUSY when the object is held. */
  checkFree(objectNo: number): void {
    const holder = this.held.get(objectNo);
    if (holder) throw new DaosError('BUSY', `the object is held in order to ${holder} it`);
  }

  isDiscarding(objectNo: number): boolean {
    return this.held.size > 0 && this.held.get(objectNo) === 'discard';
  }
}
