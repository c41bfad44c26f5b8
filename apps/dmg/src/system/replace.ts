import { replaceProblem, systemReplace, systemReplaceWait, type ReplaceParams } from '@daos/control';
import { UsageError, VerbFailure, type VerbContext, type VerbResult } from '@daos/control/cli';
import type { SystemReplaceResp } from '@daos/proto/mgmt/replace';

import { ProgressLine } from '../pool/watch.js';
import { failAs, withControl } from '../session.js';

/** `dmg system replace`. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const { io, options, signal } = context;
  const request = requestOf(options);
  const status = await withControl(context, async (client) => {
    const first = await systemReplace(client, request);
    if (options['wait'] !== true) return first;
    using progress = new ProgressLine(io);
    return await systemReplaceWait(client, (line) => progress.show(line), signal);
  }).catch(failAs('system replace failed'));
  io.print(`${[request === 'cancel' ? 'The replacement is cancelled' : lineOf(status), ...status.notes].join('\n')}\n`);
  const isCancelled = status.state === 'none' && typeof request !== 'string';
  const problem = isCancelled ? 'the replacement was cancelled' : replaceProblem(status);
  if (problem !== undefined) throw new VerbFailure(new Error(problem), status);
  return { json: status };
}

function requestOf(options: VerbContext['options']): ReplaceParams | 'query' | 'cancel' {
  const { rank, with: successor, force, overcommit, wait } = options;
  const [action, other] = (['query', 'cancel'] as const).filter((name) => options[name] === true);
  if (other || (action === 'cancel' && wait === true)) throw new UsageError('--cancel cannot be combined with --query or --wait');
  if (action && (rank !== undefined || successor !== undefined || force === true || overcommit === true))
    throw new UsageError(`--${action} applies to the last replacement: omit the ranks, --force and --overcommit`);
  if (action) return action;
  if (typeof rank !== 'number' || typeof successor !== 'number')
    throw new UsageError('give both --rank and --with, or --query, or --cancel');
  return { rank, successor, force: force === true, overcommit: overcommit === true };
}

function lineOf({ state, ranks, successor, detail }: SystemReplaceResp): string {
  if (state === 'none') return 'No rank is being replaced';
  if (state === 'done') return `Rank ${successor} has replaced rank ${ranks.join(',')}, which is retired`;
  return `Rank ${successor} is replacing rank ${ranks.join(',')}: ${detail}`;
}
