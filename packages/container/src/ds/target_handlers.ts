import type { RpcDef } from '@daos/cart';
import { DaosError, UUID_NIL, type Uuid } from '@daos/common';
import { failPoint } from '@daos/engine';
import { FailId } from '@daos/gurt';
import { dcRsvcCall, type DcOptions } from '@daos/pool/dc';
import { checkServer, servePoolRpc, type PoolSystem } from '@daos/pool/ds';

import {
  CONT_HDL_FETCH,
  CONT_HEALTH_FETCH,
  CONT_HISTORY_FETCH,
  CONT_PLACEMENT_FETCH,
  CONT_REPORT_LOSS,
  CONT_REPORT_TOLERANCE,
  CONT_REWRITE_FETCH,
  CONT_SPACE_FETCH,
  CONT_SPACE_LIST,
  CONT_TGT_CLOSE,
  CONT_TGT_OPEN,
  CONT_TGT_REMOVE,
  CONT_TGT_REWRITE,
  CONT_TGT_SNAPSHOT_DELETED,
  CONT_TGT_SNAPSHOT_NOTIFY,
  CONT_TGT_SPACE,
  CONT_TGT_STATUS,
} from '../rpc.js';
import type { ContHistory } from './aggregate/host.js';
import type { ContGrant } from './cont_service.js';
import type { FindContService } from './handlers.js';
import { contHistory } from './ops/history.js';
import { contGrant } from './ops/open.js';
import { contPlacement, type ContPlacement } from './ops/placement.js';
import { sumReports, type QuotaState, type UsageReport, type UsageRequest } from './quota/reports.js';
import { findHandle } from './records.js';
import type { ContHealth } from './redundancy.js';
import { rewriteOf, type Rewrite } from './snapshot/rewrite.js';
import type { HandleUuid } from './target.js';
import { ContTargetOp, type ContUuids } from './target_op.js';
import type { ReportedTolerance } from './tolerance.js';
import { serveUndos } from './undo/serve.js';

/** How long a target's question to the leader may take. */
const FETCH_TIMEOUT_MS = 20_000;

/** An engine that stops waits for the work of its targets, and the leader may have stopped before it. */
function fetchOptions({ stopping }: PoolSystem): DcOptions {
  return { timeoutMs: FETCH_TIMEOUT_MS, signal: stopping.signal };
}

/** Registers what goes on between the leader and the targets of all engines. */
export function serveContainerTargets(system: PoolSystem, of: FindContService): void {
  serveNotices(system);
  serveHandleFetch(system, of);
  serveAggregation(system, of);
  servePlacement(system, of);
  serveHealth(system, of);
  serveQuotas(system, of);
  serveRewrite(system, of);
  serveUndos(system);
}

/** What the leader tells every engine goes on to all of its targets. */
function serveNotices(system: PoolSystem): void {
  const { xs, caller } = system;
  const relay = <Req extends { pool: Uuid }>(rpc: RpcDef<Req, object>, operation: string, check?: (input: Req) => void): void => {
    caller.handle(rpc, async (request) => {
      checkServer(rpc.name, request);
      check?.(request.input);
      await xs.onTargets(operation, request.input, system.targetsOf(request.input.pool));
      return { output: {} };
    });
  };
  relay(CONT_TGT_OPEN, ContTargetOp.GRANT, ({ container }) => failPoint(FailId.CONT_OPEN_FAIL, 'IO', `opening container ${container}`));
  relay(CONT_TGT_CLOSE, ContTargetOp.REVOKE);
  relay(CONT_TGT_STATUS, ContTargetOp.STATUS);
  relay(CONT_TGT_REWRITE, ContTargetOp.REWRITE_CHANGING);
  relay(CONT_TGT_SNAPSHOT_NOTIFY, ContTargetOp.SNAPSHOT_TAKEN);
  relay(CONT_TGT_SNAPSHOT_DELETED, ContTargetOp.SNAPSHOT_DELETED);
  caller.handle(CONT_TGT_REMOVE, async (request) => {
    checkServer(CONT_TGT_REMOVE.name, request);
    const targets = system.targetsOf(request.input.pool);
    await xs.onTargets(ContTargetOp.DESTROY, request.input, targets);
    return { output: { isPartial: targets.length < xs.engine.targetCount } };
  });
}

/** A target that does not know a handle has its leader asked. */
function serveHandleFetch(system: PoolSystem, of: FindContService): void {
  servePoolRpc(
    system,
    CONT_HDL_FETCH,
    async (context) => {
      const {
        service,
        body: { contHandle },
      } = context;
      const containers = of(context);
      return {
        body: await service.read((tx) => {
          const record = findHandle(tx, contHandle);
          if (!record) throw new DaosError('NO_HDL', `container handle ${contHandle} is not known: it was closed or evicted`);
          return contGrant(containers, tx, contHandle, record);
        }),
      };
    },
    { serverOnly: true },
  );
  system.xs.operation(ContTargetOp.FETCH, async ({ pool, handle }: HandleUuid): Promise<ContGrant> => {
    const peer = system.peer(pool);
    return (await dcRsvcCall(peer, CONT_HDL_FETCH, UUID_NIL, { contHandle: handle }, fetchOptions(system))).body;
  });
}

