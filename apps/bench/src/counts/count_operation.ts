import { join } from 'node:path';

import { sumOf } from '../measure/host_counters.js';
import { inTemporaryDirectory, withSystem } from '../measure/temporary.js';
import type { Operation, Run } from './operations.js';
import { Probes, type Stop, type Tally } from './probes.js';

/** An operation that moves more has fewer calls, so that the pool does not fill. */
const LARGE_BYTES = 1 << 18;
const LARGE_SHARE = 0.1;
/** Cold, warm, allocations, system calls. */
const PHASES = 4;
/** Heap bytes, functions and promises are counted this often, the last two in shorter phases. The least of each leaves out checkpoints. */
const REPEATS = 3;
const REPEAT_CALLS_MAX = 100;

export interface CountSettings {
  readonly dir: string;
  /** Calls of each phase that is measured. */
  readonly calls: number;
  /** Calls between the cold and the warm phase. */
  readonly warmUp: number;
  readonly copiesLibrary: string;
  readonly filesProgram: string;
  readonly hasStrace: boolean;
  readonly signal: AbortSignal;
}

/** What the client, or all engines together, do for one operation. Null where it was not counted. */
export interface SideCounts {
  readonly functions: number;
  readonly promises: number;
  readonly heap_bytes: number;
  readonly system_calls: number | null;
  readonly payload_copies: number | null;
  /** In the whole cold phase and warm-up, and in the whole warm phase. */
  readonly deoptimizations: readonly [number, number];
  /** The same by function, or by system call. */
  readonly details: Readonly<Record<'functions' | 'promises' | 'heap_bytes' | 'system_calls' | 'deoptimizations', Tally>>;
}

export interface CountRecord {
  readonly operation: string;
  readonly cold_ops_per_s: number;
  readonly warm_ops_per_s: number;
  readonly client: SideCounts;
  readonly engines: SideCounts;
}

/** Counts on a new system, so that the first calls meet code that V8 has not compiled yet. */
export function countOperation(operation: Operation, settings: CountSettings): Promise<CountRecord> {
  const share = operation.payloadBytes > LARGE_BYTES ? LARGE_SHARE : 1;
  const [calls, warmUp] = [Math.ceil(settings.calls * share), Math.ceil(settings.warmUp * share)];
  return inTemporaryDirectory(settings.dir, async (directory) => {
    const [client, engines] = ['client', 'engines'].map((role) => new Probes(join(directory, role), settings.copiesLibrary)) as [
      Probes,
      Probes,
    ];
    const options = { dir: join(directory, 'system'), engines: operation.engines, targets: 1 };
    const { prepare, use } = operation;
    const { filesProgram } = settings;
    if (prepare)
      await withSystem(options, (system) =>
        prepare({ system, directory, filesProgram }, warmUp + (PHASES + REPEATS) * calls + 2 * REPEATS * REPEAT_CALLS_MAX),
      );
    let record: CountRecord | undefined;
    await withSystem({ ...options, engineEnv: engines.env }, (system) =>
      use({ system, directory, filesProgram }, client, async (run) => {
        record = await countPhases(operation, [client, engines], run, { ...settings, calls, warmUp });
      }),
    );
    return record as CountRecord;
  });
}

async function countPhases(
  { name, payloadBytes }: Operation,
  sides: readonly Probes[],
  run: Run,
  { calls, warmUp, hasStrace, signal }: CountSettings,
): Promise<CountRecord> {
  let rate = 0;
  const phase = async (start?: (side: Probes) => Promise<Stop<Tally>>, count = calls): Promise<Tally[]> => {
    signal.throwIfAborted();
    const stops = start ? await Promise.all(sides.map(start)) : [];
    const startMs = performance.now();
    await run(count);
    rate = Math.round((1000 * count) / (performance.now() - startMs));
    return (await Promise.all(stops.map((stop) => stop()))).map((tally) => scaled(tally, 1 / count));
  };
  const leastOf = async (counter: 'calls' | 'promises' | 'heapBytes', count = Math.min(calls, REPEAT_CALLS_MAX)): Promise<Tally[]> => {
    const repeats: Tally[][] = [];
    while (repeats.length < REPEATS) repeats.push(await phase((side) => side.count(counter), count));
    return sides.map((_, i) => least(repeats.map((tallies) => tallies[i] ?? {})));
  };
  await phase();
  const coldRate = rate;
  await run(warmUp);
  const before = sides.map((side) => ({ copied: side.copiedBytes(), deoptimized: side.deoptimizations().length }));
  await phase();
  const warmRate = rate;
  const after = sides.map((side) => ({ copied: side.copiedBytes(), deoptimizations: side.deoptimizations() }));
  // Only now, because a probe's socket deoptimizes the code that serves all sockets.
  const heap = await leastOf('heapBytes', calls);
  const allocations = await phase((side) => side.count('allocations'));
  const systemCalls = hasStrace ? await phase((side) => side.countSystemCalls()) : [];
  const functions = await leastOf('calls');
  const promises = await leastOf('promises');
  const [client, engines] = after.map(({ copied, deoptimizations }, i): SideCounts => {
    const early = before[i] ?? { copied: 0, deoptimized: 0 };
    return {
      functions: totalOf(functions[i]),
      promises: totalOf(promises[i]),
      heap_bytes: totalOf(heap[i]),
      system_calls: hasStrace ? totalOf(systemCalls[i]) : null,
      payload_copies: payloadBytes > 0 ? rounded((copied - early.copied) / calls / payloadBytes) : null,
      deoptimizations: [early.deoptimized, deoptimizations.length - early.deoptimized],
      details: {
        functions: functions[i] ?? {},
        promises: promises[i] ?? {},
        heap_bytes: allocations[i] ?? {},
        system_calls: systemCalls[i] ?? {},
        deoptimizations: tallyOf(deoptimizations),
      },
    };
  }) as [SideCounts, SideCounts];
  return { operation: name, cold_ops_per_s: coldRate, warm_ops_per_s: warmRate, client, engines };
}

function scaled(tally: Tally, factor: number): Tally {
  return Object.fromEntries(Object.entries(tally).map(([name, count]) => [name, count * factor]));
}

function least([first = {}, ...others]: readonly Tally[]): Tally {
  const counts = Object.entries(first).map(([name, count]) => [name, Math.min(count, ...others.map((other) => other[name] ?? 0))] as const);
  return Object.fromEntries(counts.filter(([, count]) => count > 0));
}

function totalOf(tally: Tally = {}): number {
  return rounded(sumOf(Object.values(tally), (count) => count));
}

function tallyOf(names: readonly string[]): Tally {
  const tally: Tally = {};
  for (const name of names) tally[name] = (tally[name] ?? 0) + 1;
  return tally;
}

function rounded(value: number): number {
  return Math.round(value * 100) / 100;
}
