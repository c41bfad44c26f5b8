import {
  CTL_ADD_LOG_MSG,
  CTL_DUMP_COUNTERS,
  CTL_FI_TOGGLE,
  CTL_GET_HOSTNAME,
  CTL_GET_PID,
  CTL_GET_URI_CACHE,
  CTL_LS,
  CTL_SET_FI_ATTR,
  CTL_SET_LOG,
  type CartContext,
  type CtlFault,
  type RpcDef,
} from '@daos/cart';
import { DaosError, versionLine } from '@daos/common';
import { RankSet, RankSetError } from '@daos/control';
import { Argument, Command, Option } from 'commander';

import { attach } from './attach.js';
import { changeAsAdministrator, type Change } from './change.js';
import { faultAttributeParse } from './fault_attribute.js';
import { runProgram, STREAMS, type Streams } from './run_program.js';

interface Options {
  readonly groupName: string;
  readonly rank: string;
  readonly cfg_path?: string;
  readonly logMask?: string;
  readonly message?: string;
  readonly attr?: CtlFault;
  readonly use_daos_agent_env?: boolean;
  readonly no_sync?: boolean;
}

/** Asks one rank; the result is what is printed of it, line by line. */
type Ask = (context: CartContext, rank: number, options: Options, change: ChangeRank) => Promise<string[]>;
type ChangeRank = <Req>(rpc: RpcDef<Req, object>, input: Req) => Promise<void>;

const COMMANDS: Readonly<Record<string, Ask>> = {
  async get_uri_cache(context, rank) {
    const { output } = await context.call({ rank, tag: 0 }, CTL_GET_URI_CACHE, {});
    return output.entries.map((entry) => `  rank = ${entry.rank}, tag = ${entry.tag}, uri = ${entry.uri}`);
  },
  async list_ctx(context, rank) {
    const { output } = await context.call({ rank, tag: 0 }, CTL_LS, {});
    return [`ctx_num: ${output.contexts.length}`, ...output.contexts.map(({ tag, uri }) => `  context ${tag}: ${uri}`)];
  },
  async get_hostname(context, rank) {
    return [`hostname: ${(await context.call({ rank, tag: 0 }, CTL_GET_HOSTNAME, {})).output.hostname}`];
  },
  async get_pid(context, rank) {
    return [`pid: ${(await context.call({ rank, tag: 0 }, CTL_GET_PID, {})).output.pid}`];
  },
  async set_log(_context, _rank, { logMask }, change) {
    await change(CTL_SET_LOG, { mask: needed('set_log', '-l MASK', logMask) });
    return [`log mask: ${logMask}`];
  },
  async add_log_msg(_context, _rank, { message }, change) {
    await change(CTL_ADD_LOG_MSG, { message: needed('add_log_msg', '-m MESSAGE', message) });
    return ['message written to the log'];
  },
  async set_fi_attr(_context, _rank, { attr }, change) {
    const fault = needed('set_fi_attr', '--attr ID,MAX_FAULTS,PROBABILITY,ERR_CODE', attr);
    await change(CTL_SET_FI_ATTR, fault);
    return [`fault ${fault.id} is set`];
  },
  async enable_fi(_context, _rank, _options, change) {
    await change(CTL_FI_TOGGLE, { isEnabled: true });
    return ['faults are enabled'];
  },
  async disable_fi(_context, _rank, _options, change) {
    await change(CTL_FI_TOGGLE, { isEnabled: false });
    return ['faults are disabled'];
  },
  async dump_counters(context, rank) {
    const { output } = await context.call({ rank, tag: 0 }, CTL_DUMP_COUNTERS, {});
    return output.counters.map(({ name, value }) => `  ${name}: ${value}`);
  },
};

/** Runs cart_ctl with the words of a command line; the result is its exit code. */
export function main(argv: readonly string[], streams = STREAMS, change: Change = changeAsAdministrator): Promise<number> {
  const program = new Command('cart_ctl')
    .description('Inspects the CaRT contexts of running engines.')
    .version(versionLine('cart_ctl'), '--version', 'show the version')
    .addArgument(new Argument('<command>', 'command to run').choices(Object.keys(COMMANDS)))
    .option('--group-name <name>', 'DAOS system name', 'daos_server')
    .addOption(new Option('--rank <ranks>', 'ranks to query, e.g. 0-3,7, or all').default('all'))
    .option('--cfg_path <dir>', 'directory of the attach file GROUP.attach_info_tmp')
    .option('-l, --log-mask <mask>', 'set_log: e.g. ERR or INFO,rpc=DEBUG')
    .option('-m, --message <text>', 'add_log_msg: the message to log')
    .option(
      '--attr <attribute>',
      'set_fi_attr: id,max_faults,probability,err_code[,argument]; max_faults 0: unlimited; probability in percent',
      faultAttributeParse,
    )
    .option('--use_daos_agent_env', 'get addresses from the agent, ignoring CRT_ATTACH_INFO_PATH')
    .option('-n, --no_sync', 'do not wait for all ranks in the attach file to respond')
    .addHelpText(
      'after',
      '\nCommands that change an engine need the configuration and the certificate of dmg.\nThe fault injection commands require engines started with a fault configuration (D_FI_CONFIG).',
    )
    .action((name: string, _, command: Command) => run(COMMANDS[name] as Ask, command.opts<Options>(), streams, change));
  return runProgram(program, argv, streams);
}

async function run(ask: Ask, options: Options, { output }: Streams, change: Change): Promise<void> {
  const context = await attach(options.groupName, {
    path: options.cfg_path,
    useAgent: options.use_daos_agent_env,
    isHasty: options.no_sync,
  });
  try {
    for (const rank of ranksOf(options.rank, context)) {
      const lines = await ask(context, rank, options, (rpc, input) => change(rank, rpc.opcode, rpc.request.encode(input)));
      output.write(`rank ${rank}\n${lines.map((line) => `${line}\n`).join('')}`);
    }
  } finally {
    await context.close();
  }
}

function ranksOf(text: string, context: CartContext): readonly number[] {
  if (text === 'all') return context.groupMembers().map(({ rank }) => rank);
  try {
    const { ranks } = RankSet.parse(text);
    if (ranks.length > 0) return ranks;
    throw new DaosError('INVAL', '--rank specifies no ranks; expected e.g. 0-3,7, or all');
  } catch (error) {
    if (error instanceof RankSetError) throw new DaosError('INVAL', `--rank: ${error.message}`);
    throw error;
  }
}

function needed<T>(command: string, option: string, value: T | undefined): T {
  if (value === undefined) throw new DaosError('INVAL', `${command} needs ${option}`);
  return value;
}
