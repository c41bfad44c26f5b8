import { DaosError, Retry, type UnitOid, type Uuid } from '@daos/common';
import { Semaphore } from '@daos/gurt';
import { RestoredShard } from '@daos/object/ds';
import type { ShardPlace } from '@daos/placement';
import type { VosExported, VosShardExport } from '@daos/vos';

import type { RunContext } from './run_context.js';
import { flavoursOf } from './serve_reads.js';

/** Objects that are computed at a time: of each a part of the keys of every source is in memory. */
const OBJECTS_MAX = 16;
/** Dkeys of all of them: of each some MiB of every source are in memory. */
const DKEYS_MAX = 8;

/** A shard that is computed from others cannot be read from one of these. */
export class SourceLost extends DaosError {
  constructor(
    readonly source: ShardPlace,
    cause: DaosError,
  ) {
    super(cause.der, cause.detail, { cause });
  }
}

/** Reads some of a shard at a source. */
export type ReadSource = (source: ShardPlace, unit: UnitOid, request: VosShardExport) => Promise<VosExported>;

/** Makes erasure-coded shards that nobody has any more. */
export class LostShards {
  private readonly objects = new Semaphore(OBJECTS_MAX);
  private readonly dkeys = new Semaphore(DKEYS_MAX);

  constructor(private readonly context: RunContext) {}

  /** Makes one shard when there is room for it. */
  inTurn(work: () => Promise<void>): Promise<void> {
    return this.objects.run(work);
  }

  /**
   * What others of its group tell of a shard: the first source is the one that has told that it is missing. Undefined when another one tells, too,
   * and it is for that one to say. Each call of the result gives a reader of its own. Reads throw `SourceLost`.
   */
  async restored(
    container: Uuid,
    unit: UnitOid,
    sources: readonly ShardPlace[],
    readSource: ReadSource,
  ): Promise<(() => RestoredShard) | undefined> {
    const { context } = this;
    const rules = await context.placeRules(container);
    if (!rules) return undefined;
    const flavours = flavoursOf(unit.oid);
    const restored = (): RestoredShard =>
      new RestoredShard({
        unit,
        flavours,
        cellRecords: rules.cellRecords,
        shards: sources.map(({ shard }) => shard),
        read: async (shard, request) => {
          const source = sources.find((place) => place.shard === shard) as ShardPlace;
          const there = { ...unit, shard };
          const retry = context.patience();
          for (;;) {
            try {
              return await readSource(source, there, { ...request, oid: there, flavours });
            } catch (error) {
              if (Retry.isSilent(error) || Retry.isDamaged(error)) throw new SourceLost(source, error as DaosError);
              await retry(error);
            }
          }
        },
        inTurn: (work) => this.dkeys.run(work),
        snapshots: async () => (await context.snapshotsOf(container)) ?? [],
      });
    const epr = { lo: 0n, hi: context.settings.epoch };
    return (await restored().hasEarlier(sources[0]?.shard ?? 0, epr)) ? undefined : restored;
  }
}
