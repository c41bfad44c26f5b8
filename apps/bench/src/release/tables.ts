import { formatFigure, markdownTable } from '../measure/table.js';
import { JOB_IDS, PARALLEL_JOB_IDS, SERIAL_JOB_IDS } from '../mount/job.js';
import { Figures, MISSING, PHASES, Ratio, type Phase } from './figures.js';
import type { PartResult, Results } from './results.js';

const MODES = ['default', 'async'];
const NOT_MEASURED = 'Not measured yet.';

/** The generated blocks of the performance page, by name. */
export function performanceBlocks(results: Results): Record<string, string> {
  const ofAggregation = (ratio: Ratio, id: string): string[] => (id === 'seconds' ? ['', ''] : cellsOf(ratio, id !== 'rate'));
  return {
    conditions: conditionsTable(results),
    'mount-warm': mountTable(results, 'warm'),
    'mount-new': mountTable(results, 'new'),
    aggregation: pairTable(results, results.aggregation, ['beside', 'alone'], ['beside aggregation', 'Without'], ofAggregation),
    objects: pairTable(results, results.objects, ['daos', 'rados'], ['DAOS', 'RADOS']),
    s3: pairTable(results, results.s3, ['daos', 'minio'], ['DAOS', 'MinIO']),
    's3-disks': pairTable(results, results['s3-disks'], ['daos-disks', 'minio-disks'], ['DAOS', 'MinIO']),
  };
}

function conditionsTable(results: Results): string {
  const [first] = Object.values(results);
  if (!first) return NOT_MEASURED;
  const rows = Object.entries(results).map(([part, { commit, peer, settings, repeats = 1, busyCores, seconds }]) => [
    ...[part, commit, settings].map((text) => `\`${text}\``),
    peer,
    String(repeats),
    busyCores.toFixed(1),
    seconds.toFixed(0),
  ]);
  const head = ['Part', 'Commit', 'Options', 'Peer', 'Repeats', 'Busy cores before it', 'Duration, s'];
  return `Version ${first.version} on ${first.host}.\n\n${markdownTable(head, rows, [0, 1, 2, 3])}`;
}

function mountTable(results: Results, phase: Phase): string {
  const part = results.default ?? results.async ?? results.cephfs;
  if (!part) return NOT_MEASURED;
  const figures = new Figures(results, phase);
  const rows = rowsOf(part).map(([id, name]) => [
    name,
    ...[...MODES, 'cephfs'].map((system) => formatFigure(figures.value(id, system))),
    ...MODES.flatMap((mode) => cellsOf(figures.ratio(id, 'cephfs', mode))),
  ]);
  const summary = (title: string, cells: (mode: string) => string[]): string[] => [`*${title}*`, '', '', '', ...MODES.flatMap(cells)];
  const means = Object.entries({ Serial: SERIAL_JOB_IDS, Parallel: PARALLEL_JOB_IDS, All: JOB_IDS }).map(([kind, jobs]) =>
    summary(`${kind} jobs: geometric mean`, (mode) => cellsOf(Ratio.meanOf(figures.mountSpeeds(jobs, mode)))),
  );
  const won = summary(`Jobs won, of ${JOB_IDS.length}`, (mode) => [countWon(figures.mountSpeeds(JOB_IDS, mode)), '']);
  const head = ['Job', 'Default, s', '`--async`, s', 'CephFS, s', 'Speed, default', 'Spread', 'Speed, `--async`', 'Spread'];
  return markdownTable(head, [...rows, ...means, won]);
}

function countWon(speeds: readonly Ratio[]): string {
  return speeds.some(({ value }) => Number.isNaN(value))
    ? MISSING
    : String(speeds.filter(({ value, isTie }) => value > 1 && !isTie).length);
}

function cellsOf(ratio: Ratio, isLessBetter = false): string[] {
  return [ratio.format(isLessBetter), ratio.formatSpread()];
}

function pairTable(
  results: Results,
  part: PartResult | undefined,
  systems: readonly [own: string, other: string],
  [ownTitle, otherTitle]: readonly [string, string],
  format: (ratio: Ratio, id: string) => string[] = (ratio) => cellsOf(ratio),
): string {
  if (!part) return NOT_MEASURED;
  const phases = PHASES.map((phase) => new Figures(results, phase));
  const rows = rowsOf(part).map(([id, name]) => [
    name,
    ...phases.flatMap((figures) => [
      ...systems.map((system) => formatFigure(figures.value(id, system))),
      ...format(figures.ratio(id, ...systems), id),
    ]),
  ]);
  return markdownTable(['', ...['Warm', 'New'].flatMap((phase) => [`${phase}: ${ownTitle}`, otherTitle, 'Ratio', 'Spread'])], rows);
}

function rowsOf({ samples }: PartResult): [id: string, name: string][] {
  return [...new Map(samples.map(({ id, name }) => [id, name]))];
}
