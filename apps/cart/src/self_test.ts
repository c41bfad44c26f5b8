import { setMaxListeners } from 'node:events';

import {
  CTL_LS,
  SELF_TEST_IN_FLIGHT_MAX,
  SELF_TEST_REPETITIONS_MAX,
  SELF_TEST_START,
  SELF_TEST_STATUS,
  selfTestRun,
  TAG_SWIM,
  type CartContext,
  type Endpoint,
  type SelfTestPlan,
  type SelfTestResult,
} from '@daos/cart';
import { DaosError, versionLine } from '@daos/common';
import { unsignedOption } from '@daos/gurt';
import { Command, InvalidArgumentError, Option } from 'commander';

import { attach } from './attach.js';
import { endpointsParse } from './endpoint_list.js';
import { messageSizesParse, type MessageSize } from './message_size.js';
import { reportText } from './report.js';
import { runProgram, STREAMS, type Streams } from './run_program.js';

const SIZES_DEFAULT = '0 0,0 b1048578,b1048578 0';
const REPETITIONS_DEFAULT = 100_000;
const IN_FLIGHT_DEFAULT = 16;
const POLL_MS = 100;
const ALIGN_MAX = 255;

interface Options {
  readonly groupName: string;
  readonly endpoint?: Endpoint[];
  readonly masterEndpoint?: Endpoint[];
  readonly messageSizes: MessageSize[];
  readonly repetitionsPerSize: number;
  readonly maxInflightRpcs: number;
  readonly Mbits?: boolean;
  readonly randomizeEndpoints?: boolean;
  readonly path?: string;
  readonly useDaosAgentEnv?: boolean;
  readonly align?: number;
  /** False with -n. */
  readonly sync: boolean;
  readonly json?: boolean;
}

/** Runs self_test with the words of a command line; the result is its exit code. */
export function main(argv: readonly string[], streams = STREAMS): Promise<number> {
  return runProgram(programOf(streams), argv, streams);
}

function programOf(streams: Streams): Command {
  return new Command('self_test')
    .description('Measures RPCs between the ranks of a system: rate, bandwidth, latency.')
    .version(versionLine('self_test'), '--version', 'show the version')
    .option('-g, --group-name <name>', 'DAOS system name', 'daos_server')
    .option(
      '-e, --endpoint <ranks:tags>',
      'endpoints to test, e.g. 0-3:0,2 (tag 0: system, 2 + t: target t); repeatable (default: all)',
      gather,
    )
    .option('-m, --master-endpoint <ranks:tags>', 'endpoints that send the RPCs; repeatable (default: this program)', gather)
    .addOption(
      new Option('-s, --message-sizes <list>', 'request and reply sizes in bytes: "N" or "SEND REPLY", separated by commas; b: as bulk')
        .argParser(messageSizesParse)
        .default(messageSizesParse(SIZES_DEFAULT), `"${SIZES_DEFAULT}"`),
    )
    .option(
      '-r, --repetitions-per-size <n>',
      'RPCs per endpoint and size',
      unsignedOption(InvalidArgumentError, 1, SELF_TEST_REPETITIONS_MAX),
      REPETITIONS_DEFAULT,
    )
    .option(
      '-i, --max-inflight-rpcs <n>',
      'maximum RPCs in flight per sender',
      unsignedOption(InvalidArgumentError, 1, SELF_TEST_IN_FLIGHT_MAX),
      IN_FLIGHT_DEFAULT,
    )
    .option(
      '-a, --align <0-255>',
      "alignment of this program's buffers, as the low byte of their address (default: as allocated)",
      unsignedOption(InvalidArgumentError, 0, ALIGN_MAX),
    )
    .option('-b, --Mbits', 'bandwidth in megabits, not megabytes')
    .option('-q, --randomize-endpoints', 'send to the endpoints in random order')
    .option('-p, --path <dir>', 'directory of the attach file GROUP.attach_info_tmp')
    .option('-u, --use-daos-agent-env', 'get addresses from the agent, ignoring CRT_ATTACH_INFO_PATH')
    .option('-n, --no-sync', 'do not wait for all ranks in the attach file to respond')
    .option('--json', 'one JSON object per size and sender; latencies in nanoseconds')
    .addHelpText(
      'after',
      '\nPayloads over 128 KiB are pulled by the receiver in chunks; smaller ones are sent inline with the RPC, with or without "b".',
    )
    .action((_, command: Command) => run(command.opts<Options>(), streams));
}

async function run(options: Options, streams: Streams): Promise<void> {
  if (options.align !== undefined && options.masterEndpoint)
    throw new DaosError('INVAL', "-a cannot be used with -m: it applies only to this program's buffers");
  const context = await attach(options.groupName, { path: options.path, useAgent: options.useDaosAgentEnv, isHasty: !options.sync });
  const stop = new AbortController();
  // every call on the way listens to it
  setMaxListeners(0, stop.signal);
  const onSignal = (): void => stop.abort();
  process.once('SIGINT', onSignal);
  try {
    let failures = 0;
    const endpoints = options.endpoint ?? (await allEndpoints(context, stop.signal));
    for (const size of options.messageSizes) {
      const plan: SelfTestPlan = {
        sendBytes: size.send.bytes,
        replyBytes: size.reply.bytes,
        repetitions: options.repetitionsPerSize,
        inFlight: options.maxInflightRpcs,
        randomize: options.randomizeEndpoints === true,
        endpoints,
      };
      for (const { master, result } of await measure(context, plan, options, stop.signal)) {
        failures += result.failures;
        streams.output.write(
          options.json
            ? `${JSON.stringify({ master: master ?? null, ...size, inFlight: plan.inFlight, ...result })}\n`
            : reportText(size, master, plan, result, options.Mbits === true),
        );
      }
    }
    if (failures > 0) throw new DaosError('MISC', `${failures} RPCs failed`);
  } finally {
    process.off('SIGINT', onSignal);
    await context.close();
  }
}

interface Measured {
  /** Undefined: this program. */
  readonly master: Endpoint | undefined;
  readonly result: SelfTestResult;
}

/** One test from each sender, all at the same time. */
async function measure(
  context: CartContext,
  plan: SelfTestPlan,
  { masterEndpoint: masters, align }: Options,
  signal: AbortSignal,
): Promise<Measured[]> {
  if (!masters) return [{ master: undefined, result: await selfTestRun(context, plan, { signal, align }) }];
  return Promise.all(
    masters.map(async (master) => {
      const { output } = await context.call(master, SELF_TEST_START, plan, { signal });
      for (;;) {
        const {
          output: { result },
        } = await context.call(master, SELF_TEST_STATUS, output, { signal });
        if (result) return { master, result };
        await pause(signal);
      }
    }),
  );
}

/** Every context of every rank but those that find out who is dead: they serve nothing else. */
async function allEndpoints(context: CartContext, signal: AbortSignal): Promise<Endpoint[]> {
  const found = await Promise.all(
    context.groupMembers().map(async ({ rank }) => {
      const { output } = await context.call({ rank, tag: 0 }, CTL_LS, {}, { signal });
      return output.contexts.filter(({ tag }) => tag !== TAG_SWIM).map(({ tag }) => ({ rank, tag }));
    }),
  );
  return found.flat();
}

function pause(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const timer = setTimeout(done, POLL_MS);
    function done(): void {
      clearTimeout(timer);
      signal.removeEventListener('abort', done);
      resolve();
    }
    signal.addEventListener('abort', done);
  });
}

function gather(text: string, before: Endpoint[] | undefined): Endpoint[] {
  return [...(before ?? []), ...endpointsParse(text)];
}
