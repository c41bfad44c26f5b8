import { objectIdToKey, type ObjectId, type Uuid } from '@daos/common';

import { LEASE_MS_MAX, type ObjHead } from '../../rpc.js';
import { REMEMBERED_MS, type ModifiedPart } from './grants.js';

/** The first lease of a roster. Later ones are longer by its age: others who come at once, as the ranks of a job do, wait little. */
const FIRST_MS = 25;
/** Rosters that one target watches. */
export const ROSTERS_MAX = 1 << 16;

/** Who keeps a roster, and since when by its clock; or who modifies, and when that began. */
export type Author = Pick<ObjHead, 'container' | 'dtiClient' | 'dtiHlc'>;

interface Watched {
  readonly keeper: Author;
  readonly sinceMs: number;
  endMs: number;
  /** Somebody has come with a modification that the roster may not know. */
  isDisturbed: boolean;
}

/**
 * The rosters that one target watches: while the lease of one lasts, only its keeper modifies the object. The first modification of another client
 * waits for that, and is the end of its leases. It keeps no clock and sends nothing.
 */
export class RosterGrants {
  private readonly containers = new Map<Uuid, Map<bigint, Watched>>();
  private count = 0;

  get isEmpty(): boolean {
    return this.containers.size === 0;
  }

  /** Whether another client keeps a roster of the object, or has modified it since this one's was checked. */
  isShared(keeper: Author, oid: ObjectId): boolean {
    const watched = this.find(keeper.container, oid);
    return watched !== undefined && (watched.isDisturbed || !isSame(watched.keeper, keeper));
  }

  /** Begins to watch a roster that has, at this moment, all dkeys of an object that is not shared. */
  watch({ container, dtiClient, dtiHlc }: Author, oid: ObjectId, nowMs: number): void {
    if (this.count >= ROSTERS_MAX || this.find(container, oid)) return;
    let objects = this.containers.get(container);
    if (!objects) this.containers.set(container, (objects = new Map<bigint, Watched>()));
    objects.set(objectIdToKey(oid), { keeper: { container, dtiClient, dtiHlc }, sinceMs: nowMs, endMs: nowMs, isDisturbed: false });
    this.count++;
  }

  /** Grants or prolongs the lease of a roster, and returns how long it lasts; 0 for one that is not watched, or shared. */
  grant(keeper: Author, oid: ObjectId, nowMs: number): number {
    const watched = this.find(keeper.container, oid);
    if (!watched || this.isShared(keeper, oid)) return 0;
    const ms = Math.min(LEASE_MS_MAX, Math.floor(FIRST_MS + nowMs - watched.sinceMs));
    watched.endMs = nowMs + ms;
    return ms;
  }

  /** Undefined when a modification may be made now. Else so many ms pass until it may. */
  waitMs(author: Author, parts: readonly ModifiedPart[], nowMs: number): number | undefined {
    let waitMs: number | undefined;
    for (const { oid } of parts) {
      const watched = this.find(author.container, oid);
      if (!watched || isListed(watched.keeper, author)) continue;
      watched.isDisturbed = true;
      if (nowMs < watched.endMs) waitMs = Math.max(waitMs ?? 0, watched.endMs - nowMs);
    }
    return waitMs;
  }

  /** Forgets rosters whose leases are long over. */
  sweep(nowMs: number): void {
    for (const [container, objects] of this.containers) {
      for (const [number, { endMs }] of objects) {
        if (nowMs < endMs + REMEMBERED_MS) continue;
        objects.delete(number);
        this.count--;
      }
      if (objects.size === 0) this.containers.delete(container);
    }
  }

  private find(container: Uuid, oid: ObjectId): Watched | undefined {
    return this.containers.get(container)?.get(objectIdToKey(oid));
  }
}

function isSame(keeper: Author, other: Author): boolean {
  return keeper.dtiClient === other.dtiClient && keeper.dtiHlc === other.dtiHlc;
}

/** What the keeper had sent before it began the roster is not in it. */
function isListed(keeper: Author, author: Author): boolean {
  return keeper.dtiClient === author.dtiClient && author.dtiHlc > keeper.dtiHlc;
}
