import { DaosError, type Uuid } from '@daos/common';
import { isServing } from '@daos/common/internal';
import type { PoolSystem } from '@daos/pool/ds';

import { CONT_TGT_DISCARD, CONT_TGT_QUIESCE } from '../../rpc.js';
import { ContTargetOp } from '../target_op.js';
import type { DiscardRequest } from './target_undos.js';

export interface ServingCheck {
  readonly pool: Uuid;
  readonly target: number;
  /** The leader's, at least. */
  readonly mapVersion: number;
}

/** The part of the system xstream in `ContUndos`. */
export function serveUndos(system: PoolSystem): void {
  const { xs, caller } = system;
  caller.handle(CONT_TGT_QUIESCE, async ({ input: { targets, ...uuids } }) => {
    await Promise.all(targets.map((target) => xs.onTarget(target, ContTargetOp.QUIESCE, uuids)));
    return { output: {} };
  });
  caller.handle(CONT_TGT_DISCARD, async ({ input: { target, ...request } }) => ({
    output: { isDone: await xs.onTarget<DiscardRequest, boolean>(target, ContTargetOp.DISCARD, request) },
  }));
  xs.operation(ContTargetOp.CHECK_SERVING, ({ pool, target, mapVersion }: ServingCheck) => {
    const map = system.storageState(pool) === undefined ? undefined : system.lookup(pool).map;
    const own = map && map.version >= mapVersion ? map.targetOf(xs.engine.rank, target) : undefined;
    if (!own || !isServing(own)) throw new DaosError('BUSY', `target ${target} may be excluded from pool ${pool}`);
  });
}
