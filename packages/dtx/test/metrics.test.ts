import { unixMsToHlc, uuidGenerate } from '@daos/common';
import { telemetry } from '@daos/gurt';

import { DtxMetrics } from '../src/ds/metrics.js';

const BEGIN_MS = Date.UTC(2026, 0);

it('reports the transactions and RPCs of each pool, and sums the tables of the pools that are open', () => {
  const metrics = new DtxMetrics(3, { get: () => unixMsToHlc(BEGIN_MS + 70_500) });
  const [busy, idle, closed] = [uuidGenerate(), uuidGenerate(), uuidGenerate()];
  metrics.addPool(busy, { dtxStatistics: () => ({ active: 5, committable: 2, committed: 100, oldestHlc: unixMsToHlc(BEGIN_MS) }) });
  for (const pool of [idle, closed]) {
    metrics.addPool(pool, { dtxStatistics: () => ({ active: 0, committable: 0, committed: 7, oldestHlc: undefined }) });
  }
  metrics.removePool(closed);
  metrics.receivedCommit(busy, 8);
  metrics.receivedCommit(busy, 3);
  metrics.received(busy, 'abort');
  metrics.received(closed, 'check');
  const below = (path: string) =>
    Object.fromEntries(telemetry.snapshot(path).map((metric) => [metric.path.slice(path.length + 1, -'/tgt_3'.length), metric.value]));
  expect(below('io/dtx')).toEqual({ committable: 2, committed: 107 });
  expect(below(`pool/${idle}/dtx`)).toEqual({ active: 0, oldest_age: 0 });
  expect(below(`pool/${busy}`)).toEqual({
    'dtx/active': 5,
    'dtx/oldest_age': 70,
    'entries/dtx_batched_degree': 3,
    'entries/dtx_batched_total': 11,
    'ops/dtx_abort': 1,
    'ops/dtx_check': 0,
    'ops/dtx_commit': 2,
  });
  metrics.stop();
});
