import { ComponentFlag, DaosError, objectIdToString, type UnitOid, type Uuid } from '@daos/common';
import { getLogger } from '@daos/gurt';
import { rangeOfDkey } from '@daos/object/internal';
import type { ShardPlace } from '@daos/placement';

import { isUnreadable, type VerifiedContainer } from '../scrub/target/pool_verifier.js';
import { scrubberOf } from '../scrub/target/serve.js';
import { readableGroup } from './placement_plan.js';
import type { RunContext } from './run_context.js';
import { flavoursOf } from './serve_reads.js';

/** Beyond that, one verification of the whole shard costs less. */
const DKEYS_MAX = 256;

const log = getLogger('rebuild');

/** The dkeys that a copy has read from its sources. */
export class CopiedDkeys {
  /** Undefined: all. */
  keys: Uint8Array[] | undefined = [];
  /** What this target had kept has proved wrong, so nothing of it may stay. */
  replacesAll = false;
  /** The shard keeps what it had, so it equals no source, and only its checksums are verified. */
  onlyAdds = false;
  /** Those that such a copy has read. */
  readonly sources = new Set<ShardPlace>();

  add(dkeys: readonly Uint8Array[] | undefined): void {
    if (dkeys && this.keys && this.keys.length + dkeys.length <= DKEYS_MAX) this.keys.push(...dkeys.map((key) => Uint8Array.from(key)));
    else this.keys = undefined;
  }
}

/** Verifies the shards that a run has filled, before it can finish: only then does the pool give up the copies that they replace. */
export class CopyVerifier {
  private readonly containers = new Map<Uuid, Promise<VerifiedContainer | undefined>>();

  constructor(private readonly context: RunContext) {}

  /**
   * Reads back the shard; of one that has only caught up with a short absence, what was copied. Corrupt chunks are repaired from the group.
   * False if it is wrong and has to be copied again. After that, DER_MISMATCH if its source is to be deleted. Any other finding is
   * reported, and the run goes on.
   */
  async verify(uuid: Uuid, unit: UnitOid, { keys, replacesAll, onlyAdds, sources }: CopiedDkeys): Promise<boolean> {
    const { xs, settings, placement, signal, self } = this.context;
    const container = await this.container(uuid);
    if (!container) return true;
    const replaces = readableGroup(placement, unit, container).some(({ shard }) => shard === unit.shard);
    const isCatchingUp = !replaces && ((settings.map.targetOf(self.rank, self.target)?.flags ?? 0) & ComponentFlag.DOWN2UP) !== 0;
    const successor = { isCompared: !onlyAdds, mayBeCopiedAgain: !replacesAll, departing: [...sources] };
    const job = { container, unit, successor, isUrgent: true, signal, skips: (_: unknown, error: unknown) => isUnreadable(error) };
    for (const range of keys && isCatchingUp ? keys.map((dkey) => rangeOfDkey(dkey, flavoursOf(unit.oid))) : [{}]) {
      const { isSuccessorWrong, finding, repaired } = await scrubberOf(xs, settings.pool).verifier.verify({ ...job, ...range });
      // Its own damage may be beyond repair. If there is something to repair every time, the repairs do not last.
      if (!(onlyAdds ? repaired > 0 && finding : isSuccessorWrong)) continue;
      const detail = `the new shard of object ${objectIdToString(unit.oid)} is wrong: ${finding?.detail}`;
      if (replacesAll && (replaces || onlyAdds)) throw new DaosError('MISMATCH', detail);
      if (replacesAll) continue;
      log.warn(`${detail}; copying all of it again`);
      return false;
    }
    return true;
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
