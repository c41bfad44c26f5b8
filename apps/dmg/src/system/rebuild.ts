import { ContextError, systemRebuild, type RebuildOperation } from '@daos/control';
import { VerbFailure, type VerbContext, type VerbResult } from '@daos/control/cli';
import type { PoolRebuildManageResult } from '@daos/proto/mgmt/system';

import { failAs, withControl } from '../session.js';
import { counted } from './selection.js';

/** How a pool says that it has no rebuild to stop, and that its rebuild is about to end. */
const IDLE = 'DER_NONEXIST';
const FINISHING = 'DER_BUSY';
/** Counts of pools stand below each other. */
const TEXT_WIDTH = 36;

/** `dmg system rebuild start` and `stop`: of all pools. */
export async function run(context: VerbContext, operation: RebuildOperation): Promise<VerbResult> {
  const name = `system rebuild ${operation} failed`;
  const force = context.options.force === true;
  const results = await withControl(context, (client) => systemRebuild(client, operation, { force })).catch(failAs(name));
  const json = { results: results.map(({ id, opCode, errored, msg }) => ({ id, op_code: opCode, errored, msg })) };
  const stops = operation === 'stop';
  const idle = results.filter(({ errored, msg }) => stops && errored && msg.includes(IDLE));
  const finishing = results.filter(({ errored, msg }) => stops && errored && msg.includes(FINISHING));
  // JSON output has no summary, and counts every pool that refused as a failure, as in DAOS.
  const excused = context.json ? [] : [...idle, ...finishing];
  const failed = results.filter((result) => result.errored && !excused.includes(result));
  const done = results.filter(({ errored }) => !errored);
  const verbose = context.options.verbose === true;
  context.io.print(
    `System-rebuild ${operation} requested for ${counted(results.length, 'pool')}\n` +
      (stops
        ? summary('With active or finishing rebuild', [...done, ...finishing], verbose) + summary('Without active rebuild', idle, verbose)
        : summary('Successfully requested', done, verbose)) +
      summary('Errors', failed, verbose),
  );
  if (failed.length > 0) {
    const texts = failed.map(({ id, msg }) => `pool-rebuild ${operation} failed on pool ${id}: ${msg}`);
    const failure = new Error(texts.join(', '));
    throw new VerbFailure(new ContextError(name, failure), json, failure);
  }
  context.io.print('Command completed successfully.\n');
  return { json };
}

function summary(text: string, pools: readonly PoolRebuildManageResult[], verbose: boolean): string {
  if (pools.length === 0) return '';
  const names = verbose ? ` (${pools.map(({ id }) => id).join(', ')})` : '';
  return `${`- ${text}:`.padEnd(TEXT_WIDTH)} ${counted(pools.length, 'pool')}${names}\n`;
}
