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

type Role = Pick<Holder, 'isInService' | 'isDeparting'>;

/** Finds and reads the other places that may have the bytes of a shard's values. */
export class Holders {
  private readonly silentUntilMs = new LruMap<number, number>(SILENT_MAX);
  private former: { readonly version: number; readonly placements: readonly Placement[] } | undefined;

  constructor(
    private readonly xs: TargetXstream,
    private readonly pool: Uuid,
    private readonly signal: AbortSignal,
  ) {}

  /** The group in service, then the `departing` places, those that are being filled, and those that excluded targets had. */
  of(placement: Placement, container: Uuid, unit: UnitOid, faultLevel: number, departing: readonly ShardPlace[]): Holder[] {
    const { xs } = this;
    const { oid, shard, layoutVersion } = unit;
    const serving = readableGroup(placement, unit, { faultLevel });
    const group = Math.trunc(shard / objectIdClass(oid).groupSize);
    const filling = placement.placeGroup(oid, group, { faultLevel, layoutVersion, forClients: true });
    const former = this.formerPlacements(placement.map).flatMap((one) => readableGroup(one, unit, { faultLevel }));
    const seen = new Set([nameOf({ rank: xs.engine.rank, target: xs.target, shard })]);
    return [...serving, ...departing, ...filling, ...former].flatMap((place) => {
      const name = nameOf(place);
      if (place.shard < 0 || seen.has(name)) return [];
      seen.add(name);
      const isDeparting = departing.some((one) => nameOf(one) === name);
      return this.holderAt(place, container, unit, { isInService: serving.includes(place), isDeparting });
    });
  }

  private holderAt({ rank, target, shard, targetId }: ShardPlace, container: Uuid, unit: UnitOid, role: Role): Holder {
    const mayBeSkipped = !role.isInService && !role.isDeparting;
    const { xs, pool, signal, silentUntilMs } = this;
    return {
      shard,
      ...role,
      async read(dkey, epr, anchor) {
        if (mayBeSkipped && performance.now() < (silentUntilMs.get(targetId) ?? 0)) throw new DaosError('UNREACH', `rank ${rank} is away`);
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

function nameOf({ rank, target, shard }: Pick<ShardPlace, 'rank' | 'target' | 'shard'>): string {
  return `${rank} ${target} ${shard}`;
}
