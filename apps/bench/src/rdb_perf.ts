import { tmpdir } from 'node:os';

import { Command } from 'commander';

import { isInstalled } from './measure/program.js';
import { inTemporaryDirectory } from './measure/temporary.js';
import { EtcdCluster } from './references/etcd_cluster.js';
import { measure, type Measured } from './measure/latency.js';
import { RdbCluster, type PerfCluster } from './rdb/rdb_cluster.js';
import { printFigures, type Figure } from './measure/report.js';
import { byteCount, wholeNumber } from './measure/options.js';

interface RdbPerfOptions {
  readonly replicas: number;
  readonly inFlight: string;
  readonly size: number;
  readonly seconds: number;
  readonly dir: string;
  readonly reference: boolean;
  readonly json?: boolean;
}

const KEYS = 1000;
const WARM_UP = 2000;
/** Both are measured in turns, so that what else the machine does hits both. */
const ROUNDS = 3;

/** Measures durable updates of a replicated database beside etcd's, each replica in a process of its own. */
export async function runRdbPerf(options: RdbPerfOptions): Promise<Figure[]> {
  return inTemporaryDirectory(options.dir, async (dir) => {
    const clusters: PerfCluster[] = [];
    try {
      const ours = await RdbCluster.start(dir, options.replicas);
      clusters.push(ours);
      const etcd = options.reference ? await EtcdCluster.start(dir, options.replicas) : undefined;
      if (etcd) clusters.push(etcd);
      const figures: Figure[] = [];
      for (const inFlight of options.inFlight.split(',').map(wholeNumber)) {
        const runs: { ours: Measured; etcd: Measured | undefined }[] = [];
        for (const cluster of clusters) await load(cluster, options, Math.min(inFlight * 100, WARM_UP), inFlight);
        for (let round = 0; round < ROUNDS; round++) {
          const count = Infinity;
          runs.push({ ours: await load(ours, options, count, inFlight), etcd: etcd && (await load(etcd, options, count, inFlight)) });
        }
        figures.push(figureOf(options, inFlight, runs));
      }
      return figures;
    } finally {
      for (const cluster of clusters) await cluster.stop();
    }
  });
}

function load(cluster: PerfCluster, { size, seconds }: RdbPerfOptions, count: number, inFlight: number): Promise<Measured> {
  const value = Buffer.alloc(size, 7);
  const operations = Math.min(count, Number.MAX_SAFE_INTEGER);
  return measure(operations, inFlight, (i) => cluster.update(Buffer.from(`key ${i % KEYS}`), value), {
    secondsMax: seconds / ROUNDS,
  });
}

function figureOf(options: RdbPerfOptions, inFlight: number, runs: readonly { ours: Measured; etcd: Measured | undefined }[]): Figure {
  const rateOf = (measured: readonly (Measured | undefined)[]): number => {
    const found = measured.filter((one) => one !== undefined);
    return found.reduce((sum, one) => sum + one.operations, 0) / found.reduce((sum, one) => sum + one.seconds, 0);
  };
  const opsPerSecond = rateOf(runs.map(({ ours }) => ours));
  const latency = runs.at(-1)?.ours.latency;
  return {
    name: `update, ${options.size} B, ${options.replicas} replicas, ${inFlight} in flight`,
    opsPerSecond,
    mbPerSecond: (opsPerSecond * options.size) / 1e6,
    p50Us: latency?.percentile(50) ?? 0,
    p99Us: latency?.percentile(99) ?? 0,
    ...(options.reference ? { reference: 'etcd', referenceOpsPerSecond: rateOf(runs.map(({ etcd }) => etcd)) } : {}),
  };
}

export function rdbPerfProgram(): Command {
  return new Command('rdb_perf')
    .description('Measures durable updates of a replicated metadata database, and of etcd for comparison if it is installed.')
    .option('-r, --replicas <n>', 'number of replicas, one process each', wholeNumber, 3)
    .option('-C, --in-flight <list>', 'updates in flight, one run for each number', '1,64')
    .option('-s, --size <bytes>', 'size of a value', byteCount, 256)
    .option('-t, --seconds <n>', 'duration of each run', wholeNumber, 6)
    .option('-D, --dir <dir>', 'parent of the temporary directory', tmpdir())
    .option('--no-reference', 'skip the etcd comparison')
    .option('--json', 'print one JSON object per result');
}

/** The program: parses arguments, runs, prints. */
export async function main(argv: readonly string[]): Promise<void> {
  const options = rdbPerfProgram()
    .parse([...argv])
    .opts<RdbPerfOptions>();
  const reference = options.reference && isInstalled('etcd');
  if (options.reference && !reference) process.stderr.write('rdb_perf: etcd is not installed (Debian: etcd-server); measured without it\n');
  printFigures(await runRdbPerf({ ...options, reference }), options.json === true);
}
