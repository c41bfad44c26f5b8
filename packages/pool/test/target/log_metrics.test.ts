import { uuidGenerate } from '@daos/common';
import { telemetry } from '@daos/gurt';

import { logMetrics, logWriteMetrics } from '../../src/ds/service/log_metrics.js';

describe("metrics of a shard's log", () => {
  const pool = uuidGenerate();
  const read = (name: string) => telemetry.metric(`pool/${pool}/${name}/tgt_3`).snapshot();

  it('tell its replays and checkpoints', () => {
    const listen = logMetrics(pool, 3);
    expect(read('vos_wal/replay_count').value).toBe(0);
    listen({ type: 'replayed', records: 7, entries: 20, logBytes: 4096, isCut: false, ms: 1.5 });
    expect(['count', 'transactions', 'entries', 'size', 'time'].map((name) => read(`vos_wal/replay_${name}`).value)).toEqual([
      1, 7, 20, 4096, 1500,
    ]);
    for (const bytesBefore of [1000, 3000]) {
      listen({ type: 'logSwitched', generation: 2, bytesBefore });
      listen({ type: 'checkpointBegun', entries: 1, bytes: 10 });
      listen({ type: 'checkpointDone', entries: 1, bytes: 10, ms: 1 });
    }
    expect(read('checkpoint/wal_purged').stats).toMatchObject({ sum: 4000, sampleSize: 2 });
    expect(read('checkpoint/duration')).toMatchObject({ type: 'duration', stats: { sum: 2000, sampleSize: 2 } });
  });

  it('may be reset in the middle of a checkpoint', () => {
    const listen = logMetrics(pool, 3);
    listen({ type: 'checkpointBegun', entries: 1, bytes: 10 });
    telemetry.reset();
    listen({ type: 'checkpointDone', entries: 1, bytes: 10, ms: 1 });
    expect(read('checkpoint/duration').stats?.sampleSize).toBe(1);
  });

  it('tell the size, the time and the company of what is written to it', () => {
    const listen = logWriteMetrics(pool, 3);
    listen({ bytes: 100, ms: 0.5, queued: 1, waiters: 4 });
    listen({ bytes: 300, ms: 1.5, queued: 2, waiters: 5 });
    expect(['sz', 'dur', 'qd', 'waiters'].map((name) => read(`vos_wal/wal_${name}`).stats?.sum)).toEqual([400, 2000, 3, 9]);
  });
});
