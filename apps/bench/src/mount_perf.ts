import { fork, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

import { CONTAINER_LABEL, LocalMount, LocalSystem, POOL_LABEL } from '@daos/local-app';
import Table from 'cli-table3';
import { Command } from 'commander';

import { wholeNumber } from './measure/size_option.js';
import type { Task } from './mount/worker.js';
import type { Result, WorkloadSizes } from './mount/workloads.js';

const WORKER = fileURLToPath(new URL('mount/worker.js', import.meta.url));
/** Calls of a program that wait at a time; Node.js has four threads for files if nobody says more. */
const THREADS = '32';
/** A pass-through file system in C, from Debian's package of that name: what a mount costs that does nothing. */
const PASS_THROUGH = 'bindfs';
const LIBRARY = '@daos/dfs';

interface Place {
  readonly name: string;
  readonly task: Pick<Task, 'place' | 'pids'>;
}

interface Options extends WorkloadSizes {
  readonly rounds: number;
  readonly dir: string;
  readonly json?: boolean;
}

export async function main(argv: readonly string[]): Promise<void> {
  const program = new Command('mount_perf')
    .description(
      'Compares file I/O through a dfuse mount with the library, a local directory and a pass-through FUSE mount, in alternating runs.',
    )
    .option('--file-mib <n>', 'size of the file that is written and read', wholeNumber, 256)
    .option('--reads <n>', 'number of 4 KiB reads and of 4 KiB writes', wholeNumber, 10_000)
    .option('--files <n>', 'number of files to create, stat and remove', wholeNumber, 10_000)
    .option('--rounds <n>', 'number of rounds; the best is reported', wholeNumber, 3)
    .option('--dir <dir>', 'directory in which the system and the local baseline are created', tmpdir())
    .option('--json', 'print one JSON object per result')
    .parse([...argv]);
  await measureAll(program.opts<Options>());
}

async function measureAll(options: Options): Promise<void> {
  const work = await mkdtemp(join(options.dir, 'daos-mount-perf-'));
  const system = new LocalSystem({ dir: join(work, 'system') });
  let mount: LocalMount | undefined;
  let passThrough: PassThrough | undefined;
  try {
    await system.start();
    mount = await LocalMount.start(system, join(work, 'mounted'));
    const engines = system.enginePids();
    const plain = join(work, 'plain');
    mkdirSync(plain);
    passThrough = mountPassThrough(plain, join(work, 'passed'));
    const none = { mount: [], engines: [] };
    const places: Place[] = [
      { name: LIBRARY, task: { place: { pool: POOL_LABEL, container: CONTAINER_LABEL }, pids: { mount: [], engines } } },
      { name: 'dfuse', task: { place: { folder: mount.directory }, pids: { mount: [mount.pid], engines } } },
      { name: 'plain folder', task: { place: { folder: plain }, pids: none } },
      ...(passThrough
        ? [{ name: PASS_THROUGH, task: { place: { folder: passThrough.folder }, pids: { ...none, mount: [passThrough.pid] } } }]
        : []),
    ];
    const results = new Map<string, Result[][]>(places.map(({ name }) => [name, []]));
    for (let round = 0; round < options.rounds; round++) {
      for (const { name, task } of places) results.get(name)?.push(await runWorker({ ...task, sizes: options }, system.agentDir));
    }
    const best = new Map([...results].map(([name, rounds]) => [name, bestOf(rounds)]));
    process.stdout.write(options.json ? lines(best) : table(best));
    if (!passThrough) process.stdout.write(`${PASS_THROUGH} is not installed, so no pass-through mount was measured\n`);
  } finally {
    passThrough?.unmount();
    await mount?.stop();
    await system.stop();
    await rm(work, { recursive: true, force: true });
  }
}

function runWorker(task: Task, agentDir: string): Promise<Result[]> {
  const env = { ...process.env, UV_THREADPOOL_SIZE: THREADS, DAOS_AGENT_DRPC_DIR: agentDir };
  const worker = fork(WORKER, { env });
  return new Promise((resolve, reject) => {
    worker.once('message', (results) => resolve(results as Result[]));
    worker.once('exit', (code) => reject(new Error(`a worker exited with code ${code}`)));
    worker.send(task);
  });
}

interface PassThrough {
  readonly folder: string;
  readonly pid: number;
  unmount(): void;
}

/** Undefined when the program is not installed. */
function mountPassThrough(from: string, folder: string): PassThrough | undefined {
  mkdirSync(folder);
  const pidFile = `${folder}.pid`;
  // it goes to the background once it is mounted
  const shell = `${PASS_THROUGH} --multithreaded "$0" "$1" -f & echo $! > "$2"; for i in $(seq 100); do grep -q " $1 " /proc/self/mounts && exit; sleep 0.1; done; exit 1`;
  if (!(process.env['PATH'] ?? '').split(':').some((path) => existsSync(join(path, PASS_THROUGH)))) return undefined;
  const { status } = spawnSync('sh', ['-c', shell, from, folder, pidFile], { stdio: 'ignore' });
  if (status !== 0) throw new Error(`${PASS_THROUGH} did not mount ${folder}`);
  return {
    folder,
    pid: Number(readFileSync(pidFile, 'utf8')),
    unmount: () =>
      void spawnSync(process.getuid?.() === 0 ? 'umount' : 'fusermount3', [...(process.getuid?.() === 0 ? [] : ['-u']), folder]),
  };
}

/** Of each workload the round that took least time. */
function bestOf(rounds: readonly Result[][]): Result[] {
  return (rounds[0] ?? []).map((_, i) => rounds.map((round) => round[i] as Result).reduce((a, b) => (b.seconds < a.seconds ? b : a)));
}

const perSecond = ({ operations, seconds }: Result): number => operations / seconds;
const micros = (seconds: number, { operations }: Result): number => (seconds / operations) * 1e6;

function table(places: ReadonlyMap<string, readonly Result[]>): string {
  const head = ['what', 'where', 'ops/s', 'p50 us', 'p99 us', 'client CPU us/op', 'engine CPU us/op', `to ${LIBRARY}`];
  const rows = new Table({
    head,
    style: { head: [], border: [], compact: true },
    colAligns: ['left', 'left', 'right', 'right', 'right', 'right', 'right', 'right'],
  });
  const library = places.get(LIBRARY) ?? [];
  for (const [i, reference] of library.entries()) {
    for (const [place, results] of places) {
      const result = results[i] as Result;
      const figures = [
        perSecond(result),
        result.p50Us,
        result.p99Us,
        micros(result.clientSeconds, result),
        micros(result.engineSeconds, result),
      ];
      const ratio = (perSecond(result) / perSecond(reference)).toFixed(2);
      rows.push([result.name, place, ...figures.map((figure) => Math.round(figure).toLocaleString('en-US')), ratio]);
    }
  }
  return `${rows.toString()}\n`;
}

function lines(places: ReadonlyMap<string, readonly Result[]>): string {
  const all = [...places].flatMap(([place, results]) =>
    results.map((result, i) => {
      const reference = places.get(LIBRARY)?.[i] as Result;
      return JSON.stringify({
        name: result.name,
        place,
        ops_per_s: perSecond(result),
        p50_us: result.p50Us,
        p99_us: result.p99Us,
        client_cpu_us: micros(result.clientSeconds, result),
        engine_cpu_us: micros(result.engineSeconds, result),
        ratio: perSecond(result) / perSecond(reference),
      });
    }),
  );
  return `${all.join('\n')}\n`;
}
