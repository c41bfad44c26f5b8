import { tmpdir } from 'node:os';

import { errorMessage, unsignedOption } from '@daos/gurt';
import { Command, InvalidArgumentError, Option } from 'commander';

import { isInstalled } from './measure/program.js';
import { terminalTable } from './measure/table.js';
import { SERVERS, type Layout } from './s3/servers.js';
import { IN_FLIGHT, runVersioning, runWorkloads, warmUp, withServer } from './s3/workloads.js';

interface S3PerfOptions extends Layout {
  readonly servers: readonly string[];
  readonly small: number;
  readonly large: number;
  readonly versioning?: boolean;
  readonly dir: string;
  readonly json?: boolean;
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
    .option('--targets <n>', 'number of targets of each DAOS engine; default: as daos_local', count)
    .option('--disks <n>', 'DAOS and MinIO store redundantly on this many directories', unsignedOption(InvalidArgumentError, 2))
    .option('--erasure-code', 'with --disks: DAOS uses parity, as MinIO does, instead of replicas')
    .option('--versioning', 'instead, compare PUTs of 4 KiB in buckets without and with versioning')
    .option('-D, --dir <dir>', "directory for the servers' storage", tmpdir())
    .option('--json', 'print one JSON object per server')
    .parse([...argv])
    .opts<S3PerfOptions>();
  if (options.erasureCode && options.disks === undefined) throw new Error('--erasure-code needs --disks');
  const rows: Record<string, string | number>[] = [];
  for (const [server, kind] of Object.entries(SERVERS).filter(([name]) => options.servers.includes(name))) {
    if (kind.program !== undefined && !isInstalled(kind.program)) {
      process.stderr.write(`${server} is left out: ${kind.program} is not on the PATH\n`);
      continue;
    }
    if (kind === SERVERS.seaweedfs && options.disks !== undefined) {
      process.stderr.write(`${server} is left out: --disks does not apply to it\n`);
      continue;
    }
    try {
      const measured = await withServer(kind, options, async (client) => {
        if (options.versioning) return runVersioning(client, options.small);
        await warmUp(client, Math.ceil(options.small / 4));
        return runWorkloads(client, options);
      });
      const rates = Object.entries(measured).map(([name, value]) => [name, Math.round(value)] as const);
      rows.push({ server, ...Object.fromEntries(rates), flushes: kind.flushes });
    } catch (error) {
      process.stderr.write(`${server} has failed: ${errorMessage(error)}\n`);
      process.exitCode = 1;
    }
  }
  const [head = [], ...lines] = Object.keys(rows[0] ?? {}).map((name) => [name, ...rows.map((row) => String(row[name]))]);
  const table = terminalTable(head);
  table.push(...lines);
  process.stdout.write(`${options.json ? rows.map((row) => JSON.stringify(row)).join('\n') : table.toString()}\n`);
}
