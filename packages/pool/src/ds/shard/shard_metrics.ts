import type { Uuid } from '@daos/common';
import { telemetry } from '@daos/gurt';
import type { AggregateStatistics, GcSlice, VosPool } from '@daos/vos';

type CountingVos = Pick<VosPool, 'query' | 'gcStatistics' | 'aggregateStatistics' | 'objectCacheHits'>;

/** Metrics of a pool's shard that VOS counts itself: they are asked for when metrics are read, and cost nothing else. */
export class ShardMetrics {
  /** Ends it; the metrics go with the pool's others. */
  readonly stop: () => void;

  constructor(
    private readonly pool: Uuid,
    private readonly target: number,
    private readonly vos: CountingVos,
  ) {
    this.refresh();
    this.stop = telemetry.onRead(() => {
      this.refresh();
    });
  }

  private refresh(): void {
    const { scm, nvme, vea } = this.vos.query();
    for (const [tier, name, { totalBytes, freeBytes }] of [
      ['scm', 'SCM', scm],
      ['nvme', 'NVME', nvme],
    ] as const) {
      this.gauge(`vos_space/${tier}_total`, `${name} space total`, totalBytes, 'bytes');
      this.gauge(`vos_space/${tier}_used`, `${name} space used`, totalBytes - freeBytes, 'bytes');
    }
    if (vea) this.showBlocks(vea.statistics);
    const { conts, objs, dkeys, akeys, singvs, recxs } = this.vos.gcStatistics();
    const removed = {
      cont: [conts, 'containers'],
      obj: [objs, 'objects'],
      dkey: [dkeys, 'dkeys'],
      akey: [akeys, 'akeys'],
      ev: [recxs, 'ev'],
      sv: [singvs, 'sv'],
    } as const;
    for (const [kind, [count, words]] of Object.entries(removed)) this.counter(`vos_gc/${kind}_del`, `GC ${words} deleted`, count);
    this.showAggregation(this.vos.aggregateStatistics());
    this.counter('vos_cache/obj_hit', 'Object cache hit', this.vos.objectCacheHits(), 'hits');
  }

  private showAggregation({ objs, dkeys, akeys, ...counts }: AggregateStatistics): void {
    const show = (name: string, description: string, count: number, unit?: string): void => {
      this.counter(`vos_aggregation/${name}`, description, count, unit);
    };
    for (const [kind, { scanned, skipped, deleted }] of Object.entries({ obj: objs, dkey: dkeys, akey: akeys })) {
      show(`${kind}_scanned`, `scanned ${kind}s`, scanned);
      show(`${kind}_skipped`, `skipped ${kind}s`, skipped);
      show(`${kind}_deleted`, `deleted ${kind}s`, deleted);
    }
    show('deleted_sv', 'deleted single values', counts.singvs);
    show('deleted_ev', 'deleted array values', counts.recxs);
    show('merged_recs', 'total merged recs', counts.mergedRecs);
    show('merged_size', 'total merged size', counts.mergedBytes, 'bytes');
    show('csum_errors', 'CSUM errors', counts.checksumErrors);
    show('uncommitted', 'uncommitted entries', counts.uncommitted);
    show('agg_blocked', 'aggregation blocked by discard', counts.aggregationsBlocked);
    show('discard_blocked', 'discard blocked by aggregation', counts.discardsBlocked);
    show('fail_count', 'aggregation failures', counts.failures);
  }

  private showBlocks(blocks: NonNullable<ReturnType<VosPool['query']>['vea']>['statistics']): void {
    const reserved = {
      hint: blocks.reservedByHint,
      large: blocks.reservedLarge,
      small: blocks.reservedSmall,
      bitmap: blocks.reservedBitmap,
    };
    for (const [kind, count] of Object.entries(reserved)) {
      this.counter(`block_allocator/alloc/${kind}`, `number of ${kind} block allocs`, count, 'allocs');
    }
    const fragments = {
      large: blocks.fragmentsLarge,
      small: blocks.fragmentsSmall,
      bitmap: blocks.fragmentsBitmap,
      aging: blocks.fragmentsAging,
    };
    for (const [kind, count] of Object.entries(fragments)) {
      this.gauge(`block_allocator/frags/${kind}`, `number of ${kind} frags`, count, 'frags');
    }
    this.gauge('block_allocator/free_blks', 'number of free blocks', blocks.freeTransient, 'blks');
  }

  private gauge(path: string, description: string, value: number, unit: string): void {
    telemetry.gauge(this.path(path), { description, unit }).set(value);
  }

  private counter(path: string, description: string, value: number, unit = ''): void {
    telemetry.counter(this.path(path), { description, unit }).set(value);
  }

  private path(path: string): string {
    return pathOf(this.pool, this.target, path);
  }
}

/** Notes how long each slice of a shard's garbage collection takes, and how many there were at which pace. */
export function gcMetrics(pool: Uuid, target: number): (slice: GcSlice) => void {
  const duration = telemetry.duration(pathOf(pool, target, 'vos_gc/duration'), { description: 'GC slice duration' });
  const [slack, tight] = (['slack', 'tight'] as const).map((pace) =>
    telemetry.counter(pathOf(pool, target, `vos_gc/${pace}_cnt`), { description: `GC ${pace} mode count` }),
  );
  return ({ pace, ms }) => {
    duration.addMs(ms);
    if (pace === 'slack') slack?.increment();
    else if (pace === 'tight') tight?.increment();
  };
}

function pathOf(pool: Uuid, target: number, path: string): string {
  return `pool/${pool}/${path}/tgt_${target}`;
}
