import { poolScrub, poolScrubWait, scrubJson, scrubLines, scrubProblem, type ScrubAction } from '@daos/control';
import { UsageError, VerbFailure, type VerbContext, type VerbResult } from '@daos/control/cli';

import { failAs, poolArgument, unwrapSetup, withControl } from '../session.js';
import { ProgressLine } from './watch.js';

/** `dmg pool scrub`. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const { io, options, signal } = context;
  const id = poolArgument(context);
  const [action = 'start', other] = (['query', 'stop', 'clearErrors'] satisfies ScrubAction[]).filter((name) => options[name] === true);
  const waits = options.wait === true;
  if (other) throw new UsageError('give only one of --query, --stop and --clear-errors');
  if (waits && action !== 'start' && action !== 'query') throw new UsageError('--wait cannot be combined with --stop or --clear-errors');
  const status = await withControl(context, async (client) => {
    const isIdle = action === 'stop' && (await poolScrub(client, id, 'query')).run?.state !== 'running';
    if (isIdle) throw new Error(`no scrub of pool ${id} is running`);
    const first = await poolScrub(client, id, action);
    if (!waits) return first;
    using progress = new ProgressLine(io);
    return await poolScrubWait(client, id, (line) => progress.show(line), signal);
  }).catch(context.json ? unwrapSetup : failAs('pool scrub failed'));
  io.print(`${scrubLines(status).join('\n')}\n`);
  const problem = waits || action === 'query' ? scrubProblem(status, id) : undefined;
  if (problem !== undefined) throw new VerbFailure(new Error(problem), scrubJson(status));
  return { json: scrubJson(status) };
}
