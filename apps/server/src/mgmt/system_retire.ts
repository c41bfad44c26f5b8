import { pause } from '@daos/common';
import { describeError } from '@daos/control';
import { MgmtMethod } from '@daos/drpc';
import { pollUntil } from '@daos/gurt';
import { PoolRetireReq, PoolRetireResp, type SystemRetireReq, type SystemRetireResp } from '@daos/proto/mgmt/retire';

import type { ServerContext } from '../context.js';
import type { CallContext, UnaryHandler } from '../grpc/chain.js';
import type { Member } from '../system/member.js';
import type { PoolRecord } from '../system/pool_record.js';
import { noteRetired, retiredRanks } from '../system/retired_ranks.js';
import { namedMembers } from '../system/selection.js';
import { SystemOp, type SystemState } from '../system/system_state.js';
import { forgetInTombstones } from './pools/destroyed.js';
import { forwardToPool } from './pools/forward.js';
import type { PoolLocks } from './pools/locks.js';

/** The host of a retired rank may be gone. */
const STOP_WAIT_MS = 10_000;
/** For pool services, and the system database, to move their replicas. */
const MOVE_WAIT = { everyMs: 500, timeoutMs: 60_000 };

/**
 * Removes ranks from the system for good. A repetition completes what was interrupted.
 *
 * 1. Every pool confirms that it does not need them. A refusal changes nothing.
 * 2. Every pool records them as retired, moves its service replicas off them, and takes none of them back from then on.
 * 3. The system database records them, and drops them from tombstones and from the members.
 * 4. Their engines are stopped. One that cannot be reached is out of the group, and cannot join again.
 * 5. Where the voters follow the members, it waits until the servers without a rank have lost their votes.
 */
export function retireRanks(context: ServerContext, locks: PoolLocks): UnaryHandler<SystemRetireReq, SystemRetireResp> {
  return async (request, call) => {
    const { ms, config, log } = context;
    const db = ms.requireLeader();
    const { members, pools } = db.state;
    const former = retiredRanks(db.state).filter(({ rank }) => !db.state.memberByRank(rank));
    const named = namedMembers([...members, ...former], request.ranks, request.hosts, config.port);
    const ranks = named.map(({ rank }) => rank);
    const leaving = members.filter(({ rank }) => ranks.includes(rank));
    checkSystem(db.state, ranks, pools);
    const holdsReplica = (address: string): boolean =>
      ms.voterAddresses.includes(address) || (!config.voterTarget && ms.replicas.includes(address));
    const hosted = members.filter(({ address }) => holdsReplica(address));
    if (!config.voterTarget) checkReplicaHosts(hosted, ranks);
    const ask = (dryRun: boolean): Promise<string> => askPools(context, locks, pools, { ranks, dryRun }, call);
    let obstacles = await ask(true);
    if (obstacles === '') await pollUntil(async () => (obstacles = await ask(false)) === '', MOVE_WAIT);
    if (obstacles !== '') throw new Error(obstacles);
    await db.commit((state) => {
      checkSystem(state, ranks, pools);
      return noteRetired(named);
    });
    for (const { uuid } of leaving) await db.commit(() => ({ op: SystemOp.REMOVE_MEMBER, uuid }));
    await db.commit((state) => forgetInTombstones(state, ranks));
    ms.groupUpdater.request();
    await stopEngines(context, leaving);
    log.notice(`rank ${ranks.join(',')} is retired`);
    const hosts = [...new Set(named.map(({ address }) => address))];
    const vacatedHosts = hosts.filter((host) => !db.state.members.some(({ address }) => address === host));
    if (config.voterTarget) await pollUntil(async () => !vacatedHosts.some(holdsReplica), MOVE_WAIT);
    return { ranks, vacatedHosts, replicaHosts: (config.voterTarget ? vacatedHosts : hosts).filter(holdsReplica) };
  };
}

/** `asked`: the pools as they were when the command began. */
function checkSystem({ members, pools }: SystemState, ranks: readonly number[], asked: readonly PoolRecord[]): void {
  if (members.every(({ rank }) => ranks.includes(rank))) {
    throw new Error(
      'the last ranks of a system cannot be retired: add a server first, or delete the system and all its data with `dmg system erase`',
    );
  }
  for (const pool of pools.filter(({ state }) => state !== 'Destroying')) {
    const before = asked.find(({ uuid, state }) => uuid === pool.uuid && state === 'Ready');
    const added = ranks.find((rank) => pool.ranks.includes(rank) && !before?.ranks.includes(rank));
    if (added !== undefined) throw new Error(`pool ${pool.label || pool.uuid} is being created on rank ${added}: retry when it is ready`);
  }
}

/** The management service reaches pools through an engine of its own server. */
function checkReplicaHosts(hosted: readonly Member[], ranks: readonly number[]): void {
  if (hosted.length === 0 || hosted.some(({ rank }) => !ranks.includes(rank))) return;
  throw new Error(
    `without rank ${ranks.join(',')}, no server with a replica of the system database would have an engine: ` +
      'add hosts that stay to mgmt_svc_replicas on all servers, restart them one at a time, and retry',
  );
}

/** Asks all pools, because an interrupted extension may have added a rank that the record does not list. Returns their objections. */
async function askPools(
  context: ServerContext,
  locks: PoolLocks,
  pools: readonly PoolRecord[],
  request: Pick<PoolRetireReq, 'ranks' | 'dryRun'>,
  call: CallContext,
): Promise<string> {
  const forward = forwardToPool(context, MgmtMethod.POOL_RETIRE, PoolRetireReq, PoolRetireResp, { locks });
  const obstacles: string[] = [];
  for (const { uuid, label } of pools.filter(({ state }) => state === 'Ready')) {
    // Outside of the catch below: these failures send the caller to another leader.
    await context.harness.waitReadyClient();
    context.ms.requireLeader();
    const { obstacle } = await forward(PoolRetireReq.fromPartial({ ...request, id: uuid }), call).catch((error: unknown) => {
      const name = label || uuid;
      const remedy = `retry when \`dmg pool query ${name}\` succeeds`;
      return { obstacle: `pool ${name} cannot tell whether it needs rank ${request.ranks.join(',')} (${describeError(error)}): ${remedy}` };
    });
    if (obstacle !== '') obstacles.push(obstacle);
  }
  return obstacles.join('; ');
}

async function stopEngines({ hosts }: ServerContext, members: readonly Member[]): Promise<void> {
  const over = new AbortController();
  await Promise.race([hosts.onMembers('StopRanks', members, true), pause(STOP_WAIT_MS, over.signal)]).finally(() => over.abort());
}
