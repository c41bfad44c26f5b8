import { tmpdir } from 'node:os';

import { Command } from 'commander';

import { withInterruption } from './measure/interruption.js';
import { scaledCount, wholeNumber, atMost, listOf, existingDirectory } from './measure/options.js';
import { inTemporaryDirectory } from './measure/temporary.js';
import { runBenchmark } from './mount/benchmark.js';
import { JOB_IDS, JOB_SIZES, PARALLEL_JOB_IDS, SERIAL_JOB_IDS, type JobId, type JobSizes } from './mount/job.js';
import { dfusePlace, directoryPlace, type Place } from './mount/places.js';
import { resultJson, resultTable, type Result } from './mount/results.js';

const PLACE_IDS = ['dfuse', 'async', 'local'] as const;
type PlaceId = (typeof PLACE_IDS)[number];

const RD_FAC_MAX = 4;
/** A day; timers overflow at 24 days. */
const TIMEOUT_SECONDS_MAX = 86_400;

interface Options extends JobSizes {
  readonly jobs: readonly JobId[];
  readonly places: readonly PlaceId[];
  readonly rdFac: number;
  readonly targets: number;
  readonly second?: readonly string[];
  readonly rounds: number;
  readonly timeout: number;
  readonly dir: string;
  readonly json?: boolean;
}

export async function main(argv: readonly string[]): Promise<void> {
  const program = new Command('mount_perf')
    .description('Times everyday jobs on a dfuse mount of a temporary system, on the local disk and on other mounted file systems.')
    .argument('[directories...]', 'other file systems to compare with; the jobs run in a temporary subdirectory of each')
    .option('--jobs <list>', `comma-separated jobs to report; the parallel ones are ${PARALLEL_JOB_IDS.join(',')}`, listOf(JOB_IDS), [
      ...SERIAL_JOB_IDS,
    ])
    .option('--places <list>', 'comma-separated: dfuse in default mode, dfuse --async, the local disk', listOf(PLACE_IDS), [...PLACE_IDS])
    .option('--files <n>', 'number of small files for tar and git', wholeNumber, JOB_SIZES.files)
    .option('--file-mib <n>', 'size of the file that is written and read', wholeNumber, JOB_SIZES.fileMib)
    .option('--reads <n>', 'number of random 4 KiB reads and of random 4 KiB writes', wholeNumber, JOB_SIZES.reads)
    .option('--commits <n>', 'number of SQLite transactions', wholeNumber, JOB_SIZES.commits)
    .option('--rd-fac <n>', 'redundancy factor of the container; the system has n + 1 engines', atMost(RD_FAC_MAX, scaledCount), 0)
    .option('--targets <n>', 'number of targets per engine', wholeNumber, 2)
    .option('--second <directories...>', 'the same directories in a second mount, in their order, for the jobs of a second client')
    .option('--rounds <n>', 'number of rounds; the best is reported', wholeNumber, 1)
    .option('--timeout <seconds>', 'time after which a program of a job is killed', atMost(TIMEOUT_SECONDS_MAX, wholeNumber), 1800)
    .option('--dir <dir>', 'directory in which the system and the local baseline are created', tmpdir())
    .option('--json', 'print one JSON object per result')
    .parse([...argv]);
  const options = program.opts<Options>();
  const results = await measure(options, program.args);
  process.stdout.write(`${options.json ? results.map(resultJson).join('\n') : resultTable(results)}\n`);
  const failures = results.filter(({ outcome }) => outcome.status === 'failed');
  if (failures.length > 0) throw new Error(`${failures.length} of ${results.length} jobs failed`);
}

async function measure(options: Options, directories: readonly string[]): Promise<Result[]> {
  const dir = existingDirectory(options.dir);
  const own: Record<PlaceId, Place> = {
    dfuse: dfusePlace([], dir, options.rdFac, options.targets),
    async: dfusePlace(['--async'], dir, options.rdFac, options.targets),
    local: directoryPlace('local disk', dir),
  };
  const seconds = (options.second ?? []).map(existingDirectory);
  if (seconds.length > directories.length) throw new Error('--second names more directories than are compared; list those before it');
  const places = [
    ...options.places.map((id) => own[id]),
    ...directories.map((path, i) => directoryPlace(path, existingDirectory(path), seconds[i])),
  ];
  const onProgress = (line: string): void => void process.stderr.write(`${line}\n`);

  return withInterruption((signal) =>
    inTemporaryDirectory(dir, (inputs) =>
      runBenchmark({ ...options, places, inputs, onProgress, timeoutSeconds: options.timeout, signal }),
    ),
  );
}
