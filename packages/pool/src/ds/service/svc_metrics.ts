import { ComponentStatus, type PoolMap, type Uuid } from '@daos/common';
import { isExcluded } from '@daos/common/internal';
import { telemetry } from '@daos/gurt';

import { DamageState } from '../../scrub_rpc.js';
import { FAULT_KINDS, type Fault } from '../faults/problems.js';
import { scrubStatusOf } from '../health/damage.js';
import { isDegraded, serviceTolerance, verifiedTolerance, type ToleranceFacts } from '../health/tolerance.js';
import { withoutRetired } from '../membership/retirement.js';

/** What the metrics tell of a pool's service. */
interface ServiceFacts {
  readonly rank: number;
  readonly map: PoolMap;
  readonly retiredRanks?: readonly number[];
  readonly openHandles: number;
  readonly faults: readonly Fault[];
  readonly tolerance: () => ToleranceFacts;
}

/** Judging the containers takes several lookups each, so the result is reused for this long unless the pool map changes. */
const HEALTH_AGE_MS_MAX = 10_000;

/** What the leader of a pool's service knows, for as long as it leads; other replicas have zeros, as in DAOS. */
export class ServiceMetrics {
  private readonly stopReading: () => void;
  private readonly directory: string;
  private judged = { atMs: -Infinity, mapVersion: 0 };

  /** `facts` are asked for when metrics are read. */
  constructor(
    pool: Uuid,
    private readonly facts: () => ServiceFacts,
  ) {
    this.directory = `pool/${pool}/svc`;
    this.refresh();
    this.stopReading = telemetry.onRead(() => {
      this.refresh();
      this.refreshHealth();
    });
  }

  stop(): void {
    this.stopReading();
    telemetry.reset(this.directory);
  }

  private refresh(): void {
    const { rank, map, openHandles, faults, retiredRanks = [] } = this.facts();
    const { ranks, disabledRanks, targets } = withoutRetired(map, retiredRanks);
    for (const [kind, description] of Object.entries(FAULT_KINDS)) {
      this.gauge(kind, description, faults.filter((fault) => fault.kind === kind).length);
    }
    this.gauge('leader', 'Pool service leader rank', rank);
    this.gauge('open_pool_handles', 'Pool handles held by clients', openHandles);
    this.gauge('total_ranks', 'Pool storage ranks (total)', ranks.length);
    this.gauge('degraded_ranks', 'Pool storage ranks (degraded)', disabledRanks.length);
    this.gauge('total_targets', 'Pool storage targets (total)', targets.length);
    this.gauge('disabled_targets', 'Pool storage targets (disabled)', targets.filter(isExcluded).length);
    this.gauge('draining_targets', 'Pool storage targets (draining)', map.targetsByStatus(ComponentStatus.DRAIN).length);
    telemetry.counter(`${this.directory}/map_version`, { description: 'Pool map version' }).set(map.version);
  }

  private refreshHealth(): void {
    const { map, tolerance } = this.facts();
    if (map.version === this.judged.mapVersion && performance.now() - this.judged.atMs < HEALTH_AGE_MS_MAX) return;
    this.judged = { atMs: performance.now(), mapVersion: map.version };
    const facts = tolerance();
    const failures = facts.containers.reduce((least, one) => Math.min(least, verifiedTolerance(facts, one)), serviceTolerance(facts));
    this.gauge('degraded', 'Data redundancy: 0 normal, 1 degraded', Number(isDegraded(facts)));
    this.gauge('failures_tolerated', 'Failures that the service and all containers tolerate; negative if one is unavailable', failures);
    const { objects, omittedState } = scrubStatusOf(facts);
    const count = (state: number): number => objects.filter((object) => object.state === state).length + Number(omittedState === state);
    this.gauge('lost_objects', 'Objects with data that has no intact copy', count(DamageState.LOST));
    this.gauge(
      'damaged_objects',
      'Objects with an unrepaired copy, or copies that disagree',
      count(DamageState.DAMAGED) + count(DamageState.INCONSISTENT),
    );
  }

  private gauge(name: string, description: string, value: number): void {
    telemetry.gauge(`${this.directory}/${name}`, { description }).set(value);
  }
}
