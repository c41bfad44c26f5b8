import { assert } from '@daos/gurt';

/** What is held of an object, or of a container, besides its parts. */
const WHOLE = Symbol('all below');
type Part = string | typeof WHOLE;

/** Who holds something; few at a time, and some more than once. */
type Owners = Set<number>;

/** The held parts of one object. */
type HeldObject = Map<Part, Owners>;

/**
 * What wide transactions hold until they are decided: the dkeys that they have read or written, or whole objects. Nobody else modifies
 * these meanwhile (two-phase locking; readers do not hinder each other). It holds more than was touched, a dkey for a value, since that is
 * for milliseconds.
 *
 * `owner` is the transaction's local number. Objects and dkeys come as text that is the same for the same one.
 */
export class DtxHolds {
  private readonly objects = new Map<string, HeldObject>();
  /** Transactions from before a restart: what they have read is not known, so they hold everything. */
  private readonly ofEverything: Owners = new Set();
  /** What an owner has to give back. */
  private readonly held = new Map<number, (readonly [object: string, part: Part])[]>();

  /** False: nothing can be in anybody's way. */
  get isEmpty(): boolean {
    return this.held.size === 0 && this.ofEverything.size === 0;
  }

  /** Holds a dkey, or without one the object and all below it. */
  hold(owner: number, object: string, dkey?: string): void {
    const part = dkey ?? WHOLE;
    let parts = this.objects.get(object);
    if (!parts) this.objects.set(object, (parts = new Map()));
    let owners = parts.get(part);
    if (!owners) parts.set(part, (owners = new Set()));
    if (owners.has(owner)) return;
    owners.add(owner);
    const own = this.held.get(owner);
    if (own) own.push([object, part]);
    else this.held.set(owner, [[object, part]]);
  }

  holdEverything(owner: number): void {
    this.ofEverything.add(owner);
  }

  /** The transaction is decided. */
  release(owner: number): void {
    this.ofEverything.delete(owner);
    for (const [object, part] of this.held.get(owner) ?? []) {
      const parts = this.objects.get(object);
      const owners = parts?.get(part);
      assert(parts && owners, 'what an owner has to give back is held');
      owners.delete(owner);
      if (owners.size > 0) continue;
      parts.delete(part);
      if (parts.size === 0) this.objects.delete(object);
    }
    this.held.delete(owner);
  }

  /**
   * One of the others that hinder `owner` (0: one without a number yet) from modifying a dkey, or without one the object as a whole;
   * undefined when none does.
   */
  hinders(owner: number, object: string, dkey?: string): number | undefined {
    const of = otherThan(owner, this.ofEverything);
    if (of !== undefined) return of;
    const parts = this.objects.get(object);
    if (!parts) return undefined;
    if (dkey !== undefined) return otherThan(owner, parts.get(WHOLE)) ?? otherThan(owner, parts.get(dkey));
    for (const owners of parts.values()) {
      const other = otherThan(owner, owners);
      if (other !== undefined) return other;
    }
    return undefined;
  }
}

function otherThan(owner: number, owners: Owners | undefined): number | undefined {
  if (owners) for (const other of owners) if (other !== owner) return other;
  return undefined;
}
