import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { uuidGenerate } from '@daos/common';
import { vosPoolCreate, vosPoolOpen } from '@daos/vos';
import { Command, Option } from 'commander';

import type { MeasuredInTurns } from './measure/in_turns.js';
import { inTemporaryDirectory } from './measure/temporary.js';
import type { LmdbWriters } from './references/lmdb_reference.js';
import { parseCommands, type PerfCommand } from './measure/perf_command.js';
import { printFigures, type Figure, ratesOf } from './measure/report.js';
import { byteCount, wholeNumber } from './measure/options.js';
import { openVosReference, type VosReference } from './references/vos_reference.js';
import { VosWorkload, isWrite, type VosWorkloadOptions } from './vos_workload.js';

const COMMANDS = 'UFVQIPADG';
/** Parameters without a value: punch whole dkeys; aggregate with a full scan, merge all that meets. */
const WORDS: Readonly<Record<string, readonly string[]>> = { P: ['d'], A: ['f', 'm'] };

interface VosPerfOptions extends VosWorkloadOptions {
  readonly dir: string;
  readonly run: string;
  readonly wait?: boolean;
  readonly pool?: string;
  readonly cont?: string;
  readonly json?: boolean;
  readonly reference: LmdbWriters | false;
  readonly durability: 'full' | 'none';
}

/** Runs the commands against a fresh pool in a temporary folder, which is removed. */
export async function runVosPerf(options: VosPerfOptions): Promise<Figure[]> {
  const commands = parseCommands(options.run, COMMANDS, Object.values(WORDS).flat());
  for (const command of commands) checkCommand(command);
  return inTemporaryDirectory(options.dir, async (dir) => {
    const uuid = options.pool ?? uuidGenerate();
    await vosPoolCreate({ dir: join(dir, 'pool'), uuid, scmBytes: options.scm, nvmeBytes: options.nvme });
    const pool = await vosPoolOpen({ dir: join(dir, 'pool'), uuid, durability: options.durability });
    try {
      const containerUuid = options.cont ?? uuidGenerate();
      await pool.containerCreate(containerUuid);
      const container = pool.containerOpen(containerUuid);
      const workload = new VosWorkload(pool, container, options);
      if (options.wait) await pause('press Enter to start');
      const keys = options.objects * options.dkeys * options.akeys;
      const isPrinting = commands.some(({ print }) => print);
      const reference =
        options.reference && isPrinting ? await openVosReference(dir, keys, { ...options, writers: options.reference }) : undefined;
      const figures: Figure[] = [];
      try {
        for (const command of commands) {
          if (command.print) figures.push(figureOf(command, options, await workload.measure(command, reference), reference));
          else await workload.run(command);
        }
      } finally {
        await reference?.close();
      }
      container.close();
      return figures;
    } finally {
      await pool.close();
    }
  });
}

/** Refuses parameters that would have no effect. */
function checkCommand({ letter, keepCounter, offset, size, parameters }: PerfCommand): void {
  const refuse = (name: string): never => {
    throw new Error(`-R: "${letter}" does not take ${name}`);
  };
  if (keepCounter) refuse('k');
  if (offset !== undefined) refuse('o=');
  if (size !== undefined) refuse('s=');
  const unknown = parameters.filter((word) => !WORDS[letter]?.includes(word));
  if (unknown.length > 0) refuse(unknown.join());
}

function figureOf(command: PerfCommand, options: VosPerfOptions, measured: MeasuredInTurns, found: VosReference | undefined): Figure {
  const { letter } = command;
  const verb =
    { U: 'update', F: 'fetch', V: 'verify', Q: 'query', I: 'iterate', P: 'punch', A: 'aggregate', D: 'discard', G: 'garbage collection' }[
      letter
    ] ?? letter;
  const isData = 'UFV'.includes(letter);
  const kind = options.array ? 'array' : 'single value';
  const { referenceOpsPerSecond } = measured;
  const reference = isWrite(command) ? found?.updateName : found?.fetchName;
  const isInFlight = 'UP'.includes(letter);
  return {
    name: `vos_perf ${verb} ${options.size} B ${kind}${isInFlight ? `, ${options.inFlight} in flight` : ''}`,
    ...ratesOf(measured, isData ? options.size : 0),
    ...(reference !== undefined && referenceOpsPerSecond !== undefined ? { reference, referenceOpsPerSecond } : {}),
  };
}

async function pause(text: string): Promise<void> {
  process.stderr.write(`${text}\n`);
  await new Promise((resolve) => process.stdin.once('data', resolve));
  process.stdin.pause();
}

export function vosPerfProgram(): Command {
  return new Command('vos_perf')
    .description('Measures the versioned object store of one target, without the network, and plain LMDB for comparison.')
    .option('-P, --scm <bytes>', 'size of the index', byteCount, 2 * 2 ** 30)
    .option('-N, --nvme <bytes>', 'size of the data file for values of 4 KiB and more; 0: none', byteCount, 0)
    .option('-D, --dir <dir>', 'parent of the temporary directory', tmpdir())
    .option('-u, --pool <uuid>', 'UUID of the pool')
    .option('-X, --cont <uuid>', 'UUID of the container')
    .option('-o, --objects <n>', 'objects', wholeNumber, 1)
    .option('-d, --dkeys <n>', 'dkeys per object', wholeNumber, 256)
    .option('-a, --akeys <n>', 'akeys per dkey', wholeNumber, 16)
    .option('-n, --values <n>', 'values or extents per akey', wholeNumber, 16)
    .option('-s, --size <bytes>', 'size of a value', byteCount, 64)
    .option('-A, --array [order]', 'array values instead of single values; R: in random order')
    .option('-i, --integer-dkeys', 'uint64 dkeys')
    .option('-I, --constant-akey', 'use the same name for all akeys')
    .option('-C, --in-flight <n>', 'updates in flight; updates in the same event loop iteration share a flush', wholeNumber, 32)
    .option(
      '-R, --run <commands>',
      'U update, F fetch, V verify, Q query, I iterate, P punch, A aggregate, D discard, G garbage collection; parameters after ";": ' +
        'p print, v verbose, i=N iterations, O= D= a= n= parts of the run (I: only O=; not for A, D, G), d (P: whole dkeys), f m (A: full scan, force merge)',
      'U;p F;p',
    )
    .option('-w, --wait', 'wait for Enter before the first command')
    .addOption(
      new Option('--durability <mode>', 'none: updates are acknowledged before they are flushed').choices(['full', 'none']).default('full'),
    )
    .addOption(
      new Option(
        '--reference <writers>',
        'write mode of the LMDB baseline; batches: one transaction per batch; callers: one caller per update in flight, each waiting ' +
          'for its own put',
      )
        .choices(['batches', 'callers'])
        .default('batches'),
    )
    .option('--no-reference', 'skip the LMDB and raw file baselines')
    .option('--json', 'print one JSON object per result');
}

/** The program: parses arguments, runs, prints. */
export async function main(argv: readonly string[]): Promise<void> {
  const options = vosPerfProgram()
    .parse([...argv])
    .opts<VosPerfOptions>();
  if (options.size < 4) throw new Error(`-s ${options.size}: the value size must be at least 4 bytes`);
  if (options.constantAkey && options.akeys !== 1) throw new Error('-I requires -a 1: akeys with the same name are the same akey');
  if (options.array !== undefined && options.array !== true && options.array !== 'R')
    throw new Error('-A accepts only the optional argument R');
  printFigures(await runVosPerf(options), options.json === true);
}
