import { DaosError, isTransient, pause, type Epoch, type RetryClock } from '@daos/common';
import { getLogger } from '@daos/gurt';

import type { EngineStatus, RebuildCounts, RebuildEngines, RebuildRun } from './types.js';

/** Between two questions to an engine, at the most; how far it is is asked more often in a short run. */
const PAUSE_MS = 1000;
const PAUSE_MS_MIN = 50;
const PAUSE_SHARE = 0.05;
/** Before an engine that was not ready is asked again, at first: most of them only lack a map that is on its way. It doubles. */
const NOT_READY_MS = 10;
/** After so long without an answer somebody should look. */
const SILENT_MS = 30_000;
const log = getLogger('rebuild');

export interface RunParams {
  readonly name: string;
  readonly run: RebuildRun;
  /** Who takes part. The run waits for each of them, however long it is away: only another map lets it go without one. */
  readonly ranks: readonly number[];
  readonly engines: RebuildEngines;
  readonly clock: RetryClock;
  /** Ends the run with DER_CANCELED. */
  readonly signal: AbortSignal;
  /** All engines are ready, and none has begun. */
  readonly onReady?: () => Promise<void>;
  readonly onProgress: (counts: RebuildCounts) => void;
}

/**
 * Takes a run through its phases on all engines: ready, begun, done. What is written up to the latest time of any engine, when all were
 * ready, is its matter; what is written later goes to the right places by itself. Throws the first error of an engine.
 */
export async function conductRun({ onReady, ...params }: RunParams): Promise<void> {
  const { run, ranks, engines, signal, onProgress } = params;
  // one that fails ends the others
  const ended = new AbortController();
  const all = { ...params, signal: AbortSignal.any([signal, ended.signal]) };
  try {
    const epochs = await Promise.all(ranks.map((rank) => asking(all, rank, () => engines.prepare(rank, run, all.signal))));
    const epoch = epochs.reduce<Epoch>((latest, one) => (one > latest ? one : latest), 0n);
    await onReady?.();
    if (signal.aborted) throw canceled();
    await Promise.all(ranks.map((rank) => asking(all, rank, () => engines.start(rank, run, epoch, all.signal))));
    const latest = new Map<number, EngineStatus>();
    await Promise.all(
      ranks.map((rank) =>
        watch(all, rank, (status) => {
          latest.set(rank, status);
          onProgress(sum([...latest.values()]));
        }),
      ),
    );
  } catch (error) {
    ended.abort();
    throw error;
  }
}

/** Has the engines forget a run. */
export async function endRun(params: Omit<RunParams, 'onProgress' | 'onReady'>): Promise<void> {
  const { run, ranks, engines, signal } = params;
  await Promise.all(ranks.map((rank) => asking(params, rank, () => engines.end(rank, run, signal))));
}

/** Asks an engine until everything there is done. */
async function watch(params: Omit<RunParams, 'onReady'>, rank: number, report: (status: EngineStatus) => void): Promise<void> {
  const { engines, run, signal, clock } = params;
  const beganMs = clock.monotonicMs();
  for (;;) {
    const status = await asking(params, rank, () => engines.status(rank, run, signal));
    if (status.status !== 0) throw failureOf(rank, status);
    report(status);
    if (status.isDone) return;
    await pause(Math.min(PAUSE_MS, Math.max(PAUSE_MS_MIN, PAUSE_SHARE * (clock.monotonicMs() - beganMs))), signal, clock);
  }
}

type Asking = Pick<RunParams, 'name' | 'clock' | 'signal'>;

/** Repeats a call until the engine answers it. */
async function asking<T>({ name, clock, signal }: Asking, rank: number, call: () => Promise<T>): Promise<T> {
  const sinceMs = clock.monotonicMs();
  let isTold = false;
  let pauseMs = NOT_READY_MS;
  for (;;) {
    if (signal.aborted) throw canceled();
    try {
      return await call();
    } catch (error) {
      if (signal.aborted) throw canceled();
      if (!isTransient(error)) throw error;
      if (!isTold && clock.monotonicMs() - sinceMs > SILENT_MS) {
        log.warn(`${name} is waiting for rank ${rank}: ${error.message}`);
        isTold = true;
      }
    }
    await pause(pauseMs, signal, clock);
    pauseMs = Math.min(2 * pauseMs, PAUSE_MS);
  }
}

function failureOf(rank: number, { status }: EngineStatus): DaosError {
  const isFull = DaosError.fromStatus(status).der === 'NOSPACE';
  return DaosError.fromStatus(status, `rank ${rank} ${isFull ? 'has no space for' : 'cannot migrate'} its share of the data`);
}

function canceled(): DaosError {
  return new DaosError('CANCELED', 'the rebuild run was stopped');
}

function sum(statuses: readonly RebuildCounts[]): RebuildCounts {
  const total = { found: 0, objects: 0, records: 0, bytes: 0 };
  for (const { found, objects, records, bytes } of statuses) {
    total.found += found;
    total.objects += objects;
    total.records += records;
    total.bytes += bytes;
  }
  return total;
}
