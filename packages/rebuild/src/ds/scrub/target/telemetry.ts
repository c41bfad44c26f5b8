import type { Uuid } from '@daos/common';
import { telemetry } from '@daos/gurt';
import { SCRUB_METRICS, type ScrubStatistics } from '@daos/vos';

/** Copying the statistics more often would be for nobody. */
const PUBLISH_MS = 1000;

/** The statistics of a pool's scrubber among the metrics of this target. */
export class ScrubTelemetry {
  private readonly root: string;
  private publishedMs = -Infinity;
  /** By path. Looking a metric up costs more than all else that an idle target does. */
  private readonly published = new Map<string, number>();

  constructor(
    pool: Uuid,
    private readonly statistics: ScrubStatistics,
  ) {
    this.root = `pool/${pool}/scrubber`;
  }

  /** At most once per second. */
  publish(): void {
    const now = performance.now();
    if (now - this.publishedMs < PUBLISH_MS) return;
    this.publishedMs = now;
    for (const { path, type, unit, description, value } of SCRUB_METRICS) {
      const current = value(this.statistics);
      if (this.published.get(path) === current) continue;
      this.published.set(path, current);
      const name = `${this.root}/${path}`;
      if (type === 'timestamp') telemetry.timestamp(name, { unit, description }).record(current * 1000);
      else if (type === 'counter') telemetry.counter(name, { unit, description }).set(current);
      else telemetry.gauge(name, { unit, description }).set(current);
    }
  }

  remove(): void {
    telemetry.remove(this.root);
    this.published.clear();
  }
}
