import { REDUNDANCIES, WORKLOADS } from '../cost/catalog.js';
import { PEERS, measureCosts } from '../cost_perf.js';
import { listOf } from '../measure/options.js';
import { ratesOf } from '../measure/report.js';
import { inTemporaryDirectory, withTemporarySystem } from '../measure/temporary.js';
import { mountJobs, prepareInputs, runJob } from '../mount/benchmark.js';
import { JOB_SIZES } from '../mount/job.js';
import { cephfsPlace, dfusePlace, subdirectoryOf, type Place } from '../mount/places.js';
import { CEPHFS_PROGRAMS, CEPH_PROGRAMS } from '../references/ceph_cluster.js';
import { SERVERS } from '../s3/servers.js';
import { runWorkloads, withServer } from '../s3/workloads.js';
import { readBesideAggregation } from './aggregation.js';
import { versionOf } from './conditions.js';
import type { PartName, Sample } from './results.js';

const TARGETS = 2;
const JOB_PROGRAMS = ['tar', 'diff', 'git', 'sqlite3', 'fio', 'fusermount3'];
const OBJECTS = { engines: 3, inFlight: 16, classes: 'none,RP_3', workloads: 'write-4k,read-4k,write-1m,read-1m' };
const S3_OBJECTS = { small: 6000, large: 48 };
const S3_DISKS = 4;
const OVERWRITES = 14_400;

export interface Settings {
  readonly rounds: number;
  readonly scale: number;
  readonly seconds: number;
  readonly warmUp: number;
}

interface Run extends Settings {
  /** The peer goes first. */
  readonly isReversed: boolean;
  readonly dir: string;
  readonly timeoutSeconds: number;
  readonly signal: AbortSignal;
  readonly report: (sample: Sample) => void;
}

/** A measurement that starts and removes its own systems. */
interface Part {
  readonly programs: readonly string[];
  readonly settings: readonly (keyof Settings)[];
  readonly peer?: () => string;
  readonly measure: (run: Run) => Promise<void>;
}

const ceph = (): string => `Ceph ${versionOf('ceph-osd')}`;
const S3 = { programs: ['minio'], settings: ['rounds', 'scale'], peer: () => `MinIO ${versionOf('minio')}` } as const;
const MOUNT = { programs: JOB_PROGRAMS, settings: ['rounds', 'scale'] } as const;

export const PARTS: Readonly<Record<PartName, Part>> = {
  default: { ...MOUNT, measure: (run) => measureMount('default', dfusePlace([], run.dir, 0, TARGETS), run) },
  async: { ...MOUNT, measure: (run) => measureMount('async', dfusePlace(['--async'], run.dir, 0, TARGETS), run) },
  cephfs: {
    ...MOUNT,
    programs: [...JOB_PROGRAMS, ...CEPHFS_PROGRAMS],
    peer: ceph,
    measure: (run) => measureMount('cephfs', cephfsPlace(run.dir, run.signal), run),
  },
  objects: { programs: CEPH_PROGRAMS, settings: ['seconds', 'warmUp'], peer: ceph, measure: measureObjects },
  s3: { ...S3, measure: (run) => measureS3(run) },
  's3-disks': { ...S3, measure: (run) => measureS3(run, S3_DISKS) },
  aggregation: { programs: [], settings: ['rounds', 'scale', 'seconds', 'warmUp'], measure: measureAggregation },
};

function measureMount(system: string, place: Place, run: Run): Promise<void> {
  return inTemporaryDirectory(run.dir, async (inputs) => {
    const sizes = scaled(JOB_SIZES, run);
    const jobs = mountJobs(inputs, sizes);
    await prepareInputs(jobs, { ...run, ...sizes, inputs });
    await place.use(async (mounts) => {
      for (let round = 0; round < run.rounds; round++) {
        const workspace = await subdirectoryOf(mounts, `round${round}`);
        for (const job of jobs) {
          const outcome = await runJob(job, workspace, run);
          if (outcome.status !== 'ok') throw new Error(`${job.name}: ${outcome.reason}`);
          run.report({ id: job.id, name: job.name, system, round, value: outcome.seconds });
        }
      }
    });
  });
}

async function measureObjects(run: Run): Promise<void> {
  const [classes, workloads] = [listOf(REDUNDANCIES)(OBJECTS.classes), listOf(WORKLOADS)(OBJECTS.workloads)];
  const peers = inTurn(listOf(PEERS)('daos,rados'), run.isReversed);
  for await (const record of measureCosts({ ...run, ...OBJECTS, classes, workloads, peers }, run.signal)) {
    const title = workloads.find(({ name }) => name === record.workload)?.title;
    const row = { id: `${record.workload} ${record.class}`, name: `${title}${record.class === 'none' ? '' : ', three replicas'}` };
    for (const [round, value] of [record.cold_ops_per_s, record.ops_per_s].entries()) {
      if (value !== null) run.report({ ...row, system: record.peer, round, value });
    }
  }
}

async function measureS3(run: Run, disks?: number): Promise<void> {
  for (const server of inTurn(['daos', 'minio'] as const, run.isReversed)) {
    const system = disks === undefined ? server : `${server}-disks`;
    await withServer(SERVERS[server], { dir: run.dir, disks }, async (client) => {
      for (let round = 0; round < run.rounds; round++) {
        run.signal.throwIfAborted();
        const rates = await runWorkloads(client, scaled(S3_OBJECTS, run), `${round}`);
        for (const [name, value] of Object.entries(rates)) run.report({ id: name, name, system, round, value });
      }
    });
  }
}

async function measureAggregation(run: Run): Promise<void> {
  const plan = { ...run, ...scaled({ fileMib: JOB_SIZES.fileMib, overwrites: OVERWRITES }, run) };
  const rounds = await withTemporarySystem(run.dir, { targets: TARGETS }, (system) => readBesideAggregation(system, plan));
  for (const [round, phases] of rounds.entries()) {
    for (const [system, measured] of Object.entries(phases)) {
      const { opsPerSecond, p50Us, p99Us } = ratesOf(measured);
      run.report({ system, round, id: 'rate', name: 'Reads per second', value: opsPerSecond });
      run.report({ system, round, id: 'p50', name: 'Median latency, µs', value: p50Us });
      run.report({ system, round, id: 'p99', name: '99th percentile, µs', value: p99Us });
      run.report({ system, round, id: 'seconds', name: 'Measured time, s', value: measured.seconds });
    }
  }
}

export function inTurn<T>(items: readonly T[], isReversed: boolean): readonly T[] {
  return isReversed ? items.toReversed() : items;
}

function scaled<K extends string>(sizes: Readonly<Record<K, number>>, { scale }: Settings): Record<K, number> {
  const entries = Object.entries<number>(sizes).map(([name, size]) => [name, Math.max(1, Math.round(size * scale))]);
  return Object.fromEntries(entries) as Record<K, number>;
}
