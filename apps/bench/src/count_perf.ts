import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { resolve } from 'node:path';

import { Command, Option } from 'commander';

import { compileLibrary, compileWithSdk } from './c/compile.js';
import { countOperation, type CountRecord } from './counts/count_operation.js';
import { OPERATIONS } from './counts/operations.js';
import { withInterruption } from './measure/interruption.js';
import { wholeNumber } from './measure/options.js';
import { formatFigure, terminalTable } from './measure/table.js';
import { inTemporaryDirectory } from './measure/temporary.js';
import { isInstalled } from './measure/program.js';

export interface CountOptions {
  readonly operations: readonly string[];
  readonly calls: number;
  readonly warmUp: number;
  readonly dir: string;
  readonly sdk?: string;
  readonly json?: boolean;
}

export function countProgram(): Command {
  const names = OPERATIONS.map(({ name }) => name);
  return new Command('count_perf')
    .description('Counts what the client and the engines do for one operation, on temporary systems.')
    .addOption(new Option('--operations <names...>', 'operations to count').choices(names).default(names))
    .option('--calls <n>', 'calls of each measured phase', wholeNumber, 1000)
    .option('--warm-up <n>', 'calls between the cold and the warm phase', wholeNumber, 10_000)
    .option('--dir <dir>', "directory for the systems' storage", (path) => resolve(path), tmpdir())
    .option('--sdk <dir>', 'the result of `npm run sdk`; without it, an SDK is built first', (path) => resolve(path))
    .option('--json', 'print one JSON object per operation, with the calls of each function');
}

export async function main(argv: readonly string[]): Promise<void> {
  const options = countProgram()
    .parse([...argv])
    .opts<CountOptions>();
  const records: CountRecord[] = [];
  try {
    await withInterruption((signal) =>
      countOperations(options, signal, (record) => {
        records.push(record);
        if (options.json) process.stdout.write(`${JSON.stringify(record)}\n`);
        else process.stderr.write(`${record.operation}: ${record.cold_ops_per_s}/s cold, ${record.warm_ops_per_s}/s warm\n`);
      }),
    );
  } finally {
    if (!options.json && records.length > 0) process.stdout.write(`${countTable(records)}\n`);
  }
}

export function countOperations(options: CountOptions, signal: AbortSignal, report: (record: CountRecord) => void): Promise<void> {
  const selected = OPERATIONS.filter(({ name }) => options.operations.includes(name));
  return inTemporaryDirectory(options.dir, async (dir) => {
    const copiesLibrary = await compileLibrary('counts/copies.c', dir);
    const filesProgram = selected.some(({ needs }) => needs === 'sdk') ? await compileWithSdk('counts/files.c', dir, options.sdk) : '';
    const settings = { ...options, dir, copiesLibrary, filesProgram, hasStrace: isInstalled('strace'), signal };
    for (const operation of selected) {
      if (operation.needs === 'fuse' && !existsSync('/dev/fuse'))
        process.stderr.write(`skipping ${operation.name}, which needs /dev/fuse\n`);
      else report(await countOperation(operation, settings));
    }
  });
}

function countTable(records: readonly CountRecord[]): string {
  const figures = [
    'Cold,\nper s',
    'Warm,\nper s',
    'Side',
    'Functions',
    'Promises',
    'Heap\nbytes',
    'System\ncalls',
    'Payload\ncopies',
    'Deoptimizations\nearly, warm',
  ];
  const table = terminalTable(['Operation', ...figures]);
  for (const record of records) {
    const title = OPERATIONS.find(({ name }) => name === record.operation)?.title;
    const rates = [title, formatFigure(record.cold_ops_per_s), formatFigure(record.warm_ops_per_s)];
    for (const side of ['client', 'engines'] as const) {
      const { functions, promises, heap_bytes, system_calls, payload_copies, deoptimizations } = record[side];
      const counts = [functions, promises, heap_bytes, system_calls, payload_copies].map(formatFigure);
      table.push([...(side === 'client' ? rates : ['', '', '']), side, ...counts, deoptimizations.join(', ')]);
    }
  }
  return table.toString();
}