/** What targets ask and are told for aggregation. */
function serveAggregation(system: PoolSystem, of: FindContService): void {
  const { xs } = system;
  servePoolRpc(system, CONT_HISTORY_FETCH, async (context) => ({ body: await contHistory(of(context), context.body.container) }), {
    serverOnly: true,
  });
  // targets of one engine often ask at the same time
  const asking = new Map<string, Promise<ContHistory>>();
  xs.operation(ContTargetOp.HISTORY, ({ pool, container }: ContUuids): Promise<ContHistory> => {
    // The targets of a pool start first. To them, DER_NONEXIST would say that the container is being destroyed.
    if (system.storageState(pool) === undefined) throw new DaosError('BUSY', `pool ${pool} is starting or stopping on this rank`);
    const key = `${pool}/${container}`;
    let answer = asking.get(key);
    if (!answer) {
      answer = dcRsvcCall(system.peer(pool), CONT_HISTORY_FETCH, UUID_NIL, { container }, fetchOptions(system))
        .then(({ body, mapVersion }) => ({ ...body, mapVersion }))
        .finally(() => asking.delete(key));
      asking.set(key, answer);
    }
    return answer;
  });
}

/** What targets ask before they move objects of a container. DER_NONEXIST when it is gone, or going. */
function servePlacement(system: PoolSystem, of: FindContService): void {
  servePoolRpc(system, CONT_PLACEMENT_FETCH, async (context) => ({ body: await contPlacement(of(context), context.body.container) }), {
    serverOnly: true,
  });
  system.xs.operation(ContTargetOp.PLACEMENT, async ({ pool, container }: ContUuids): Promise<ContPlacement> => {
    return (await dcRsvcCall(system.peer(pool), CONT_PLACEMENT_FETCH, UUID_NIL, { container }, fetchOptions(system))).body;
  });
}

/** Targets query a container's health after each change of the pool map, and report objects that a rebuild cannot restore. */
function serveHealth(system: PoolSystem, of: FindContService): void {
  const serverOnly = { serverOnly: true };
  servePoolRpc(system, CONT_HEALTH_FETCH, async (context) => ({ body: await of(context).health(context.body.container) }), serverOnly);
  system.xs.operation(ContTargetOp.HEALTH, async ({ pool, container }: ContUuids): Promise<ContHealth> => {
    return (await dcRsvcCall(system.peer(pool), CONT_HEALTH_FETCH, UUID_NIL, { container }, fetchOptions(system))).body;
  });
  servePoolRpc(
    system,
    CONT_REPORT_LOSS,
    async (context) => {
      await of(context).objectLost(context.body.container);
      return { body: {} };
    },
    serverOnly,
  );
  system.xs.operation(ContTargetOp.REPORT_LOSS, async ({ pool, container }: ContUuids): Promise<void> => {
    await dcRsvcCall(system.peer(pool), CONT_REPORT_LOSS, UUID_NIL, { container }, fetchOptions(system));
  });
  servePoolRpc(
    system,
    CONT_REPORT_TOLERANCE,
    async (context) => {
      const { container, ...report } = context.body;
      await of(context).toleranceReported(container, report);
      return { body: {} };
    },
    serverOnly,
  );
  system.xs.operation(ContTargetOp.REPORT_TOLERANCE, async ({ pool, ...body }: ContUuids & ReportedTolerance): Promise<void> => {
    await dcRsvcCall(system.peer(pool), CONT_REPORT_TOLERANCE, UUID_NIL, body, fetchOptions(system));
  });
}

/** Targets renew their allowances, for which the leader collects the use from all engines. */
function serveQuotas(system: PoolSystem, of: FindContService): void {
  const { xs, caller } = system;
  const serverOnly = { serverOnly: true };
  const report = async (request: UsageRequest): Promise<UsageReport[]> =>
    sumReports(
      await xs.onTargets<UsageRequest, UsageReport[]>(ContTargetOp.USAGE, request, system.targetsOf(request.pool)),
      request.containers.length,
    );
  caller.handle(CONT_TGT_SPACE, async (request) => {
    checkServer(CONT_TGT_SPACE.name, request);
    return { output: { usages: await report(request.input) } };
  });
  servePoolRpc(system, CONT_SPACE_LIST, async (context) => ({ body: { containers: await of(context).quotas.list() } }), serverOnly);
  servePoolRpc(
    system,
    CONT_SPACE_FETCH,
    async (context) => ({ body: await of(context).quotas.decide(context.body.container) }),
    serverOnly,
  );
  xs.operation(ContTargetOp.QUOTA, async ({ pool, container }: ContUuids): Promise<QuotaState> => {
    return (await dcRsvcCall(system.peer(pool), CONT_SPACE_FETCH, UUID_NIL, { container }, fetchOptions(system))).body;
  });
}

function serveRewrite(system: PoolSystem, of: FindContService): void {
  servePoolRpc(
    system,
    CONT_REWRITE_FETCH,
    (context) =>
      of(context).rewriteGate.query((tx) => {
        of(context).checkExists(tx, context.body.container);
        return { body: { rewrite: rewriteOf(tx, context.body.container) } };
      }),
    { serverOnly: true },
  );
  system.xs.operation(ContTargetOp.REWRITE, async ({ pool, container }: ContUuids): Promise<Rewrite | undefined> => {
    return (await dcRsvcCall(system.peer(pool), CONT_REWRITE_FETCH, UUID_NIL, { container }, fetchOptions(system))).body.rewrite;
  });
}
