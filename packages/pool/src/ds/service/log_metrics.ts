import type { Uuid } from '@daos/common';
import { telemetry } from '@daos/gurt';
import type { LogWriteListener, UmemEvent, UmemListener } from '@daos/vos';

/** Notes among a pool's metrics on this target what happens to its shard's log: replays and checkpoints. */
export function logMetrics(pool: Uuid, target: number): UmemListener {
  const path = pathIn(pool, target);
  const replays = telemetry.counter(path('vos_wal/replay_count'), { description: 'Number of WAL replays' });
  const transactions = telemetry.counter(path('vos_wal/replay_transactions'), { description: 'Number of replayed transactions' });
  const entries = telemetry.counter(path('vos_wal/replay_entries'), { description: 'Number of replayed log entries' });
  const size = telemetry.gauge(path('vos_wal/replay_size'), { description: 'WAL replay size', unit: 'bytes' });
  const time = telemetry.gauge(path('vos_wal/replay_time'), { description: 'WAL replay time', unit: 'us' });
  const duration = telemetry.duration(path('checkpoint/duration'), { description: 'Checkpoint duration' });
  const purged = telemetry.statsGauge(path('checkpoint/wal_purged'), { description: 'Size of WAL purged by the checkpoint' });
  let logBytes = 0;
  return (event: UmemEvent) => {
    switch (event.type) {
      case 'replayed':
        replays.increment();
        transactions.increment(event.records);
        entries.increment(event.entries);
        size.set(event.logBytes);
        time.set(Math.round(event.ms * 1000));
        break;
      case 'logSwitched':
        logBytes = event.bytesBefore;
        break;
      case 'checkpointDone':
        duration.addMs(event.ms);
        purged.set(logBytes);
        break;
      case 'checkpointBegun':
      case 'full':
      case 'corrupt':
      case 'failed':
        break;
    }
  };
}

/** Notes how large the log's records are, how long each takes, how many are on their way at a time, and how many updates wait for one. */
export function logWriteMetrics(pool: Uuid, target: number): LogWriteListener {
  const path = pathIn(pool, target);
  const size = telemetry.statsGauge(path('vos_wal/wal_sz'), { description: 'WAL tx size', unit: 'bytes' });
  const depth = telemetry.statsGauge(path('vos_wal/wal_qd'), { description: 'WAL tx QD', unit: 'commits' });
  const waiting = telemetry.statsGauge(path('vos_wal/wal_waiters'), { description: 'WAL waiters', unit: 'transactions' });
  const duration = telemetry.statsGauge(path('vos_wal/wal_dur'), { description: 'WAL commit duration', unit: 'us' });
  return ({ bytes, ms, queued, waiters }) => {
    size.set(bytes);
    depth.set(queued);
    waiting.set(waiters);
    duration.set(Math.round(ms * 1000));
  };
}

function pathIn(pool: Uuid, target: number): (name: string) => string {
  return (name) => `pool/${pool}/${name}/tgt_${target}`;
}
