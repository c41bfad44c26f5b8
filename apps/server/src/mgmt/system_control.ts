import { DaosError, pause } from '@daos/common';
import { memberStateByName } from '@daos/control';
import type {
  SystemExcludeReq,
  SystemExcludeResp,
  SystemStartReq,
  SystemStartResp,
  SystemStopReq,
  SystemStopResp,
} from '@daos/proto/mgmt/system';
import type { RankResult } from '@daos/proto/shared/ranks';

import type { ServerContext } from '../context.js';
import { RasId, RasSeverity, RasType, rasEvent } from '../events/ras_event.js';
import { faultCheckerNotEnabled } from '../faults.js';
import { isCheckerEnabled } from '../system/check_state.js';
import { isLegalTransition } from '../system/member.js';
import { namedMembers, selectMembers, withoutAdminExcluded, type Selection } from '../system/selection.js';
import type { SystemDb } from '../system/system_db.js';

const LEAVE_TIMEOUT_MS = 5000;

/**
 * Stops ranks: first in order (unless forced), then their processes. A rank that cannot prepare stops it there. Which of the two
 * steps the request names does not matter: DAOS's tools have named none of them since 2020.
 */
export async function stopSystem(context: ServerContext, request: SystemStopReq): Promise<SystemStopResp> {
  const db = context.ms.requireLeader();
  const selection = select(context, db, request);
  const answer = (results: RankResult[]): SystemStopResp => ({ results, ...absent(selection) });
  if (!request.force) {
    const results = await context.hosts.onMembers('PrepShutdownRanks', selection.members, false);
    await recordStates(db, results);
    if (results.some((result) => result.errored)) {
      raiseFailure(context, RasId.SYSTEM_STOP_FAILED, 'prep shutdown', results);
      return answer(results);
    }
  } else if (request.ranks !== '' || request.hosts !== '') {
    await letLeave(context, selection);
  }
  const results = await context.hosts.onMembers('StopRanks', selection.members, request.force);
  await recordStates(db, results);
  if (results.some((result) => result.errored)) {
    raiseFailure(context, RasId.SYSTEM_STOP_FAILED, 'stop', results);
  }
  return answer(results);
}

/** Before ranks are killed, they may hand over to the rest. Those that hang are killed all the same. */
async function letLeave({ hosts }: ServerContext, { members }: Selection): Promise<void> {
  const over = new AbortController();
  await Promise.race([hosts.onMembers('PrepShutdownRanks', members, false), pause(LEAVE_TIMEOUT_MS, over.signal)]).finally(() =>
    over.abort(),
  );
}

/** Starts ranks that are stopped, in check mode while the checker is enabled; those that run are a success. */
export async function startSystem(context: ServerContext, request: SystemStartReq): Promise<SystemStartResp> {
  const db = context.ms.requireLeader();
  const checkMode = isCheckerEnabled(db.state);
  if (request.checkMode && !checkMode) throw faultCheckerNotEnabled();
  const selection = select(context, db, request);
  // An engine that was excluded may still be about to notice and end: it would be taken for one that runs.
  const excluded = selection.members.filter(({ state }) => state === 'Excluded');
  if (excluded.length > 0) await context.hosts.onMembers('StopRanks', excluded, true);
  const results = await context.hosts.onMembers('StartRanks', selection.members, false, checkMode);
  await recordStates(db, results);
  if (results.some((result) => result.errored)) {
    raiseFailure(context, RasId.SYSTEM_START_FAILED, 'start', results);
  }
  return { results, ...absent(selection) };
}

/** Excludes ranks until they are cleared, or clears them: then they come back with their next start. */
export async function excludeRanks(context: ServerContext, request: SystemExcludeReq): Promise<SystemExcludeResp> {
  const db = context.ms.requireLeader();
  const members = namedMembers(db.state.members, request.ranks, request.hosts, context.config.port);
  const action = request.clear ? 'clear admin-excluded state' : 'set admin-excluded state';
  const results: RankResult[] = [];
  for (const member of members) {
    const isExcluded = member.state === 'AdminExcluded';
    // A rank that was never excluded stays as it is: clearing must not throw a running one out.
    const state = request.clear === isExcluded ? (request.clear ? 'Excluded' : 'AdminExcluded') : member.state;
    if (state !== member.state) await db.updateMember(member.rank, () => ({ state, info: '' }));
    results.push({
      rank: member.rank,
      action,
      errored: false,
      msg: '',
      state: state.toLowerCase(),
      addr: member.address,
    });
  }
  context.ms.groupUpdater.request();
  return { results };
}

function select(context: ServerContext, db: SystemDb, request: { ranks: string; hosts: string; ignoreAdminExcluded: boolean }): Selection {
  if (db.state.members.length === 0) throw new DaosError('NONEXIST', 'the system has no members');
  const selection = selectMembers(db.state.members, request.ranks, request.hosts, context.config.port);
  return withoutAdminExcluded(selection, request.ignoreAdminExcluded);
}

function absent(selection: Selection): { absentranks: string; absenthosts: string } {
  return { absentranks: selection.absentRanks.toString(), absenthosts: selection.absentHosts };
}

/** Writes what happened into the database, where the transition is legal. */
async function recordStates(db: SystemDb, results: readonly RankResult[]): Promise<void> {
  for (const result of results) {
    const state = memberStateByName(result.state);
    if (!state) continue;
    await db.updateMember(result.rank, (member) => (isLegalTransition(member.state, state) ? { state, info: result.msg } : undefined));
  }
}

function raiseFailure(context: ServerContext, id: number, action: string, results: readonly RankResult[]): void {
  const failed = results.filter((result) => result.errored);
  const text = `System ${action} failed during "${action}" action, ${failed
    .map((result) => `rank ${result.rank} ${result.msg}`)
    .join(', ')}`;
  context.events.publish(rasEvent(id, RasType.INFO, RasSeverity.ERROR, text));
}
