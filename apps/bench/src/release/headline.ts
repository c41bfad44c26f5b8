import { markdownTable } from '../measure/table.js';
import { JOB_IDS, PARALLEL_JOB_IDS, SERIAL_JOB_IDS } from '../mount/job.js';
import { Figures, PHASES, Ratio } from './figures.js';
import type { Results } from './results.js';

type Language = 'en' | 'zh';
type Cell = (figures: Figures) => Ratio;

const ofJobs =
  (jobs: readonly string[], mode = 'default'): Cell =>
  (figures) =>
    Ratio.meanOf(figures.mountSpeeds(jobs, mode));
const ofWorstJob: Cell = (figures) =>
  figures.mountSpeeds(JOB_IDS, 'default').reduce((worst, one) => (one.value < worst.value ? one : worst));
const beside =
  (peer: string, id: string, own = 'daos'): Cell =>
  (figures) =>
    figures.ratio(id, own, peer);

/** The rows are fixed, so that the results cannot decide which of them the README shows. */
const ROWS: readonly (readonly [en: string, zh: string, Cell])[] = [
  ['CephFS: serial jobs', 'CephFS：串行任务', ofJobs(SERIAL_JOB_IDS)],
  ['CephFS: serial jobs, with `--async`', 'CephFS：串行任务，使用 `--async`', ofJobs(SERIAL_JOB_IDS, 'async')],
  ['CephFS: eight programs at once', 'CephFS：八个程序并发', ofJobs(PARALLEL_JOB_IDS)],
  ['CephFS: the worst job', 'CephFS：最差的任务', ofWorstJob],
  ['RADOS: 4 KiB reads', 'RADOS：4 KiB 读', beside('rados', 'read-4k none')],
  ['RADOS: 4 KiB durable writes', 'RADOS：4 KiB 持久化写', beside('rados', 'write-4k none')],
  ['RADOS: 1 MiB reads', 'RADOS：1 MiB 读', beside('rados', 'read-1m none')],
  ['RADOS: 1 MiB durable writes', 'RADOS：1 MiB 持久化写', beside('rados', 'write-1m none')],
  ['MinIO: 4 KiB GET, the first', 'MinIO：4 KiB GET，首次', beside('minio', 'GET 4 KiB (1/s)')],
  ['MinIO: 4 KiB GET, repeated', 'MinIO：4 KiB GET，重复', beside('minio', 'GET 4 KiB, repeated (1/s)')],
  ['MinIO: 4 KiB PUT', 'MinIO：4 KiB PUT', beside('minio', 'PUT 4 KiB (1/s)')],
  ['MinIO: 16 MiB GET', 'MinIO：16 MiB GET', beside('minio', 'GET 16 MiB (MB/s)')],
  ['MinIO: 16 MiB PUT', 'MinIO：16 MiB PUT', beside('minio', 'PUT 16 MiB (MB/s)')],
  ['No aggregation: random reads while it runs', '无聚合时：聚合期间的随机读', beside('alone', 'rate', 'beside')],
];

const TEXTS = {
  en: { head: ['Speed relative to', 'Warm', 'Spread', 'New processes', 'Spread'], none: 'Not measured yet.' },
  zh: { head: ['相对速度的基准', '预热后', '波动', '新进程', '波动'], none: '尚未测量。' },
};

export function headline(results: Results, language: Language): string {
  const parts = Object.values(results);
  if (!parts[0]) return TEXTS[language].none;
  const phases = PHASES.map((phase) => new Figures(results, phase));
  const rows = ROWS.map(([en, zh, cell]) => [
    { en, zh }[language],
    ...phases.map(cell).flatMap((ratio) => [ratio.format(), ratio.formatSpread()]),
  ]);
  const distinct = (texts: readonly string[]): string => [...new Set(texts)].filter(Boolean).join(', ');
  const own = `DAOS ${parts[0].version} (${distinct(parts.map(({ commit }) => `\`${commit}\``))})`;
  return `${markdownTable(TEXTS[language].head, rows)}\n\n${distinct([own, ...parts.map(({ peer }) => peer)])};\n${parts[0].host}.`;
}
