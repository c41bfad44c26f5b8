import type { CheckActReq, CheckGetPolicyReq, CheckQueryReq, CheckSetPolicyReq, CheckStartReq, CheckStopReq } from '@daos/proto/mgmt/check';
import type { SystemRecoverReq } from '@daos/proto/mgmt/recover';
import type { DaosResp } from '@daos/proto/mgmt/svc';

import type { ServerContext } from '../../context.js';
import { faultCheckerEnabled } from '../../faults.js';
import type { UnaryHandler } from '../../grpc/chain.js';
import type { Handlers } from '../../grpc/control_port.js';
import { isCheckerEnabled } from '../../system/check_state.js';
import { recoverSystem } from '../recover/recovery.js';
import { Checker } from './checker.js';

/** The methods of the management service that need no pool service. */
const ALLOWED_IN_CHECK_MODE: ReadonlySet<string> = new Set([
  ...['join', 'fabricSecret', 'clusterEvent', 'leaderQuery', 'getAttachInfo', 'listPools'],
  ...['systemQuery', 'systemStop', 'systemStart', 'systemExclude', 'systemGetProp'],
]);

/** The checker's methods, the recovery that is built on them, and `others`, most of which fail with fault 1103 while the checker is enabled. */
export function withChecker(context: ServerContext, others: Handlers): Handlers {
  const guarded = Object.entries(others).map(([name, handler]) => {
    if (!handler || ALLOWED_IN_CHECK_MODE.has(name)) return [name, handler] as const;
    const guard: UnaryHandler<never, unknown> = async (request, call) => {
      const state = context.ms.localDb?.state;
      if (state && isCheckerEnabled(state)) throw faultCheckerEnabled();
      return handler(request, call);
    };
    return [name, guard] as const;
  });
  return { ...Object.fromEntries(guarded), ...checkerHandlers(context, others) };
}

function checkerHandlers(context: ServerContext, others: Handlers): Handlers {
  const checker = new Checker(context);
  let tail: Promise<unknown> = Promise.resolve();
  const exclusively = <T>(run: () => T | Promise<T>): Promise<T> => {
    const turn = tail.then(run);
    tail = turn.catch(() => undefined);
    return turn;
  };
  const inTurn = async (run: () => void | Promise<void>): Promise<DaosResp> => {
    await exclusively(run);
    return { status: 0 };
  };
  return {
    systemRecover: async (request: SystemRecoverReq) => {
      const run = () => recoverSystem({ context, checker, handlers: others }, request);
      return request.dryRun ? run() : exclusively(run);
    },
    systemCheckEnable: () => inTurn(() => checker.enable()),
    systemCheckDisable: () => inTurn(() => checker.disable()),
    systemCheckStart: (request: CheckStartReq) => inTurn(() => checker.start(request)),
    systemCheckStop: (request: CheckStopReq) => inTurn(() => checker.stop(request)),
    systemCheckSetPolicy: (request: CheckSetPolicyReq) => inTurn(() => checker.setPolicy(request)),
    systemCheckRepair: (request: CheckActReq) => inTurn(() => checker.repair(request)),
    systemCheckQuery: async (request: CheckQueryReq) => checker.query(request),
    systemCheckGetPolicy: async (request: CheckGetPolicyReq) => checker.getPolicy(request),
  };
}
