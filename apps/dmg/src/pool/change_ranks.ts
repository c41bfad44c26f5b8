import { poolDrain, poolExclude, poolReintegrate, type ControlClient, type PoolRanksParams } from '@daos/control';
import { VerbFailure, type VerbContext, type VerbResult } from '@daos/control/cli';
import type { PoolRanksResp } from '@daos/proto/mgmt/system';

import { poolArgument, unwrapSetup, withControl } from '../session.js';
import { noticeReasons } from './refusals.js';
import { failedPoolRanks, poolRanksJson, poolRanksTable } from './pool_ranks.js';

/** `dmg pool exclude`. */
export async function runExclude(context: VerbContext): Promise<VerbResult> {
  const force = context.options.force === true;
  return changeRanks(context, 'exclude', (client, id, params) => poolExclude(client, id, { ...params, force }, { signal: context.signal }));
}

/** `dmg pool drain`. */
export async function runDrain(context: VerbContext): Promise<VerbResult> {
  const force = context.options.force === true;
  return changeRanks(context, 'drain', (client, id, params) => poolDrain(client, id, { ...params, force }, { signal: context.signal }));
}

/** `dmg pool reintegrate`. */
export async function runReintegrate(context: VerbContext): Promise<VerbResult> {
  return changeRanks(context, 'reintegrate', (client, id, params) => poolReintegrate(client, id, params, { signal: context.signal }));
}

type Change = (client: ControlClient, id: string, params: PoolRanksParams) => Promise<PoolRanksResp>;

async function changeRanks(context: VerbContext, verb: 'exclude' | 'drain' | 'reintegrate', change: Change): Promise<VerbResult> {
  const id = poolArgument(context);
  const { ranks, targetIdx } = context.options;
  const params = { ranks: ranks as readonly number[], targets: targetIdx as readonly number[] | undefined };
  const changed = await withControl(context, (client) => change(client, id, params)).catch(unwrapSetup);
  context.io.print(poolRanksTable([changed]));
  noticeReasons(context.io, verb, [changed]);
  const json = poolRanksJson(changed);
  const failure = failedPoolRanks([changed]);
  if (failure) throw new VerbFailure(failure, json);
  return { json };
}
