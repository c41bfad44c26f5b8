import { measure } from '../measure/latency.js';
import { terminalTable } from '../measure/table.js';
import { meanCallUs } from './call_meter.js';
import { EngineStagesMeter } from './engine_stages.js';

/** What is broken down: operations by number. */
export interface BreakdownWork {
  readonly name: string;
  readonly op: 'update' | 'fetch';
  readonly run: (i: number) => Promise<unknown>;
}

/** How the operations run, in this order. */
export interface BreakdownPhase {
  readonly name: string;
  readonly operations: number;
  readonly inFlight: number;
  /** It only makes what follows warm. */
  readonly isHidden?: boolean;
}

/** Mean microseconds of each part of the way, by work and phase. */
export interface BreakdownColumn {
  readonly work: string;
  readonly phase: string;
  readonly parts: Readonly<Record<string, number>>;
}

export const WHOLE = 'whole operation';

/** The first operations of this process are those of new programs, which the runtime has not optimised yet. */
export function phasesOf(credits: number): BreakdownPhase[] {
  return [
    { name: 'new process, 1 in flight', operations: 1000, inFlight: 1 },
    { name: 'warm-up', operations: 10_000, inFlight: Math.max(credits, 16), isHidden: true },
    { name: 'warm, 1 in flight', operations: 2000, inFlight: 1 },
    ...(credits > 1 ? [{ name: `warm, ${credits} in flight`, operations: 20_000, inFlight: credits }] : []),
  ];
}

/** Runs all work in all phases. `socketDir` has the sockets of the engines, which must be on this host. */
export async function breakDown(
  socketDir: string,
  works: readonly BreakdownWork[],
  phases: readonly BreakdownPhase[],
): Promise<BreakdownColumn[]> {
  const columns: BreakdownColumn[] = [];
  for (const { name, operations, inFlight, isHidden } of phases) {
    for (const { name: work, op, run } of works) {
      const meter = await EngineStagesMeter.start(socketDir, op);
      const { result, callUs } = await meanCallUs(() => measure(operations, inFlight, run));
      const engine = await meter.end();
      if (isHidden) continue;
      const wholeUs = (1e6 * result.seconds * inFlight) / result.operations;
      columns.push({
        work,
        phase: name,
        parts: {
          [WHOLE]: wholeUs,
          'client library': wholeUs - callUs,
          'network, both ways': callUs - engine.handler,
          'engine, outside of the store': engine.handler - engine.store,
          [op === 'update' ? 'store, until durable' : 'store']: engine.store,
          '  one write of the log': engine.log,
          '  the data file': engine.dataFile,
        },
      });
    }
  }
  return columns;
}

export function breakdownTable(columns: readonly BreakdownColumn[]): string {
  const parts = [...new Set(columns.flatMap((column) => Object.keys(column.parts)))];
  const table = terminalTable(['mean us', ...columns.map(({ work, phase }) => `${work}\n${phase.replace(', ', '\n')}`)]);
  const shown = (us: number | undefined): string => (us === undefined || us === 0 ? '' : us.toFixed(us < 10 ? 1 : 0));
  for (const part of parts) table.push([part, ...columns.map((column) => shown(column.parts[part]))]);
  return table.toString();
}

export function breakdownJson({ work, phase, parts }: BreakdownColumn): string {
  const rounded = Object.entries(parts).map(([part, us]) => [part.trim(), Math.round(us * 10) / 10] as const);
  return JSON.stringify({ name: `${work}, ${phase}`, mean_us: Object.fromEntries(rounded) });
}
