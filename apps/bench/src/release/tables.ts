import { formatFigure, markdownTable } from '../measure/table.js';
import { JOB_IDS, PARALLEL_JOB_IDS, SERIAL_JOB_IDS } from '../mount/job.js';
import { Figures, PHASES, formatRatio, type Phase } from './figures.js';
import type { PartResult, Results } from './results.js';

const MODES = ['default', 'async'];
const NOT_MEASURED = 'Not measured yet.';

/** The generated blocks of the performance page, by name. */
export function performanceBlocks(results: Results): Record<string, string> {
  const ofAggregation = (ratio: number, id: string): string =>
    id === 'seconds' ? '' : formatRatio(ratio, id === 'rate' ? ratio < 1 : ratio > 1);
  return {
    conditions: conditionsTable(results),
    'mount-warm': mountTable(results, 'warm'),
    'mount-new': mountTable(results, 'new'),
    aggregation: pairTable(results, results.aggregation, ['beside', 'alone'], ['beside aggregation', 'Without'], ofAggregation),
    objects: pairTable(results, results.objects, ['daos', 'rados'], ['DAOS', 'RADOS']),
    s3: pairTable(results, results.s3, ['daos', 'minio'], ['DAOS', 'MinIO']),
  };
}

function conditionsTable(results: Results): string {
  const [first] = Object.values(results);
  if (!first) return NOT_MEASURED;
  const rows = Object.entries(results).map(([part, { commit, peer, settings, busyCores, seconds }]) => [
    ...[part, commit, settings].map((text) => `\`${text}\``),
    peer,
    busyCores.toFixed(1),
    seconds.toFixed(0),
  ]);
  const head = ['Part', 'Commit', 'Options', 'Peer', 'Busy cores before it', 'Duration, s'];
  return `Version ${first.version} on ${first.host}.\n\n${markdownTable(head, rows, [0, 1, 2, 3])}`;
}

function mountTable(results: Results, phase: Phase): string {
  const part = results.default ?? results.async ?? results.cephfs;
  if (!part) return NOT_MEASURED;
  const figures = new Figures(results, phase);
  const rows = rowsOf(part).map(([id, name]) => [
    name,
    ...[...MODES, 'cephfs'].map((system) => formatFigure(figures.value(id, system))),
    ...MODES.map((mode) => formatRatio(figures.mountSpeed(id, mode))),
  ]);
  const summaries = Object.entries({ Serial: SERIAL_JOB_IDS, Parallel: PARALLEL_JOB_IDS, All: JOB_IDS }).map(([kind, jobs]) => [
    `*${kind} jobs: geometric mean (jobs won)*`,
    '',
    '',
    '',
    ...MODES.map((mode) => summaryOf(figures, jobs, mode)),
  ]);
  return markdownTable(['Job', 'Default, s', '`--async`, s', 'CephFS, s', 'Speed, default', 'Speed, `--async`'], [...rows, ...summaries]);
}

function pairTable(
  results: Results,
  part: PartResult | undefined,
  systems: readonly [own: string, other: string],
  [ownTitle, otherTitle]: readonly [string, string],
  format: (ratio: number, id: string) => string = (ratio) => formatRatio(ratio),
): string {
  if (!part) return NOT_MEASURED;
  const phases = PHASES.map((phase) => new Figures(results, phase));
  const rows = rowsOf(part).map(([id, name]) => [
    name,
    ...phases.flatMap((figures) => [
      ...systems.map((system) => formatFigure(figures.value(id, system))),
      format(figures.ratio(id, ...systems), id),
    ]),
  ]);
  return markdownTable(['', ...['Warm', 'New'].flatMap((phase) => [`${phase}: ${ownTitle}`, otherTitle, 'Ratio'])], rows);
}

function rowsOf({ samples }: PartResult): [id: string, name: string][] {
  return [...new Map(samples.map(({ id, name }) => [id, name]))];
}

export function summaryOf(figures: Figures, jobs: readonly string[], mode: string): string {
  return `${formatRatio(figures.meanMountSpeed(jobs, mode))} (${figures.jobsWon(jobs, mode)})`;
}
