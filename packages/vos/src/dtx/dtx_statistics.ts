import type { DtxStatistics } from '../contract/statistics.js';
import type { DtxTable } from './dtx_table.js';

export function dtxStatisticsOf(tables: readonly DtxTable[]): DtxStatistics {
  // A local transaction has no ID.
  const active = tables.flatMap((table) => [...table.open()].filter(({ id }) => id.uuid !== ''));
  return {
    active: active.length,
    committable: active.filter(({ isCommittable }) => isCommittable).length,
    committed: tables.reduce((sum, { committed }) => sum + committed.count, 0),
    oldestHlc: active.reduce((oldest, { id }) => (oldest !== undefined && oldest < id.hlc ? oldest : id.hlc), active[0]?.id.hlc),
  };
}
