import { formatFigure, markdownTable, terminalTable } from '../measure/table.js';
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

interface Column {
  readonly title: string;
  readonly of: (record: CostRecord) => number | null;
  /** Another column shows the same cost as the disk sees it. */
  readonly isDetail?: boolean;
}

const COLUMNS: readonly Column[] = [
  { title: 'Client CPU, µs', of: (record) => record.client_cpu_us },
  { title: 'Server CPU, µs', of: (record) => record.server_cpu_us },
  { title: 'Messages', of: (record) => record.messages },
  { title: 'Round trips', of: (record) => record.round_trips },
  { title: 'Log flushes', of: (record) => record.log_flushes, isDetail: true },
  { title: 'Written KiB', of: (record) => kibOf(record.written_bytes), isDetail: true },
  { title: 'Disk flushes', of: (record) => record.disk_flushes },
  { title: 'Disk KiB', of: (record) => kibOf(record.disk_bytes) },
  { title: 'Cold, per second', of: (record) => record.cold_ops_per_s },
];

/** For the terminal: every figure, and one line per peer. */
export function costTable(records: readonly CostRecord[]): string {
  const figures = ['Per second', 'DAOS / peer', ...COLUMNS.map(({ title }) => title)].map((title) => title.replace(' ', '\n'));
  const table = terminalTable(['Operation', 'Class', 'Peer', ...figures], [0, 1, 2]);
  for (const { workload, className, peers } of comparisonsOf(records)) {
    for (const record of Object.values(peers)) {
      const ratio = record === peers.daos ? null : ratioOf(peers.daos, record);
      const values = [record.ops_per_s, ratio, ...COLUMNS.map(({ of }) => of(record))];
      table.push([workload.title, className, PEER_TITLES[record.peer], ...values.map(formatFigure)]);
    }
  }
  return table.toString();
}

/** For the README: one line per workload and class, with the costs of RADOS in parentheses. */
export function costMarkdown(records: readonly CostRecord[]): string {
  const columns = COLUMNS.filter(({ isDetail }) => !isDetail);
  const figures = ['DAOS, per second', 'RADOS', 'Ratio', 'Raw disk', ...columns.map(({ title }) => title)];
  const rows = comparisonsOf(records).map(({ workload, className, peers: { daos, rados, disk } }, i, all) => [
    all[i - 1]?.workload === workload ? '' : workload.title,
    className,
    ...[daos?.ops_per_s, rados?.ops_per_s, ratioOf(daos, rados), disk?.ops_per_s].map(formatFigure),
    ...columns.map(({ of }) => withPeer(formatFigure(daos && of(daos)), formatFigure(rados && of(rados)))),
  ]);
  return markdownTable(['Operation', 'Class', ...figures], rows, [0, 1]);
}

function withPeer(own: string, peer: string): string {
  return peer === '' ? own : `${own} (${peer})`.trim();
}

function ratioOf(own: CostRecord | undefined, peer: CostRecord | undefined): number | null {
  return own && peer ? own.ops_per_s / peer.ops_per_s : null;
}

function kibOf(bytes: number | null): number | null {
  return bytes === null ? null : bytes / 1024;
}
