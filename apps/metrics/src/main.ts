import { setTimeout } from 'node:timers/promises';

import { errorMessage, formatMetricCsv, formatMetricTree } from '@daos/gurt';
import { CommanderError } from 'commander';

import { readEngineMetrics } from './engine_metrics.js';
import { metricsProgram, typesOf, type MetricsFlags, type MetricsStreams } from './program.js';

const STREAMS: MetricsStreams = { output: process.stdout, error: process.stderr };

/** Runs daos_metrics with the words of a command line; the result is its exit code. */
export async function main(argv: readonly string[], streams = STREAMS): Promise<number> {
  const program = metricsProgram(streams).allowExcessArguments(false);
  try {
    program.parse(argv, { from: 'user' });
    await run(program.opts<MetricsFlags>(), streams.output);
    return 0;
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode;
    streams.error.write(`daos_metrics: ${errorMessage(error)}\n`);
    return 1;
  }
}

async function run(flags: MetricsFlags, output: NodeJS.WritableStream): Promise<void> {
  // The reader of the output may go at any time, with `head` for instance.
  const gone = new AbortController();
  output.once('error', () => gone.abort());
  for (let i = 1; !gone.signal.aborted; i++) {
    const text = await once(flags);
    if (text !== '') output.write(text);
    if (flags.reset || i === flags.iterations) return;
    await setTimeout(flags.delay * 1000, undefined, { signal: gone.signal }).catch(() => undefined);
  }
}

/** What is printed at one time. */
async function once(flags: MetricsFlags): Promise<string> {
  const { srv_idx: index, socket_dir: socketDir, path, reset = false } = flags;
  const all = await readEngineMetrics(socketDir, index, { path: path.replace(/^\/+|\/+$/g, ''), reset });
  if (reset) return '';
  const types = typesOf(flags);
  const metrics = types ? all.filter(({ type }) => types.has(type)) : all;
  const options = {
    readAt: flags.read ? new Date() : undefined,
    type: flags.type,
    metadata: flags.meta === true || flags.meta_only === true,
    values: !flags.meta_only,
  };
  return (flags.csv ? formatMetricCsv : formatMetricTree)(`ID: ${index}`, metrics, options);
}
