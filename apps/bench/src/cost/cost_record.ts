import type { Redundancy, Workload } from './catalog.js';
import type { Counters, Measurement, PeerOptions } from './peer.js';

export const PEER_TITLES = { daos: 'DAOS', rados: 'RADOS', disk: 'raw disk' } as const;
export type PeerName = keyof typeof PEER_TITLES;

/** One line of `--json`. The costs are per operation, and null where they cannot be measured. */
export interface CostRecord {
  readonly peer: PeerName;
  readonly class: string;
  readonly workload: string;
  readonly engines: number;
  readonly in_flight: number;
  readonly operations: number;
  readonly ops_per_s: number;
  readonly client_cpu_us: number | null;
  readonly server_cpu_us: number | null;
  readonly messages: number | null;
  readonly round_trips: number | null;
  readonly log_flushes: number | null;
  readonly written_bytes: number | null;
  readonly disk_flushes: number | null;
  readonly disk_bytes: number | null;
}

export function costRecord(
  peer: PeerName,
  redundancy: Redundancy,
  workload: Workload,
  { engines, inFlight }: Pick<PeerOptions, 'engines' | 'inFlight'>,
  { before, after, roundTrips }: Measurement,
): CostRecord {
  const operations = after.operations - before.operations;
  if (!(operations > 0)) throw new Error(`${peer} completed no ${workload.title} in the measured time; raise --seconds`);
  const perOperation = (counter: keyof Counters, scale = 1): number | null => {
    const value = (((after[counter] ?? NaN) - (before[counter] ?? NaN)) * scale) / operations;
    return Number.isNaN(value) ? null : rounded(value);
  };
  return {
    peer,
    class: redundancy.name,
    workload: workload.name,
    engines,
    in_flight: inFlight,
    operations,
    ops_per_s: rounded(operations / (after.seconds - before.seconds)),
    client_cpu_us: perOperation('clientCpuSeconds', 1e6),
    server_cpu_us: perOperation('serverCpuSeconds', 1e6),
    messages: perOperation('messages'),
    round_trips: roundTrips ?? null,
    log_flushes: perOperation('logFlushes'),
    written_bytes: perOperation('writtenBytes'),
    disk_flushes: perOperation('diskFlushes'),
    disk_bytes: perOperation('diskBytes'),
  };
}

function rounded(value: number): number {
  return Math.round(value * 1000) / 1000;
}
