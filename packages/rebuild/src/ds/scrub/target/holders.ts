import { targetTag } from '@daos/cart';
import { ComponentStatus, DaosError, PoolMap, Retry, objectIdClass, type PoolComponent, type UnitOid, type Uuid } from '@daos/common';
import type { TargetXstream } from '@daos/engine';
import { LruMap } from '@daos/gurt';
import type { Holder } from '@daos/object/internal';
import { OBJ_HISTORY_READ } from '@daos/object/rpc';
import { poolPlacement, type Placement, type ShardPlace } from '@daos/placement';

import { partOf } from '../../reconcile/calls.js';
import { readableGroup } from '../../target/placement_plan.js';

const TIMEOUT_MS = 10_000;
const PART_BYTES = 1024 * 1024;
/** A target out of service that has not replied is not asked again for so long. */
const SILENT_MS = 60_000;
const SILENT_MAX = 1024;
const { DOWN, DOWNOUT, UPIN } = ComponentStatus;

/** Finds and reads the other places that may have the bytes of a shard's values. */
export class Holders {
  private readonly silentUntilMs = new LruMap<number, number>(SILENT_MAX);
  private former: { readonly version: number; readonly placements: readonly Placement[] } | undefined;

  constructor(
    private readonly xs: TargetXstream,
    private readonly pool: Uuid,
    private readonly signal: AbortSignal,
  ) {}

  /** The group in service, then the places that are being filled, and those that excluded targets had. */
  of(placement: Placement, container: Uuid, unit: UnitOid, faultLevel: number): Holder[] {
    const { xs } = this;
    const { oid, shard, layoutVersion } = unit;
    const serving = readableGroup(placement, unit, { faultLevel });
    const group = Math.trunc(shard / objectIdClass(oid).groupSize);
    const filling = placement.placeGroup(oid, group, { faultLevel, layoutVersion, forClients: true });
    const former = this.formerPlacements(placement.map).flatMap((one) => readableGroup(one, unit, { faultLevel }));
    const seen = new Set([`${xs.engine.rank} ${xs.target} ${shard}`]);
    return [...serving, ...filling, ...former].flatMap((place) => {
      const name = `${place.rank} ${place.target} ${place.shard}`;
      if (place.shard < 0 || seen.has(name)) return [];
      seen.add(name);
      return this.holderAt(place, container, unit, serving.includes(place));
    });
  }

  private holderAt({ rank, target, shard, targetId }: ShardPlace, container: Uuid, unit: UnitOid, isInService: boolean): Holder {
    const { xs, pool, signal, silentUntilMs } = this;
    return {
      shard,
      isInService,
      async read(dkey, epr, anchor) {
        if (!isInService && performance.now() < (silentUntilMs.get(targetId) ?? 0)) throw new DaosError('UNREACH', `rank ${rank} is away`);
        const input = { pool, container, ...unit, shard, dkey, ...epr, withoutData: false, bytesMax: PART_BYTES, anchor };
        try {
          const { output, data } = await xs.cart.call({ rank, tag: targetTag(target) }, OBJ_HISTORY_READ, input, {
            timeoutMs: TIMEOUT_MS,
            signal,
          });
          return { ...partOf(output.sizes, data), records: 0, bytes: 0, ...(output.next && { next: output.next }) };
        } catch (error) {
          if (Retry.isUnreachable(error)) silentUntilMs.set(targetId, performance.now() + SILENT_MS);
          throw error;
        }
      },
    };
  }

  /** Before the failures that are not rebuilt yet, and before all. */
  private formerPlacements(map: PoolMap): readonly Placement[] {
    if (this.former?.version === map.version) return this.former.placements;
    const placements = [DOWN, DOWN | DOWNOUT]
      .filter((statuses) => map.targetsByStatus(statuses).length > 0)
      .map((statuses) => {
        const restored = (one: PoolComponent): PoolComponent => (one.status & statuses ? { ...one, status: UPIN } : one);
        return poolPlacement(PoolMap.fromComponents([...map.domains.slice(1), ...map.targets].map(restored), map.version));
      });
    this.former = { version: map.version, placements };
    return placements;
  }
}
