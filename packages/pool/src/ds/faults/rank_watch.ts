import { TAG_SYSTEM } from '@daos/cart';
import { type Uuid } from '@daos/common';
import { RasId, RasSeverity, RasType, raiseRas } from '@daos/engine';
import { systemClock, type Clock } from '@daos/gurt';

import { POOL_DISCARDED, POOL_PROBE, type RankProbe } from '../../lease_rpc.js';
import { POOL_RESTORE_SURVEY } from '../../restore_rpc.js';
import type { Holder } from '../lease/grantor.js';
import { processClockMs } from '../lease/terms.js';
import type { PoolSystem } from '../system.js';
import { faultyDevicesOf, type FaultyDevice } from './faulty_devices.js';
import { PROBE_TIMEOUT_MS, type ProbeFailure } from './peer_watch.js';

/** What the leader of a pool can learn about its ranks. */
export interface RankWatch {
  readonly clock: Pick<Clock, 'monotonicMs' | 'setTimer'>;
  /** Since when this engine has listened to renewals. */
  readonly startedMs: number;
  readonly holders: ReadonlyMap<number, Readonly<Holder>>;
  /** Tries all ports of a rank from here. */
  ping(rank: number): Promise<ProbeFailure | undefined>;
  /** See `POOL_PROBE`. */
  probe(rank: number, peers: readonly number[]): Promise<RankProbe>;
  /** See `faultyDevicesOf`. */
  faultyDevices(ranks: readonly number[], options?: { readonly skipsSilent?: boolean }): Promise<FaultyDevice[]>;
  /** See `Divergence`. */
  isDiverged(rank: number): Promise<boolean>;
  discarded(rank: number): Promise<void>;
  /** Raises an event. */
  tell(text: string, isResolved: boolean): void;
}

const DISCARDED_TIMEOUT_MS = 10_000;

export function rankWatchOf(system: PoolSystem, pool: Uuid): RankWatch {
  const { caller, xs } = system;
  const { grantor, startedMs } = system.lookup(pool).lease;
  return {
    clock: { monotonicMs: processClockMs, setTimer: (delayMs, run) => systemClock.setTimer(delayMs, run) },
    startedMs,
    holders: grantor.holders,
    ping: (rank) => system.peers.probe(rank),
    async probe(rank, peers) {
      const timeoutMs = PROBE_TIMEOUT_MS * (peers.length > 0 ? 2 : 1);
      return (await caller.call({ rank, tag: TAG_SYSTEM }, POOL_PROBE, { pool, peers }, { timeoutMs })).output;
    },
    faultyDevices: (ranks, options) => faultyDevicesOf(system, ranks, options),
    isDiverged: (rank) => isDiverged(system, pool, rank),
    async discarded(rank) {
      await caller.call({ rank, tag: TAG_SYSTEM }, POOL_DISCARDED, { pool }, { timeoutMs: DISCARDED_TIMEOUT_MS });
    },
    tell(msg, isResolved) {
      const id = isResolved ? RasId.POOL_FAULT_CLEARED : RasId.POOL_FAULT_DETECTED;
      raiseRas(xs, { id, type: RasType.INFO, severity: isResolved ? RasSeverity.NOTICE : RasSeverity.WARNING, msg, poolUuid: pool });
    },
  };
}

async function isDiverged(system: PoolSystem, pool: Uuid, rank: number): Promise<boolean> {
  const input = { pool, mapVersion: system.lookup(pool).lease.mapVersion, witnessed: 0n, fences: false };
  const asking = system.caller.call({ rank, tag: TAG_SYSTEM }, POOL_RESTORE_SURVEY, input, { timeoutMs: PROBE_TIMEOUT_MS });
  return (await asking).output.isDiverged;
}
