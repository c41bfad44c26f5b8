import { TAG_SYSTEM, type CallOptions, type RpcCaller, type RpcDef } from '@daos/cart';
import { DaosError, type Uuid } from '@daos/common';
import { engineTooOldError } from '@daos/common/internal';
import { dcIsRankTooOld } from '@daos/pool/dc';
import type { ContainerAudit } from '@daos/pool/ds';

import {
  REBUILD_AUDIT,
  REBUILD_DISCARD,
  REBUILD_END,
  REBUILD_PREPARE,
  REBUILD_SEAL,
  REBUILD_START,
  REBUILD_START_ANNOUNCED,
  REBUILD_STATUS,
} from '../../rpc.js';
import type { RebuildEngines } from './types.js';

/** An engine answers at once, or that it is not ready; only the end of a run waits for what is being copied. */
const TIMEOUT_MS = 10_000;
const END_TIMEOUT_MS = 30_000;
/** Targets are audited, or emptied, before the reply comes. */
const DISCARD_TIMEOUT_MS = 120_000;

/** Calls the engines of a pool over the network. */
export function rebuildEngines(caller: RpcCaller, pool: Uuid): RebuildEngines {
  const call = async <Req, Rep>(rank: number, rpc: RpcDef<Req, Rep>, input: Req, options: CallOptions): Promise<Rep> =>
    (await caller.call({ rank, tag: TAG_SYSTEM }, rpc, input, { timeoutMs: TIMEOUT_MS, ...options })).output;
  return {
    prepare: async (rank, run, signal) => (await call(rank, REBUILD_PREPARE, { pool, run }, { signal })).epoch,
    start: async (rank, run, epoch, signal) => void (await call(rank, REBUILD_START, { pool, run, epoch }, { signal })),
    startAnnounced: async (rank, run, epoch, signal) => void (await call(rank, REBUILD_START_ANNOUNCED, { pool, run, epoch }, { signal })),
    seal: async (rank, run, signal) => void (await call(rank, REBUILD_SEAL, { pool, run }, { signal })),
    status: async (rank, run, signal) => {
      const { scanned, done, status, found, objects, records, bytes } = await call(rank, REBUILD_STATUS, { pool, run }, { signal });
      const counts = { found: Number(found), objects: Number(objects), records: Number(records), bytes: Number(bytes) };
      return { isScanned: scanned, isDone: done, status, ...counts };
    },
    end: async (rank, run, signal) => void (await call(rank, REBUILD_END, { pool, run }, { signal, timeoutMs: END_TIMEOUT_MS })),
  };
}

/** As `rebuildEngines`. A run does not begin with an engine that is too old: it waits as for one that is down. */
export function supportedEngines(caller: RpcCaller, pool: Uuid): RebuildEngines {
  const engines = rebuildEngines(caller, pool);
  return {
    ...engines,
    async prepare(rank, run, signal) {
      if (await dcIsRankTooOld(caller, rank, { timeoutMs: TIMEOUT_MS, signal }))
        throw new DaosError('UNREACH', engineTooOldError(`rank ${rank}`).detail);
      return engines.prepare(rank, run, signal);
    },
  };
}

/** Has a rank delete what targets hold of a pool; see `REBUILD_DISCARD`. */
export async function discardTargets(
  caller: RpcCaller,
  pool: Uuid,
  {
    rank,
    ...what
  }: { readonly rank: number; readonly targets: readonly number[]; readonly spared: readonly Uuid[]; readonly keepsReplicas: boolean },
): Promise<void> {
  await caller.call({ rank, tag: TAG_SYSTEM }, REBUILD_DISCARD, { pool, ...what }, { timeoutMs: DISCARD_TIMEOUT_MS });
}

/** See `REBUILD_AUDIT`. */
export async function auditTargets(
  caller: RpcCaller,
  pool: Uuid,
  { rank, targets }: { readonly rank: number; readonly targets: readonly number[] },
  containers: readonly ContainerAudit[],
): Promise<readonly Uuid[]> {
  const auditing = caller.call({ rank, tag: TAG_SYSTEM }, REBUILD_AUDIT, { pool, targets, containers }, { timeoutMs: DISCARD_TIMEOUT_MS });
  return (await auditing).output.intact;
}
