import { setTimeout as pause } from 'node:timers/promises';

import { poolQuery, type ControlClient, type PoolInfo } from '@daos/control';

const POLL_MS = 100;
const PHASE_MS_MAX = 300_000;

/** How a pool has recovered from the loss of an engine. */
export interface RecoveryTimes {
  /** Until the pool has excluded the rank. */
  readonly detectionMs: number;
  /** Until the rebuild has begun: the pool gives the rank time to return. */
  readonly waitingMs: number;
  readonly copyingMs: number;
}

/** Calls `kill` as soon as the pool service can lose an engine, and follows the pool until its rebuild has ended. */
export async function timeRecovery(client: ControlClient, pool: string, kill: () => void, signal: AbortSignal): Promise<RecoveryTimes> {
  const until = async (what: string, isReached: (info: PoolInfo) => boolean, health = false): Promise<{ info: PoolInfo; ms: number }> => {
    const startMs = performance.now();
    for (;;) {
      const info = await poolQuery(client, pool, ['rebuild'], { health });
      const ms = performance.now() - startMs;
      if (isReached(info)) return { info, ms };
      if (ms > PHASE_MS_MAX) throw new Error(`pool ${pool} has not ${what} within ${PHASE_MS_MAX / 1000} s; use --keep and see the logs`);
      await pause(POLL_MS, undefined, { signal });
    }
  };
  const before = await until('restored the replicas of its service', ({ health }) => (health?.serviceFailures ?? 0) > 0, true);
  kill();
  const detection = await until('excluded the engine', ({ disabledTargets }) => disabledTargets > before.info.disabledTargets);
  // the end of a rebuild changes the pool map
  const isDone = ({ rebuild, version }: PoolInfo): boolean => rebuild?.state === 'done' && version > detection.info.version;
  const waiting = await until('started a rebuild', (info) => isDone(info) || (info.rebuild?.totalObjects ?? 0n) > 0n);
  const copying = await until('finished its rebuild', isDone);
  return { detectionMs: detection.ms, waitingMs: waiting.ms, copyingMs: copying.ms };
}
