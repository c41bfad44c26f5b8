import { REDUNDANCIES, WORKLOADS, type Redundancy, type Workload } from './catalog.js';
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
  /** During the warm-up. */
  readonly cold_ops_per_s: number | null;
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
  { start, before, after, roundTrips }: Measurement,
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
    cold_ops_per_s: start ? rounded((before.operations - start.operations) / (before.seconds - start.seconds)) : null,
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

/** Parses the output of `cost_perf --json`. A later record of the same row replaces an earlier one, so a repeated row can be appended. */
export function parseCostRecords(text: string, source: string): CostRecord[] {
  const rows = new Map<string, CostRecord>();
  for (const [index, line] of text.split('\n').entries()) {
    if (line.trim() === '') continue;
    const record = parseRecord(line);
    if (!record) throw new Error(`${source}:${index + 1} is not a record of cost_perf --json`);
    rows.set(`${record.peer} ${record.class} ${record.workload}`, record);
  }
  const records = [...rows.values()];
  const settings = new Set(records.map(settingsOf));
  if (settings.size === 0) throw new Error(`${source} is empty; fill it with the output of cost_perf --json`);
  if (settings.size > 1) throw new Error(`${source} mixes runs that cannot be compared: ${[...settings].join('; ')}`);
  return records;
}

export function settingsOf({ engines, in_flight }: CostRecord): string {
  return `${engines} engines or OSDs, ${in_flight} calls in flight`;
}

function parseRecord(line: string): CostRecord | undefined {
  try {
    const record = JSON.parse(line) as CostRecord;
    const { peer, class: className, workload, ...figures } = record;
    const isKnown =
      Object.hasOwn(PEER_TITLES, peer) &&
      REDUNDANCIES.some(({ name }) => name === className) &&
      WORKLOADS.some(({ name }) => name === workload);
    const isNumeric = Object.values(figures).every((value) => value === null || typeof value === 'number');
    return isKnown && isNumeric && record.ops_per_s > 0 ? record : undefined;
  } catch {
    return undefined;
  }
}

function rounded(value: number): number {
  return Math.round(value * 1000) / 1000;
}
