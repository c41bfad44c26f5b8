import { buildText } from '@daos/control';
import { prometheusName, type MetricSnapshot } from '@daos/gurt';
import type { HostActivityReq, HostActivityResp, HostActivityResp_Engine, HostActivityResp_Total } from '@daos/proto/ctl/activity';

import type { ServerContext } from '../context.js';
import { rasEventName } from '../events/ras_event.js';
import type { EngineInstance } from '../harness/instance.js';
import { perController, signsOf, statusToWire } from '../ssd/status.js';

/** Shorter than the interval at which the console polls: a stalled engine must not hide the others. */
const ENGINE_TIMEOUT_MS = 1_500;

/** Recent events, and totals of the named metrics for each engine. Unlike the telemetry port, this is authenticated and always on. */
export async function hostActivity({ harness, events, ssds }: ServerContext, { metrics }: HostActivityReq): Promise<HostActivityResp> {
  const engines = await Promise.all(harness.instances.map((instance) => engineTotals(instance, metrics)));
  return {
    engines: engines.filter((engine) => engine !== undefined),
    events: events.recent.map((event) => ({ name: rasEventName(event), event })),
    build: buildText(),
    ssds: ssds
      .latest()
      .flatMap(({ rank, statuses }) =>
        perController(statuses).map((status) => ({ rank, ctrlr: statusToWire(status), isFailing: signsOf(status).length > 0 })),
      ),
  };
}

async function engineTotals(instance: EngineInstance, names: readonly string[]): Promise<HostActivityResp_Engine | undefined> {
  const { rank, state } = instance;
  if (state !== 'Ready' || rank === undefined) return undefined;
  const metrics = await instance
    .requireClient()
    .readMetrics(ENGINE_TIMEOUT_MS)
    .catch(() => undefined);
  return metrics && { rank, readAtMs: performance.now(), totals: totalsOf(metrics, names) };
}

function totalsOf(metrics: readonly MetricSnapshot[], names: readonly string[]): HostActivityResp_Total[] {
  const totals = new Map(names.map((name) => [name, { name, value: 0, sum: 0, samples: 0 }]));
  for (const { path, value, stats } of metrics) {
    const total = totals.get(prometheusName(path).name);
    if (!total) continue;
    total.value += value;
    total.sum += stats?.sum ?? 0;
    total.samples += stats?.sampleSize ?? 0;
  }
  return [...totals.values()];
}
