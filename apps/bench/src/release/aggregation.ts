import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';

import { daosInit } from '@daos/client';
import { dfsConnect, type DfsFile } from '@daos/dfs';
import { seededRandom } from '@daos/gurt';
import { CONTAINER_LABEL, POOL_LABEL, type LocalSystem } from '@daos/local-app';
import { readAllEngines } from '@daos/metrics-app';

import { sumOf } from '../measure/host_counters.js';
import { LatencyRecorder, measure, type Measured } from '../measure/latency.js';
import { runPrograms } from '../measure/program.js';

const [BLOCK_BYTES, MIB] = [4096, 2 ** 20];
const WRITES_IN_FLIGHT = 16;
/** Aggregation leaves younger versions alone: the default of DAOS_VOS_AGG_GAP. */
const GAP_SECONDS = 20;
const SLICE_SECONDS = 0.25;
const TIMEOUT_SECONDS = 120;
const PROGRESS_METRICS = /\/vos_aggregation\/(akey_scanned|deleted_ev|merged_recs)\//;

interface AggregationPlan {
  readonly fileMib: number;
  readonly overwrites: number;
  readonly rounds: number;
  /** The reads without aggregation, and at most those beside it. */
  readonly seconds: number;
  readonly warmUp: number;
  readonly signal: AbortSignal;
}

interface Slice extends Measured {
  readonly hasAggregated: boolean;
}

/** Each round overwrites blocks of one file, and reads another: first without aggregation, and then while it works on the first file. */
export async function readBesideAggregation(system: LocalSystem, plan: AggregationPlan): Promise<Record<'alone' | 'beside', Measured>[]> {
  const { fileMib, seconds, signal } = plan;
  const setProperties = (properties: string): Promise<void> => {
    const command = system.program('dmg', 'dmg', '-o', system.controlConfig, 'pool', 'set-prop', POOL_LABEL, properties);
    return runPrograms([command], system.agentDir, { timeoutSeconds: TIMEOUT_SECONDS, signal });
  };
  await using daos = await daosInit({ agentDir: system.agentDir });
  await using connection = await dfsConnect(daos, POOL_LABEL, CONTAINER_LABEL);
  await using read = await connection.dfs.open('/read', { create: true, access: 'rw' });
  await using overwritten = await connection.dfs.open('/overwritten', { create: true, access: 'rw' });
  const [data, random] = [randomBytes(MIB), seededRandom(1)];
  const offset = (): number => Math.floor((random.next() * fileMib * MIB) / BLOCK_BYTES) * BLOCK_BYTES;
  const reader = new Reader(system, read, offset, signal);
  const rounds = [];
  for (let round = 0; round < plan.rounds; round++) {
    await setProperties('reclaim:disabled,scrub:off');
    if (round === 0) for (const file of [read, overwritten]) await measure(fileMib, WRITES_IN_FLIGHT, (i) => file.write(data, i * MIB));
    await measure(plan.overwrites, WRITES_IN_FLIGHT, () => overwritten.write(data.subarray(0, BLOCK_BYTES), offset()));
    await sleep(Math.max(0, GAP_SECONDS - plan.warmUp - seconds) * 1000, undefined, { signal });
    await reader.slices(plan.warmUp);
    const alone = await reader.withoutAggregation(seconds);
    await setProperties('reclaim:time');
    rounds.push({ alone, beside: await reader.besideAggregation(seconds) });
  }
  return rounds;
}

/** Reads one block at a time, in slices between which the engine's metrics show whether aggregation has advanced. */
class Reader {
  private readonly buffer = Buffer.alloc(BLOCK_BYTES);
  private progress = 0;

  constructor(
    private readonly system: LocalSystem,
    private readonly file: DfsFile,
    private readonly offset: () => number,
    private readonly signal: AbortSignal,
  ) {}

  /** A pass of the previous round may still be running. */
  async withoutAggregation(seconds: number): Promise<Measured> {
    return joined(await this.repeatUntil(false, seconds));
  }

  /** Only the time from the first progress to the last counts, so that a short pass is not diluted by undisturbed reads. */
  async besideAggregation(seconds: number): Promise<Measured> {
    const slices = [...(await this.repeatUntil(true, SLICE_SECONDS)), ...(await this.slices(seconds - SLICE_SECONDS))];
    return joined(slices.slice(0, slices.findLastIndex(({ hasAggregated }) => hasAggregated) + 1));
  }

  async slices(seconds: number): Promise<Slice[]> {
    const slices: Slice[] = [];
    while (slices.length * SLICE_SECONDS < seconds) {
      this.signal.throwIfAborted();
      const measured = await measure(1, 1, () => this.file.read(this.buffer, this.offset()), { secondsMin: SLICE_SECONDS });
      const metrics = await readAllEngines(this.system.agentDir, 'pool');
      const progress = sumOf(metrics, ({ path, value }) => (PROGRESS_METRICS.test(path) ? value : 0));
      slices.push({ ...measured, hasAggregated: progress > this.progress });
      this.progress = progress;
    }
    return slices;
  }

  private async repeatUntil(isAggregating: boolean, seconds: number): Promise<Slice[]> {
    for (let waited = 0; waited < TIMEOUT_SECONDS; waited += seconds) {
      const slices = await this.slices(seconds);
      if (slices.some(({ hasAggregated }) => hasAggregated) === isAggregating) return slices;
    }
    throw new Error(`aggregation did not ${isAggregating ? 'start' : 'end'} within ${TIMEOUT_SECONDS} s`);
  }
}

function joined(slices: readonly Measured[]): Measured {
  const latency = new LatencyRecorder();
  for (const slice of slices) latency.addAll(slice.latency);
  return { operations: sumOf(slices, ({ operations }) => operations), seconds: sumOf(slices, ({ seconds }) => seconds), latency };
}
