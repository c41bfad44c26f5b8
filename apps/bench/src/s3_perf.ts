import { randomBytes } from 'node:crypto';
import { tmpdir } from 'node:os';

import { errorMessage, pollUntil, unsignedOption } from '@daos/gurt';
import { Command, InvalidArgumentError, Option } from 'commander';

import { measure } from './measure/latency.js';
import { isInstalled } from './measure/program.js';
import { terminalTable } from './measure/table.js';
import { inTemporaryDirectory } from './measure/temporary.js';
import { S3Client } from './s3/client.js';
import { SERVERS, type ServerKind } from './s3/servers.js';

const IN_FLIGHT = 16;
const BUCKET = 'bench';
const SMALL_BYTES = 4096;
const LARGE_BYTES = 16 << 20;
const LISTINGS = 3;
const READY_TIMEOUT_MS = 60_000;

interface S3PerfOptions {
  readonly servers: readonly string[];
  readonly small: number;
  readonly large: number;
  readonly targets: number;
  readonly dir: string;
  readonly json?: boolean;
}

/** By workload, with its unit. */
type Rates = Record<string, number>;

async function runWorkloads(client: S3Client, { small, large }: S3PerfOptions): Promise<Rates> {
  const data = randomBytes(LARGE_BYTES);
  const rate = async (count: number, operation: (i: number) => Promise<unknown>): Promise<number> =>
    count / (await measure(count, IN_FLIGHT, operation)).seconds;
  const put = (prefix: string, size: number) => (i: number) => client.send('PUT', `/${BUCKET}/${prefix}/${i}`, data.subarray(0, size));
  const get = (prefix: string, size: number) => async (i: number) => {
    const { bytes } = await client.send('GET', `/${BUCKET}/${prefix}/${i}`);
    if (bytes !== size) throw new Error(`${prefix}/${i} has ${bytes} bytes instead of ${size}`);
  };
  const list = async (): Promise<void> => {
    const keys = await client.count(BUCKET, 'small/');
    if (keys !== small) throw new Error(`the listing has ${keys} keys instead of ${small}`);
  };
  // Servers compile code and allocate volumes at first.
  for (const operation of [put, get]) await rate(Math.ceil(small / 4), operation('warm', SMALL_BYTES));
  return {
    'PUT 4 KiB (1/s)': await rate(small, put('small', SMALL_BYTES)),
    'GET 4 KiB (1/s)': await rate(small, get('small', SMALL_BYTES)),
    'list (keys/s)': (small * LISTINGS) / (await measure(LISTINGS, 1, list)).seconds,
    'PUT 16 MiB (MB/s)': ((await rate(large, put('large', LARGE_BYTES))) * LARGE_BYTES) / 1e6,
    'GET 16 MiB (MB/s)': ((await rate(large, get('large', LARGE_BYTES))) * LARGE_BYTES) / 1e6,
  };
}

/** A server that has just started may accept some requests and fail others. */
async function createBucket(client: S3Client): Promise<void> {
  let failure: unknown;
  const put = (i: number): Promise<unknown> => client.send('PUT', `/${BUCKET}/ready/${i}`, randomBytes(SMALL_BYTES));
  const isReady = async (): Promise<boolean> => {
    await client.send('PUT', `/${BUCKET}`).catch(() => undefined);
    return measure(10 * IN_FLIGHT, IN_FLIGHT, put).then(Boolean, (error: unknown) => {
      failure = error;
      return false;
    });
  };
  if (!(await pollUntil(isReady, { everyMs: 500, timeoutMs: READY_TIMEOUT_MS }))) throw new Error(`not ready: ${errorMessage(failure)}`);
}

async function measureServer(kind: ServerKind, options: S3PerfOptions): Promise<Rates> {
  return inTemporaryDirectory(options.dir, async (dir) => {
    const server = await kind.start(dir, options.targets);
    const client = new S3Client(server.port, server.credentials);
    try {
      await createBucket(client);
      return await runWorkloads(client, options);
    } finally {
      client.close();
      await server.stop();
    }
  });
}

/** The program: parses arguments, runs, prints. */
export async function main(argv: readonly string[]): Promise<void> {
  const names = Object.keys(SERVERS);
  const count = unsignedOption(InvalidArgumentError, 1);
  const options = new Command('s3_perf')
    .description(`Measures the S3 gateway on a temporary system, and then its peers, with ${IN_FLIGHT} requests in flight.`)
    .addOption(new Option('--servers <names...>', 'servers to measure').choices(names).default(names))
    .option('--small <count>', 'objects of 4 KiB, which are also listed', count, 10_000)
    .option('--large <count>', 'objects of 16 MiB', count, 96)
    .option('--targets <n>', 'number of targets of the DAOS engine', count, 2)
    .option('-D, --dir <dir>', "directory for the servers' storage", tmpdir())
    .option('--json', 'print one JSON object per server')
    .parse([...argv])
    .opts<S3PerfOptions>();
  const rows: Record<string, string | number>[] = [];
  for (const [server, kind] of Object.entries(SERVERS).filter(([name]) => options.servers.includes(name))) {
    if (kind.program !== undefined && !isInstalled(kind.program)) {
      process.stderr.write(`${server} is left out: ${kind.program} is not on the PATH\n`);
      continue;
    }
    try {
      const rates = Object.entries(await measureServer(kind, options)).map(([name, value]) => [name, Math.round(value)] as const);
      rows.push({ server, ...Object.fromEntries(rates), flushes: kind.flushes });
    } catch (error) {
      process.stderr.write(`${server} has failed: ${errorMessage(error)}\n`);
      process.exitCode = 1;
    }
  }
  const table = terminalTable(Object.keys(rows[0] ?? {}));
  table.push(...rows.map((row) => Object.values(row)));
  process.stdout.write(`${options.json ? rows.map((row) => JSON.stringify(row)).join('\n') : table.toString()}\n`);
}
