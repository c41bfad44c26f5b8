import { mkdirSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { unsignedOption } from '@daos/gurt';
import { Command, InvalidArgumentError, Option } from 'commander';

import { withInterruption } from './measure/interruption.js';
import { existingDirectory, listOf, positiveSeconds } from './measure/options.js';
import { isInstalled } from './measure/program.js';
import { formatFigure } from './measure/table.js';
import { CHECKOUT, conditionsOf } from './release/conditions.js';
import { headline } from './release/headline.js';
import { renderPages } from './release/pages.js';
import { PARTS, type Settings } from './release/parts.js';
import { measureRepeats } from './release/repeats.js';
import { PART_NAMES, loadResults, saveResult, type PartName, type PartResult, type Sample } from './release/results.js';

/** The files of all rounds have to fit into the default pool. */
const SCALE_MAX = 2;
const IDLE_CORES_MAX = 0.2;
const FLAGS: Record<keyof Settings, string> = { rounds: '--rounds', scale: '--scale', seconds: '--seconds', warmUp: '--warm-up' };

interface Options extends Settings {
  readonly parts: readonly PartName[];
  readonly repeats: number;
  readonly timeout: number;
  readonly dir: string;
  readonly results: string;
  readonly pages: string;
  readonly renderOnly?: boolean;
}

export async function main(argv: readonly string[]): Promise<void> {
  const options = new Command('release_perf')
    .description('Measures this checkout beside CephFS, RADOS and MinIO, and rewrites the figures of the performance page and the READMEs.')
    .option('--parts <list>', 'comma-separated parts to measure; the others keep their saved results', listOf(PART_NAMES), [...PART_NAMES])
    .option('--repeats <n>', 'times that all parts are measured, with new systems', unsignedOption(InvalidArgumentError, 1), 3)
    .option(
      '--rounds <n>',
      'rounds on the same processes: the first is new, the others are warm',
      unsignedOption(InvalidArgumentError, 2),
      3,
    )
    .option('--scale <factor>', 'multiplies the numbers of files and requests, and the sizes of large files', scaleFactor, 1)
    .option('--seconds <s>', 'measured time of each rate in the parts objects and aggregation', positiveSeconds, 3)
    .option('--warm-up <s>', 'time for which each of those runs before it is measured', positiveSeconds, 5)
    .option('--timeout <s>', 'time after which a program on a mount is killed', positiveSeconds, 120)
    .option('--dir <dir>', 'directory on the disk to measure', existingDirectory, tmpdir())
    .option('--results <dir>', 'directory in which each part is saved when it ends', join(CHECKOUT, 'build', 'performance'))
    .option('--pages <dir>', 'checkout whose pages are rewritten', existingDirectory, CHECKOUT)
    .addOption(
      new Option('--render-only', 'only rewrite the pages from the saved results').conflicts(['parts', 'repeats', ...Object.keys(FLAGS)]),
    )
    .parse([...argv])
    .opts<Options>();
  const failed = options.renderOnly ? [] : await withInterruption((signal) => measureParts(options, signal));
  const results = loadResults(options.results);
  if (Object.keys(results).length === 0)
    throw new Error(`${options.results} has no results, so the pages are unchanged; measure a part first`);
  for (const { path, text } of renderPages(options.pages, results)) writeFileSync(path, text);
  process.stdout.write(`${headline(results, 'en')}\n`);
  const absent = PART_NAMES.filter((name) => !results[name]);
  if (absent.length > 0) progress(`the pages lack the results of --parts ${absent.join(',')}`);
  if (failed.length > 0) throw new Error(`not all parts succeeded; run again with --parts ${failed.join(',')}`);
}

/** Returns the parts that failed. What can be checked is checked before the first one starts. */
async function measureParts(options: Options, signal: AbortSignal): Promise<PartName[]> {
  const missing = new Set(options.parts.flatMap((name) => PARTS[name].programs).filter((program) => !isInstalled(program)));
  if (missing.size > 0) throw new Error(`not on the PATH: ${[...missing].join(', ')}; install them, or select other --parts`);
  renderPages(options.pages, {});
  mkdirSync(options.results, { recursive: true });
  return measureRepeats({
    ...options,
    signal,
    measure: (name, isReversed) => measurePart(name, { ...options, isReversed }, signal),
    save: (name, result) => {
      saveResult(options.results, name, result);
      progress(`${name}: saved after ${result.seconds.toFixed(0)} s`);
    },
    warn: progress,
  });
}

async function measurePart(name: PartName, options: Options & { readonly isReversed: boolean }, signal: AbortSignal): Promise<PartResult> {
  const part = PARTS[name];
  const startMs = performance.now();
  const settings = part.settings.map((setting) => `${FLAGS[setting]} ${options[setting]}`).join(' ');
  const conditions = { ...(await conditionsOf(options.dir)), peer: part.peer?.() ?? '', settings };
  progress(`${name}: ${settings}`);
  if (conditions.busyCores > IDLE_CORES_MAX) progress(`warning: the host is not idle: ${conditions.busyCores.toFixed(1)} cores are busy`);
  const samples: Sample[] = [];
  const report = (sample: Sample): void => {
    samples.push(sample);
    progress(`  ${sample.system}, round ${sample.round + 1}: ${sample.name}: ${formatFigure(sample.value)}`);
  };
  await part.measure({ ...options, timeoutSeconds: Math.ceil(options.timeout), signal, report });
  return { ...conditions, seconds: (performance.now() - startMs) / 1000, samples };
}

function progress(line: string): void {
  process.stderr.write(`${line}\n`);
}

function scaleFactor(text: string): number {
  const factor = Number(text);
  if (!(factor > 0 && factor <= SCALE_MAX)) throw new InvalidArgumentError(`expected a factor above 0, and at most ${SCALE_MAX}`);
  return factor;
}
