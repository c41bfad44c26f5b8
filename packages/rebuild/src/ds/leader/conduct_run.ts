import { DaosError, isTransient, pause, type Epoch, type RetryClock } from '@daos/common';
import { assert, getLogger } from '@daos/gurt';

import { RebuildOp } from '../../rpc.js';
import { RunTally } from './run_tally.js';
import type { EngineStatus, RebuildCounts, RebuildEngines, RebuildRun } from './types.js';

/** Between two questions to an engine, at the most; how far it is is asked more often in a short run. */
const PAUSE_MS = 1000;
const PAUSE_MS_MIN = 50;
const PAUSE_SHARE = 0.05;
/** Before an engine that was not ready is asked again, at first: most of them only lack a map that is on its way. It doubles. */
const NOT_READY_MS = 10;
/** After so long without an answer somebody should look. */
const SILENT_MS = 30_000;
/** An engine ends a run that is not polled for five minutes. */
const KEEP_ALIVE_MS = 60_000;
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
  /** All engines are ready, and none has begun. The run's epoch is not below the result. */
  readonly onReady?: () => Promise<Epoch | undefined>;
  readonly onProgress: (counts: RebuildCounts) => void;
}

/**
 * Takes a run through its phases on all engines: ready, begun, done. What is written up to the latest time of any engine, when all were
 * ready, is its matter; what is written later goes to the right places by itself. Throws the first error of an engine.
 */
export async function conductRun({ onReady, onProgress, ...params }: RunParams): Promise<void> {
  const { run, ranks, engines } = params;
  await withMembers(params, async (members) => {
    const epochs = await callEach(members, ({ rank, signal }) => engines.prepare(rank, run, signal));
    const least = (await onReady?.()) ?? 0n;
    const epoch = epochs.reduce<Epoch>((latest, one) => (one > latest ? one : latest), least);
    const needsSeal = run.op === RebuildOp.REBUILD;
    await callEach(members, ({ rank, signal }) => engines[needsSeal ? 'startAnnounced' : 'start'](rank, run, epoch, signal));
    const tally = new RunTally(ranks.length);
    await Promise.all(
      members.map(async (member) => {
        await watch(member, { tally, needsSeal, onProgress });
        void keepAlive(member);
      }),
    );
    assert(tally.isDone, 'a run ends only when every engine has completed it');
  });
}

/** Has the engines forget a run. */
export async function endRun(params: CommonParams): Promise<void> {
  const { run, engines } = params;
  await withMembers(params, (members) => callEach(members, ({ rank, signal }) => engines.end(rank, run, signal)));
}

type CommonParams = Omit<RunParams, 'onProgress' | 'onReady'>;

/** One engine in a run. */
interface Member extends Omit<CommonParams, 'ranks'> {
  readonly rank: number;
}

/**
 * Cancels the calls to all engines when `work` settles. Each engine has its own signal, because adding a listener to a shared one takes
 * time proportional to the listeners that it has.
 */
async function withMembers(params: CommonParams, work: (members: readonly Member[]) => Promise<unknown>): Promise<void> {
  const { ranks, signal } = params;
  if (signal.aborted) throw canceled();
  const controllers = ranks.map((rank) => ({ rank, controller: new AbortController() }));
  const cancel = (): void => controllers.forEach(({ controller }) => controller.abort());
  signal.addEventListener('abort', cancel);
  try {
    await work(controllers.map(({ rank, controller }) => ({ ...params, rank, signal: controller.signal })));
  } finally {
    signal.removeEventListener('abort', cancel);
    cancel();
  }
}

function callEach<T>(members: readonly Member[], call: (member: Member) => Promise<T>): Promise<T[]> {
  return Promise.all(members.map((member) => asking(member, () => call(member))));
}

interface Watching extends Pick<RunParams, 'onProgress'> {
  readonly tally: RunTally;
  readonly needsSeal: boolean;
}

/** Polls an engine until it is done, and seals its sources as soon as all engines have scanned. */
async function watch(member: Member, { tally, needsSeal, onProgress }: Watching): Promise<void> {
  const { engines, rank, run, signal, clock } = member;
  const beganMs = clock.monotonicMs();
  for (let isSealed = !needsSeal; ;) {
    const status = await asking(member, () => engines.status(rank, run, signal));
    if (status.status !== 0) throw failureOf(rank, status);
    tally.report(rank, status);
    onProgress(tally.counts);
    if (status.isDone) return;
    if (!isSealed && tally.isScanned) {
      await asking(member, () => engines.seal(rank, run, signal));
      isSealed = true;
    } else {
      await pause(Math.min(PAUSE_MS, Math.max(PAUSE_MS_MIN, PAUSE_SHARE * (clock.monotonicMs() - beganMs))), signal, clock);
    }
  }
}

/** An engine that is done must stay in the run while others read from it. If it fails, those that need it report that. */
async function keepAlive({ name, engines, rank, run, signal, clock }: Member): Promise<void> {
  for (;;) {
    await pause(KEEP_ALIVE_MS, signal, clock);
    if (signal.aborted) return;
    await engines.status(rank, run, signal).catch((error: unknown) => log.debug(`${name}: cannot poll rank ${rank}: ${String(error)}`));
  }
}

/** Repeats a call until the engine answers it. */
async function asking<T>({ name, rank, clock, signal }: Member, call: () => Promise<T>): Promise<T> {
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
