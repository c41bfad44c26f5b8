import { describeError } from '@daos/control';
import { SystemReplaceReq_Action as Action, SystemReplaceResp, type SystemReplaceReq } from '@daos/proto/mgmt/replace';

import type { ServerContext } from '../../context.js';
import { faultInvalidRanks } from '../../faults.js';
import type { CallContext, UnaryHandler } from '../../grpc/chain.js';
import { isAvailable } from '../../system/member.js';
import { lastSuccession, runningSuccession, storeSuccession, type Succession } from '../../system/succession.js';
import type { SystemState } from '../../system/system_state.js';
import { PoolSteps, nameOf } from './pool_steps.js';
import type { Replacer } from './replacer.js';

/** `dmg system replace`. A refusal changes nothing. */
export function replaceRank(context: ServerContext, replacer: Replacer): UnaryHandler<SystemReplaceReq, SystemReplaceResp> {
  return async (request, call) => {
    if (request.action === Action.START) await replacer.inTurn(() => start(context, replacer, request, call));
    else if (request.action === Action.CANCEL) await replacer.inTurn(() => cancel(context, replacer, call));
    const last = lastSuccession(context.ms.requireLeader().state);
    if (!last) return SystemReplaceResp.fromPartial({ state: 'none' });
    const { detail, isBlocked } = replacer.progress;
    const outcome = last.result ? { state: 'done', ...last.result } : { state: isBlocked ? 'blocked' : 'running', detail };
    return SystemReplaceResp.fromPartial({ ranks: last.ranks, successor: last.successor, ...outcome });
  };
}

async function start(context: ServerContext, replacer: Replacer, request: SystemReplaceReq, call: CallContext): Promise<void> {
  const db = context.ms.requireLeader();
  const succession = planned(db.state, request);
  if (succession.result) return;
  if (runningSuccession(db.state)?.successor !== succession.successor) {
    const steps = new PoolSteps(context, replacer.locks, succession, call);
    const replies = await Promise.all(
      steps.pools.map(async (pool) => {
        const reply = await steps.ask(pool, 'query').catch((cause: unknown) => {
          context.ms.requireLeader();
          throw new Error(`pool ${nameOf(pool)} does not respond (${describeError(cause)}): retry when dmg pool query succeeds`, { cause });
        });
        if (reply.state === 'refused') throw new Error(reply.detail);
        return reply.state === 'absent' ? [] : pool;
      }),
    );
    await steps.checkRoom(replies.flat());
  }
  await db.commit((state) => storeSuccession(planned(state, request)));
  context.log.notice(`rank ${succession.successor} is replacing rank ${succession.ranks.join(',')}`);
  replacer.start();
}

/** The record that a request leads to. Repeating a request changes only its options. */
export function planned(state: SystemState, { rank, successor, force, overcommit }: SystemReplaceReq): Succession {
  const last = lastSuccession(state);
  if (last?.successor === successor && last.ranks.includes(rank))
    return { ...last, force: force || last.force, overcommit: overcommit || last.overcommit };
  if (rank === successor) throw new Error(`rank ${rank} cannot replace itself: format a new rank, and name that`);
  const running = last?.result ? undefined : last;
  const earlier = running && state.memberByRank(running.successor);
  const ranks = running ? [...running.ranks, running.successor] : [rank];
  if (running && (!ranks.includes(rank) || (earlier && isAvailable(earlier))))
    throw new Error(
      `rank ${running.successor} is still replacing rank ${running.ranks[0]}: wait for that, or use dmg system replace --cancel`,
    );
  const member = state.memberByRank(successor);
  if (!running && !state.memberByRank(rank)) throw faultInvalidRanks(String(rank));
  if (!member) throw faultInvalidRanks(String(successor));
  if (!isAvailable(member)) throw new Error(`rank ${successor} is ${member.state}: it must be running before it can replace another`);
  if (ranks.includes(successor)) throw new Error(`rank ${successor} is being replaced itself: format a new rank, and name that`);
  const pool = state.pools.find((one) => one.ranks.includes(successor) && one.state === 'Creating');
  if (pool) throw new Error(`pool ${nameOf(pool)} is being created on rank ${successor}: choose a rank without pools`);
  return { ranks, successor, force, overcommit };
}

async function cancel(context: ServerContext, replacer: Replacer, call: CallContext): Promise<void> {
  const db = context.ms.requireLeader();
  const succession = runningSuccession(db.state);
  if (!succession) throw new Error('no rank is being replaced');
  const steps = new PoolSteps(context, replacer.locks, succession, call);
  // A pool can finish at any moment. Those that were reverted by then begin again.
  for (const action of ['query', 'revert'] as const) {
    for (const pool of steps.pools) {
      if ((await steps.ask(pool, action)).state !== 'placed') continue;
      throw new Error(
        `rank ${succession.successor} already serves pool ${nameOf(pool)}: let the replacement finish, and replace that rank in turn`,
      );
    }
  }
  await db.commit(() => storeSuccession(undefined));
  context.log.notice(`the replacement of rank ${succession.ranks[0]} was cancelled`);
}
