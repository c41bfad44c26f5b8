import type { Epoch, EpochRange, UnitOid } from '@daos/common';
import { assert } from '@daos/gurt';

/**
 * An object that is being copied to this shard while clients modify it. Its state here may be incomplete or outdated, so modifications
 * must not depend on it. See docs/migration.md.
 */
export class Fill {
  private hasOlderState = false;
  private deferred: EpochRange | undefined;

  /** `doubtedTo`: the newest epoch at which the logs here may lack a punch. */
  constructor(private doubtedTo: Epoch) {}

  /** The oldest creation on which an update at `epoch` can rely. Without one that new, the update logs its own. */
  trustedFrom(epoch: Epoch): Epoch {
    return this.doubtedTo < epoch ? this.doubtedTo + 1n : epoch;
  }

  /** True until the shard can derive the effects that depend on older state. */
  get isDeferring(): boolean {
    return !this.hasOlderState;
  }

  /** A modification at `epoch` may have an effect that only the source can derive. */
  defer(epoch: Epoch): void {
    assert(this.isDeferring, 'no effect is deferred after the older state has been copied');
    const { lo, hi } = this.deferred ?? { lo: epoch, hi: epoch };
    this.deferred = { lo: epoch < lo ? epoch : lo, hi: epoch > hi ? epoch : hi };
    if (epoch > this.doubtedTo) this.doubtedTo = epoch;
  }

  /** The older state has been copied. Returns the epochs of the deferred effects. */
  stopDeferring(): EpochRange | undefined {
    assert(this.isDeferring, 'the older state is copied in one pass');
    this.hasOlderState = true;
    return this.deferred;
  }
}

/** The objects of a container that are being filled. In memory only: a copy that is interrupted starts over. */
export class Fills {
  private readonly running = new Map<string, { readonly fill: Fill; readonly ended: Promise<unknown> }>();

  of(oid: UnitOid): Fill | undefined {
    return this.running.size === 0 ? undefined : this.running.get(nameOf(oid))?.fill;
  }

  /** Runs a copy after any other of the same object has ended. `newestWrite` is read when the fill begins. */
  async run<T>(oid: UnitOid, newestWrite: () => Epoch, copy: (fill: Fill, newestWrite: Epoch) => Promise<T>): Promise<T> {
    const name = nameOf(oid);
    for (let other; (other = this.running.get(name));) await other.ended;
    const newest = newestWrite();
    const fill = new Fill(newest);
    const copied = copy(fill, newest).finally(() => this.running.delete(name));
    this.running.set(name, { fill, ended: copied.catch(() => undefined) });
    return copied;
  }
}

function nameOf({ oid: { hi, lo }, shard, layoutVersion }: UnitOid): string {
  return `${hi}.${lo}.${shard}.${layoutVersion}`;
}
