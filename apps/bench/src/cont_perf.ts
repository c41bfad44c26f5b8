import { tmpdir } from 'node:os';

import { Command, InvalidArgumentError } from 'commander';
import { daosInit, type Daos, type Pool } from '@daos/client';

import { inTemporaryDirectory } from './measure/temporary.js';
import { measureEcho } from './references/echo_reference.js';
import { openFileReference } from './references/file_reference.js';
import { measure, type Measured } from './measure/latency.js';
import { printFigures, type Figure, ratesOf } from './measure/report.js';
import { wholeNumber } from './measure/options.js';

const FLUSH_REFERENCE = 'durable 4 KiB writes of a file, one by one';
const FLUSH_BYTES = 4096;
const ECHO_BYTES = 256;
const CLIENTS_MAX = 64;

export interface ContPerfOptions {
  readonly pool: string;
  readonly agentDir?: string;
  /** Numbers of clients, one run for each. */
  readonly clients: readonly number[];
  /** Containers of each run. */
  readonly number: number;
  /** Folder on the file system that the engines write their metadata to. */
  readonly dir: string;
  readonly json?: boolean;
}

/** One attachment to the system, with its own connections, pool handle and identity for the service. */
interface Client {
  readonly daos: Daos;
  readonly pool: Pool;
}

/** Runs the metadata operations of containers and pools, one at a time per client, and returns the figures. */
export async function runContPerf(options: ContPerfOptions): Promise<Figure[]> {
  const flushes = await flushesPerSecond(options.dir);
  const figures: Figure[] = [];
  for (const count of options.clients) {
    const clients = await Promise.all(Array.from({ length: count }, () => attach(options)));
    try {
      figures.push(...(await runClients(clients, options, flushes)));
    } finally {
      await Promise.all(clients.map(({ daos }) => daos.close()));
    }
    figures.push(figureOf(`TCP echo of ${ECHO_BYTES} B`, count, await measureEcho(ECHO_BYTES, count, 5000, 1)));
  }
  return figures;
}

async function flushesPerSecond(dir: string): Promise<number> {
  return inTemporaryDirectory(dir, async (work) => {
    const reference = await openFileReference(work, FLUSH_BYTES, 1);
    try {
      const { operations, seconds } = await reference.updates();
      return operations / seconds;
    } finally {
      await reference.close();
    }
  });
}

async function attach({ agentDir, pool }: ContPerfOptions): Promise<Client> {
  const daos = await daosInit(agentDir === undefined ? {} : { agentDir });
  return { daos, pool: await daos.poolConnect(pool) };
}

async function runClients(clients: readonly Client[], { number, pool: poolId }: ContPerfOptions, flushes: number): Promise<Figure[]> {
  const label = (i: number): string => `cont_perf-${process.pid}-${i}`;
  const idle = [...clients];
  const figures: Figure[] = [];
  const run = async (name: string, operation: (client: Client, i: number) => Promise<unknown>): Promise<void> => {
    const measured = await measure(number, clients.length, async (i) => {
      const client = idle.pop();
      if (!client) throw new Error('more operations in flight than clients');
      await operation(client, i);
      idle.push(client);
    });
    figures.push({
      ...figureOf(name, clients.length, measured),
      reference: FLUSH_REFERENCE,
      referenceOpsPerSecond: flushes,
    });
  };
  await run('pool connect and disconnect', async ({ daos }) => (await daos.poolConnect(poolId)).close());
  await run('container create', ({ pool }, i) => pool.contCreate({ label: label(i) }));
  await run('container open and close', async ({ pool }, i) => (await pool.contOpen(label(i), { mode: 'rw' })).close());
  await run('container destroy', ({ pool }, i) => pool.contDestroy(label(i)));
  return figures;
}

function figureOf(name: string, clients: number, measured: Measured): Figure {
  return {
    name: `${name}, ${clients} ${clients === 1 ? 'client' : 'clients'}`,
    ...ratesOf(measured),
  };
}

function counts(text: string): number[] {
  const list = text.split(',').map(Number);
  if (list.every((count) => Number.isInteger(count) && count >= 1 && count <= CLIENTS_MAX)) return list;
  throw new InvalidArgumentError(`expected comma-separated numbers from 1 to ${CLIENTS_MAX}`);
}

export function contPerfProgram(): Command {
  return new Command('cont_perf')
    .description('Measures the metadata service: pool connect and container create, open, close and destroy.')
    .option('-P, --pool <pool>', 'pool, by label or UUID', 'tank')
    .option('--agent-dir <dir>', 'directory of the agent socket')
    .option('-c, --clients <list>', 'client counts, one run for each', counts, [1, 4])
    .option('-n, --number <n>', 'containers per run', wholeNumber, 100)
    .option('-D, --dir <dir>', "directory on the engines' file system for the baseline measurement", tmpdir())
    .option('--json', 'print one JSON object per result');
}

/** The program: parses arguments, runs, prints. */
export async function main(argv: readonly string[]): Promise<void> {
  const options = contPerfProgram()
    .parse([...argv])
    .opts<ContPerfOptions>();
  printFigures(await runContPerf(options), options.json === true);
}
