import { markdownTable } from '../measure/table.js';
import { JOB_IDS, PARALLEL_JOB_IDS, SERIAL_JOB_IDS } from '../mount/job.js';
import { Figures, PHASES, formatRatio } from './figures.js';
import type { Results } from './results.js';
import { summaryOf } from './tables.js';

type Language = 'en' | 'zh';
type Cell = (figures: Figures) => string;

const ofMount =
  (of: (figures: Figures, mode: string) => string): Cell =>
  (figures) =>
    `${of(figures, 'default')}; ${of(figures, 'async')}`;
const ofJobs = (jobs: readonly string[]): Cell => ofMount((figures, mode) => summaryOf(figures, jobs, mode));
const ofWorstJob = ofMount((figures, mode) => formatRatio(Math.min(...JOB_IDS.map((job) => figures.mountSpeed(job, mode)))));
const beside =
  (peer: string, ...ids: string[]): Cell =>
  (figures) =>
    ids.map((id) => formatRatio(figures.ratio(id, 'daos', peer))).join('; ');

/** The rows are fixed, so that the results cannot decide which of them the README shows. */
const ROWS: readonly (readonly [en: string, zh: string, Cell])[] = [
  ['CephFS: serial jobs, default mount; `--async`', 'CephFS：串行任务，默认挂载；`--async`', ofJobs(SERIAL_JOB_IDS)],
  ['CephFS: eight programs at once', 'CephFS：八个程序并发', ofJobs(PARALLEL_JOB_IDS)],
  ['CephFS: the worst job', 'CephFS：最差的任务', ofWorstJob],
  ['RADOS: 4 KiB reads; durable writes', 'RADOS：4 KiB 读；持久化写', beside('rados', 'read-4k none', 'write-4k none')],
  ['RADOS: 1 MiB reads; durable writes', 'RADOS：1 MiB 读；持久化写', beside('rados', 'read-1m none', 'write-1m none')],
  ['MinIO: 4 KiB GET; PUT', 'MinIO：4 KiB GET；PUT', beside('minio', 'GET 4 KiB (1/s)', 'PUT 4 KiB (1/s)')],
  ['MinIO: 16 MiB GET; PUT', 'MinIO：16 MiB GET；PUT', beside('minio', 'GET 16 MiB (MB/s)', 'PUT 16 MiB (MB/s)')],
  [
    'No aggregation: random reads while it runs',
    '无聚合时：聚合期间的随机读',
    (figures) => formatRatio(figures.ratio('rate', 'beside', 'alone')),
  ],
];

const TEXTS = {
  en: { head: ['Speed relative to', 'Warm', 'New processes'], none: 'Not measured yet.' },
  zh: { head: ['相对速度的基准', '预热后', '新进程'], none: '尚未测量。' },
};

export function headline(results: Results, language: Language): string {
  const parts = Object.values(results);
  if (!parts[0]) return TEXTS[language].none;
  const phases = PHASES.map((phase) => new Figures(results, phase));
  const rows = ROWS.map(([en, zh, cell]) => [{ en, zh }[language], ...phases.map(cell)]);
  const distinct = (texts: readonly string[]): string => [...new Set(texts)].filter(Boolean).join(', ');
  const own = `DAOS ${parts[0].version} (${distinct(parts.map(({ commit }) => `\`${commit}\``))})`;
  return `${markdownTable(TEXTS[language].head, rows)}\n\n${distinct([own, ...parts.map(({ peer }) => peer)])};\n${parts[0].host}.`;
}
