import { tmpdir } from 'node:os';
import { resolve } from 'node:path';

import { daosInit } from '@daos/client';
import { dfsConnect, type DfsFile } from '@daos/dfs';
import { Command } from 'commander';

import { compileWithSdk } from './c/compile.js';
import { CWorker, type CpuRound, type Workload } from './c/worker.js';
import { ROUND_MS } from './measure/in_turns.js';
import { wholeNumber } from './measure/options.js';
import { terminalTable } from './measure/table.js';
import { withTemporarySystem } from './measure/temporary.js';

const [KIB, MIB] = [2 ** 10, 2 ** 20];
const [POOL, CONTAINER, PATH, FILE_BYTES] = ['tank', 'c_perf', '/data', 16 * MIB];
/** The first of them only warms up. */
const ROUNDS = 8;
const STARTS = 5;

/** Reads come first, so that they do not compete with the aggregation of overwritten data. */
const WORKLOADS = [false, true].flatMap((isWrite) => {
  const verb = isWrite ? 'write' : 'read';
  return [
    { name: `${verb} 1 MiB, blocking`, isWrite, bytes: MIB, depth: 1, target: 0.7 },
    { name: `${verb} 4 KiB, 16 in flight`, isWrite, bytes: 4 * KIB, depth: 16, target: 0.7 },
    { name: `${verb} 4 KiB, blocking`, isWrite, bytes: 4 * KIB, depth: 1, target: 0.6 },
  ];
});

export async function main(argv: readonly string[]): Promise<void> {
  const { sdk, targets } = new Command('c_perf')
    .description('Measures file I/O through libdfs and through the TypeScript client, in alternating rounds on a temporary system.')
    .option('--sdk <dir>', 'the result of `npm run sdk`; without it, an SDK is built first', (path) => resolve(path))
    .option('--targets <n>', 'number of targets per engine', wholeNumber, 2)
    .parse([...argv])
    .opts<{ sdk?: string; targets: number }>();
  await withTemporarySystem(tmpdir(), { targets }, async (system, work) => {
    const program = await compileWithSdk('c/worker.c', work, sdk);
    process.stdout.write(await compare(program, system.agentDir));
  });
}

async function compare(program: string, agentDir: string): Promise<string> {
  await using daos = await daosInit({ agentDir });
  await using connection = await dfsConnect(daos, POOL, CONTAINER, { create: {} });
  await using file = await connection.dfs.open(PATH, { create: true, access: 'rw' });
  await file.write(Buffer.alloc(FILE_BYTES, 1), 0);
  const start = (): Promise<CWorker> => CWorker.start(program, [POOL, CONTAINER, PATH, String(FILE_BYTES)], agentDir);
  const firstCalls: number[] = [];
  while (firstCalls.length < STARTS) {
    await using started = await start();
    firstCalls.push(started.firstCallSeconds);
  }

  await using worker = await start();
  const privateBytes = [worker.bridgePrivateBytes()];
  const head = ['what', 'C ops/s', 'TypeScript ops/s', 'ratio', 'target', 'C CPU us/op', 'TypeScript CPU us/op'];
  const table = terminalTable(head);
  for (const workload of WORKLOADS) {
    const [cRounds, typescriptRounds]: [CpuRound[], CpuRound[]] = [[], []];
    while (cRounds.length < ROUNDS) {
      typescriptRounds.push(await typescriptRound(file, workload));
      cRounds.push(await worker.round(workload, ROUND_MS));
      privateBytes.push(worker.bridgePrivateBytes());
    }
    const [c, typescript] = [ratesOf(cRounds), ratesOf(typescriptRounds)];
    const ratio = (c.perSecond / typescript.perSecond).toFixed(2);
    const whole = (...values: number[]): number[] => values.map(Math.round);
    table.push([workload.name, ...whole(c.perSecond, typescript.perSecond), ratio, workload.target, ...whole(c.cpuUs, typescript.cpuUs)]);
  }
  const megabytes = (bytes = 0): string => `${(bytes / 1e6).toFixed(1)} MB`;
  return [
    table.toString(),
    `first call (dfs_connect): ${firstCalls.sort((a, b) => a - b)[STARTS >> 1]?.toFixed(2)} s, median of ${STARTS}; target 0.5 s`,
    `private memory of the bridge: ${megabytes(privateBytes[0])} at first, at most ${megabytes(Math.max(...privateBytes))}; target 40 MB\n`,
  ].join('\n');
}

/** The same transfers as worker.c makes. */
async function typescriptRound(file: DfsFile, { isWrite, bytes, depth }: Workload): Promise<CpuRound> {
  const buffers = Array.from({ length: depth }, () => Buffer.alloc(bytes, 1));
  const [cpu, started] = [process.cpuUsage(), performance.now()];
  let operations = 0;
  const transferUntilOver = async (buffer: Buffer): Promise<void> => {
    do {
      const offset = (operations++ * bytes) % FILE_BYTES;
      await (isWrite ? file.write(buffer, offset) : file.read(buffer, offset));
    } while (performance.now() - started < ROUND_MS);
  };
  await Promise.all(buffers.map(transferUntilOver));
  const { user, system } = process.cpuUsage(cpu);
  return { operations, seconds: (performance.now() - started) / 1000, cpuSeconds: (user + system) / 1e6 };
}

function ratesOf(rounds: readonly CpuRound[]): { perSecond: number; cpuUs: number } {
  const total = (field: keyof CpuRound): number => rounds.slice(1).reduce((sum, round) => sum + round[field], 0);
  return { perSecond: total('operations') / total('seconds'), cpuUs: (1e6 * total('cpuSeconds')) / total('operations') };
}
