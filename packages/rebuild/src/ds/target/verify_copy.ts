import { ComponentStatus, DaosError, objectIdToString, type UnitOid, type Uuid } from '@daos/common';
import { isReturning } from '@daos/common/internal';
import { rangeOfDkey } from '@daos/object/internal';

import { isUnreadable, type VerifiedContainer } from '../scrub/target/pool_verifier.js';
import { scrubberOf } from '../scrub/target/serve.js';
import { isUnreplicated, readableGroup } from './placement_plan.js';
import type { RunContext } from './run_context.js';
import { flavoursOf } from './serve_reads.js';

/** Beyond that, one verification of the whole shard costs less. */
const DKEYS_MAX = 256;

/** The dkeys that a copy has read from its sources. */
export class CopiedDkeys {
  /** Undefined: all. */
  keys: Uint8Array[] | undefined = [];

  add(dkeys: readonly Uint8Array[] | undefined): void {
    if (dkeys && this.keys && this.keys.length + dkeys.length <= DKEYS_MAX) this.keys.push(...dkeys.map((key) => Uint8Array.from(key)));
    else this.keys = undefined;
  }
}

/** Verifies the shards that a run has filled, before it can finish: only then does the pool give up the copies that they replace. */
export class CopyVerifier {
  private readonly containers = new Map<Uuid, Promise<VerifiedContainer | undefined>>();
  /** The only replica of such a target is added to what others have written meanwhile, so it equals no single source. */
  private readonly isAnyReturning: boolean;

  constructor(private readonly context: RunContext) {
    this.isAnyReturning = context.settings.map.targetsByStatus(ComponentStatus.UP).some(isReturning);
  }

  /**
   * Reads back what was copied, and all of the shard if it replaces one that is still in service. Corrupt chunks are repaired from the
   * group. DER_MISMATCH if it lacks what the shard that it replaces has. Any other finding is reported, and the run goes on.
   */
  async verify(uuid: Uuid, unit: UnitOid, { keys }: CopiedDkeys): Promise<void> {
    const { xs, settings, placement, signal } = this.context;
    const container = await this.container(uuid);
    if (!container) return;
    const replaces = readableGroup(placement, unit, container).some(({ shard }) => shard === unit.shard);
    const successor = { isCompared: !(this.isAnyReturning && isUnreplicated(unit)) };
    const job = { container, unit, successor, isUrgent: true, signal, skips: (_: unknown, error: unknown) => isUnreadable(error) };
    for (const range of keys && !replaces ? keys.map((dkey) => rangeOfDkey(dkey, flavoursOf(unit.oid))) : [{}]) {
      const { isSuccessorWrong, finding } = await scrubberOf(xs, settings.pool).verifier.verify({ ...job, ...range });
      if (!isSuccessorWrong) continue;
      throw new DaosError(
        'MISMATCH',
        `the new shard of object ${objectIdToString(unit.oid)} is not equal to the old one: ${finding?.detail}`,
      );
    }
  }

  private container(uuid: Uuid): Promise<VerifiedContainer | undefined> {
    const { context, containers } = this;
    let found = containers.get(uuid);
    if (!found) {
      found = context.askService(() => scrubberOf(context.xs, context.settings.pool).verifier.container(uuid));
      containers.set(uuid, found);
      found.catch(() => containers.delete(uuid));
    }
    return found;
  }
}
