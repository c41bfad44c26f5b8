import Table from 'cli-table3';

import { REDUNDANCIES, WORKLOADS, type Workload } from './catalog.js';
import { PEER_TITLES, type CostRecord, type PeerName } from './cost_record.js';

/** The records of one workload and class. */
export interface Comparison {
  readonly workload: Workload;
  readonly className: string;
  readonly peers: Partial<Record<PeerName, CostRecord>>;
}

/** Groups records by workload and then by class, in the order of the catalog. */
export function comparisonsOf(records: readonly CostRecord[]): Comparison[] {
  return WORKLOADS.flatMap((workload) =>
    REDUNDANCIES.flatMap(({ name: className }) => {
      const found = records.filter((record) => record.workload === workload.name && record.class === className);
      return found.length === 0 ? [] : { workload, className, peers: Object.fromEntries(found.map((record) => [record.peer, record])) };
    }),
  );
}

/** Three significant digits and at most two decimals; empty for what was not measured. */
export function formatFigure(value: number | null | undefined): string {
  if (value === null || value === undefined) return '';
  return Number(value.toPrecision(3)).toLocaleString('en-US', { maximumFractionDigits: 2 });
}

export function kibOf(bytes: number | null): number | null {
  return bytes === null ? null : bytes / 1024;
}

const COLUMNS: readonly (readonly [title: string, of: (record: CostRecord) => number | null])[] = [
  ['client\nCPU us', (record) => record.client_cpu_us],
  ['server\nCPU us', (record) => record.server_cpu_us],
  ['messages', (record) => record.messages],
  ['round\ntrips', (record) => record.round_trips],
  ['log\nflushes', (record) => record.log_flushes],
  ['written\nKiB', (record) => kibOf(record.written_bytes)],
  ['disk\nflushes', (record) => record.disk_flushes],
  ['disk\nKiB', (record) => kibOf(record.disk_bytes)],
];

/** For the terminal: every figure, and one line per peer. */
export function costTable(records: readonly CostRecord[]): string {
  const figures = ['ops/s', 'DAOS\n/ peer', ...COLUMNS.map(([title]) => title)];
  const table = new Table({
    head: ['operation', 'class', 'peer', ...figures],
    colAligns: ['left', 'left', 'left', ...figures.map(() => 'right' as const)],
    style: { head: [], border: [], compact: true },
  });
  for (const { workload, className, peers } of comparisonsOf(records)) {
    for (const record of Object.values(peers)) {
      const ratio = peers.daos && record !== peers.daos ? peers.daos.ops_per_s / record.ops_per_s : null;
      const values = [record.ops_per_s, ratio, ...COLUMNS.map(([, of]) => of(record))];
      table.push([workload.title, className, PEER_TITLES[record.peer], ...values.map(formatFigure)]);
    }
  }
  return table.toString();
}
