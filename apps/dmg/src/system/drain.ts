import { ContextError, systemDrain } from '@daos/control';
import { VerbFailure, type VerbContext, type VerbResult } from '@daos/control/cli';

import { SetupFailure, withControl } from '../session.js';
import { noticeReasons } from '../pool/refusals.js';
import { failedPoolRanks, poolRanksJson, poolRanksTable } from '../pool/pool_ranks.js';
import { namedMembers } from './selection.js';

/** `dmg system drain` and `dmg system reintegrate`: in all pools. */
export async function run(context: VerbContext, reintegrate: boolean): Promise<VerbResult> {
  const name = `system ${reintegrate ? 'reintegrate' : 'drain'} failed`;
  try {
    const selection = namedMembers(context);
    const force = context.options.force === true;
    const pools = await withControl(context, (client) => systemDrain(client, { ...selection, reintegrate, force }));
    context.io.print(pools.length === 0 ? 'No pool ranks processed\n' : poolRanksTable(pools));
    noticeReasons(context.io, reintegrate ? 'reintegrate' : 'drain', pools);
    const json = { responses: pools.length === 0 ? null : pools.map(poolRanksJson) };
    const failure = failedPoolRanks(pools);
    if (failure) throw new VerbFailure(new ContextError(name, failure), json, failure);
    return { json };
  } catch (error) {
    if (error instanceof VerbFailure) throw error;
    throw error instanceof SetupFailure ? error.failure : new ContextError(name, error);
  }
}
