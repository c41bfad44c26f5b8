import { versionLine } from '@daos/common';
import { unsignedOption, type MetricType } from '@daos/gurt';
import { Command, InvalidArgumentError } from 'commander';

/** Words of the command line. */
export interface MetricsFlags {
  readonly srv_idx: number;
  readonly socket_dir: string;
  readonly path: string;
  readonly iterations: number;
  readonly delay: number;
  readonly counter?: boolean;
  readonly duration?: boolean;
  readonly timestamp?: boolean;
  readonly snapshot?: boolean;
  readonly gauge?: boolean;
  readonly csv?: boolean;
  readonly meta?: boolean;
  readonly meta_only?: boolean;
  readonly type?: boolean;
  readonly read?: boolean;
  readonly reset?: boolean;
}

/** Where the program writes. */
export interface MetricsStreams {
  readonly output: NodeJS.WritableStream;
  readonly error: NodeJS.WritableStream;
}

export function metricsProgram(streams: MetricsStreams): Command {
  const unsigned = unsignedOption(InvalidArgumentError);
  return new Command('daos_metrics')
    .description('Prints the metrics of an engine running on this host.')
    .version(versionLine('daos_metrics'), '--version', 'show the version')
    .option('-S, --srv_idx <index>', 'index of the engine on this host', unsigned, 0)
    .option('-s, --snapshot', 'show timer snapshots')
    .option('-c, --counter', 'show counters')
    .option('-d, --duration', 'show durations')
    .option('-t, --timestamp', 'show timestamps')
    .option('-g, --gauge', 'show gauges')
    .option('-p, --path <path>', 'show only metrics at and below this path', '')
    .option('-i, --iterations <count>', 'number of iterations; 0: run until interrupted', unsigned, 1)
    .option('-D, --delay <seconds>', 'delay between iterations', unsigned, 1)
    .option('-C, --csv', 'print CSV, one line per metric')
    .option('-M, --meta', 'also show descriptions and units')
    .option('-m, --meta_only', 'show only descriptions and units')
    .option('-T, --type', 'also show metric types')
    .option('-r, --read', 'also show when the metrics were read')
    .option('-e, --reset', 'reset the metrics instead of printing them')
    .option('--socket_dir <dir>', 'directory of the engine sockets', '/var/run/daos_server')
    .addHelpText('after', '\nAll types are printed unless specific types are selected.')
    .helpOption('-h, --help', 'print this help')
    .exitOverride()
    .configureOutput({ writeOut: (text) => streams.output.write(text), writeErr: (text) => streams.error.write(text) });
}

/** The types that the flags name; undefined for all. */
export function typesOf(flags: MetricsFlags): ReadonlySet<MetricType> | undefined {
  const types = new Set<MetricType>();
  if (flags.counter) types.add('counter');
  if (flags.duration) types.add('duration');
  if (flags.timestamp) types.add('timestamp');
  if (flags.snapshot) types.add('timer_snapshot');
  if (flags.gauge) types.add('gauge').add('stats_gauge');
  return types.size === 0 ? undefined : types;
}
