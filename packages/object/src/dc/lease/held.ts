import type { ObjectId } from '@daos/common';
import type { DcCont } from '@daos/container/dc';

import { DkeyMap } from '../../dkey_map.js';
import type { TxOperation } from '../tx/operation.js';

const SWEEP_MS = 1000;

/** What is needed here of a lease. */
interface Held {
  readonly obj: { readonly oid: ObjectId };
  readonly dkey: Uint8Array;
  readonly isHeld: boolean;
  end(): Promise<void>;
}

/** The leases that were asked for through one handle of a container. It gives them back when they are in its own way. */
export class HeldLeases {
  private readonly leases = new DkeyMap<Set<Held>>();
  private sweepMs = 0;

  add(lease: Held): void {
    this.sweep();
    const { obj, dkey } = lease;
    const others = this.leases.get(obj.oid, dkey);
    if (others) others.add(lease);
    else this.leases.set(obj.oid, dkey, new Set([lease]));
  }

  /** Gives back those that these modifications would wait for; undefined: there are none. */
  giveWayTo(modifications: readonly TxOperation[]): Promise<unknown> | undefined {
    if (this.leases.isEmpty) return undefined;
    const ending: Promise<void>[] = [];
    for (const { obj, dkey } of modifications) {
      for (const leases of this.leases.touchedBy(obj.oid, dkey)) for (const lease of leases) if (lease.isHeld) ending.push(lease.end());
    }
    return ending.length > 0 ? Promise.all(ending) : undefined;
  }

  private sweep(): void {
    const nowMs = performance.now();
    if (nowMs < this.sweepMs) return;
    this.sweepMs = nowMs + SWEEP_MS;
    this.leases.keep((leases) => {
      for (const lease of leases) if (!lease.isHeld) leases.delete(lease);
      return leases.size > 0;
    });
  }
}

const heldLeases = new WeakMap<DcCont, HeldLeases>();

export function heldLeasesOf(cont: DcCont): HeldLeases {
  let held = heldLeases.get(cont);
  if (!held) heldLeases.set(cont, (held = new HeldLeases()));
  return held;
}
