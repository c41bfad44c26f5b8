import { hlcToMs, nsToHlc, type Epoch, type ObjectId, type Uuid } from '@daos/common';
import { assert } from '@daos/gurt';

import { DkeyMap } from '../../dkey_map.js';
import { LEASE_MS_MAX } from '../../rpc.js';

/** A shorter lease is over before it is of use. */
const LEASE_MS_MIN = 5;
/** So long a dkey is not leased after a modification had to wait for it: that may have to wait for others, too. */
const WANTED_MS = 2000;
/** Leases that are over are told apart for so long. Then all modifications count as too old that one of them would have refused. */
export const REMEMBERED_MS = 10_000;
/** Leases of one target, with those that are remembered. */
export const LEASES_MAX = 1 << 18;
const EPOCHS_PER_MS = nsToHlc(1_000_000n);

/** A moment on the target, by its two clocks. */
export interface Moment {
  readonly epoch: Epoch;
  /** Monotonic. */
  readonly ms: number;
}

/** What is leased. */
export interface LeasedKey {
  readonly container: Uuid;
  readonly oid: ObjectId;
  readonly dkey: Uint8Array;
}

/** What a modification changes: a dkey, or without one an object. */
export interface ModifiedPart {
  readonly oid: ObjectId;
  readonly dkey?: Uint8Array | undefined;
}

class Leased {
  /** When their leases end, by holder. */
  readonly ends = new Map<string, Moment>();
  wantedUntilMs = 0;
}

/**
 * The leases that one target has granted: no modification of the dkey gets an epoch up to the lease's last one, and none is made before
 * its time has passed. It keeps no clock and sends nothing.
 */
export class LeaseGrants {
  private readonly containers = new Map<Uuid, DkeyMap<Leased>>();
  private count = 0;
  /** Last epoch of the leases that were forgotten. */
  private forgotten: Epoch = 0n;

  get isEmpty(): boolean {
    return this.containers.size === 0;
  }

  /** False: no modification at this epoch is in the way of a lease. */
  mayHinder(epoch: Epoch): boolean {
    return this.containers.size > 0 || epoch <= this.forgotten;
  }

  /**
   * Grants or prolongs a lease of a dkey that was written at the epoch `written`, and returns its end; undefined: not now. What is young may
   * change again soon, so a lease lasts no longer than the dkey has.
   */
  grant({ container, oid, dkey }: LeasedKey, holder: string, written: Epoch, now: Moment): Moment | undefined {
    const ms = Math.min(LEASE_MS_MAX, hlcToMs(now.epoch - written));
    if (ms < LEASE_MS_MIN || this.count >= LEASES_MAX) return undefined;
    let keys = this.containers.get(container);
    if (!keys) this.containers.set(container, (keys = new DkeyMap()));
    let leased = keys.get(oid, dkey);
    if (!leased) keys.set(oid, dkey, (leased = new Leased()));
    if (now.ms < leased.wantedUntilMs) return undefined;
    const end = { epoch: now.epoch + BigInt(ms) * EPOCHS_PER_MS, ms: now.ms + ms };
    const before = leased.ends.get(holder);
    if (!before) this.count++;
    leased.ends.set(holder, before ? latest(before, end) : end);
    return end;
  }

  /** Ends a lease now: its holder has relied on it up to here, and does so no more. */
  takeBack({ container, oid, dkey }: LeasedKey, holder: string, now: Moment): void {
    const ends = this.containers.get(container)?.get(oid, dkey)?.ends;
    const end = ends?.get(holder);
    if (end) ends?.set(holder, { epoch: end.epoch < now.epoch ? end.epoch : now.epoch, ms: Math.min(end.ms, now.ms) });
  }

  /**
   * Undefined when a modification at this epoch may be made now. Else so many ms pass until one at a fresh epoch may, and what it changes
   * is not leased anew meanwhile.
   */
  waitMs(container: Uuid, parts: readonly ModifiedPart[], epoch: Epoch, now: Moment): number | undefined {
    let waitMs = epoch <= this.forgotten ? 0 : undefined;
    const keys = this.containers.get(container);
    if (!keys) return waitMs;
    for (const { oid, dkey } of parts) {
      for (const leased of keys.touchedBy(oid, dkey)) {
        for (const end of leased.ends.values()) {
          if (epoch > end.epoch && now.ms >= end.ms) continue;
          waitMs = Math.max(waitMs ?? 0, end.ms - now.ms, hlcToMs(end.epoch - now.epoch));
          leased.wantedUntilMs = Math.max(now.ms, end.ms) + WANTED_MS;
        }
      }
    }
    return waitMs;
  }

  /** Whether a client may still answer calls from a lease of the part. */
  isReliedOn(container: Uuid, { oid, dkey }: ModifiedPart, nowMs: number): boolean {
    const touched = this.containers.get(container)?.touchedBy(oid, dkey) ?? [];
    return touched.some(({ ends }) => [...ends.values()].some(({ ms }) => nowMs < ms));
  }

  /** Forgets leases that are long over. */
  sweep(nowMs: number): void {
    for (const [container, keys] of this.containers) {
      keys.keep(({ ends }) => {
        for (const [holder, end] of ends) {
          if (nowMs < end.ms + REMEMBERED_MS) continue;
          if (end.epoch > this.forgotten) this.forgotten = end.epoch;
          ends.delete(holder);
          this.count--;
        }
        return ends.size > 0;
      });
      if (keys.isEmpty) this.containers.delete(container);
    }
    assert(this.isEmpty === (this.count === 0), 'every lease is counted until it is forgotten');
  }
}

function latest(a: Moment, b: Moment): Moment {
  return { epoch: a.epoch > b.epoch ? a.epoch : b.epoch, ms: Math.max(a.ms, b.ms) };
}
