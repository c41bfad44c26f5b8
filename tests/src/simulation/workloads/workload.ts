import type { Container, OpOptions, Pool } from '@daos/client';
import type { Random } from '@daos/gurt';
import type { SimThread, Simulation } from '@daos/simulation';

import type { Operation } from '../../history.js';

/** A client that has connected. */
export interface Client {
  readonly name: string;
  readonly thread: SimThread;
  readonly random: Random;
  readonly pool: Pool;
  /** Opens a handle of its own. */
  open(label: string): Promise<Container>;
  /** Options for a call: often a timeout that is shorter than a fault, so that writes fail and later ones follow. */
  options(): OpOptions;
}

/** For a loop that has to keep trying during a fault. */
export const BRIEF: OpOptions = { timeoutMs: 1500 };

/** One operation. It throws the system's error, or an `InvariantError` for a wrong result. */
export type Step = () => Promise<void>;

/** Operations with the model that checks them. The model outlives the clients. */
export interface Workload {
  /** The first client's call comes before all others. Each step is repeated in a loop of its own. */
  start(client: Client): Promise<Step[]>;
  /** Checks the history and the final state, when the system is healthy and all steps have ended. */
  finish(client: Client): Promise<void>;
}

/** Adds a call to a history, with the value that `run` returns, or with its error. */
export async function recorded(
  simulation: Simulation<never>,
  history: Operation[],
  call: Pick<Operation, 'kind' | 'client' | 'key' | 'value'>,
  run: () => Promise<number>,
): Promise<void> {
  const startMs = simulation.nowMs;
  try {
    history.push({ ...call, value: await run(), startMs, endMs: simulation.nowMs });
  } catch (error) {
    history.push({ ...call, startMs, endMs: simulation.nowMs, error: String(error) });
    throw error;
  }
}

export function pick<T>(random: Random, choices: readonly T[]): T {
  return choices[random.below(choices.length)] as T;
}

/** Bytes that show a number throughout, so that a mixture of two values is noticed. */
export function stamp(value: number, bytes: number): Buffer {
  return Buffer.from(new Uint32Array(bytes / 4).fill(value).buffer);
}

/** The number of a `stamp`; 0 for no bytes, and -1 for other bytes. */
export function stampOf(bytes: Uint8Array | undefined): number {
  if (!bytes?.length) return 0;
  const value = Buffer.from(bytes.subarray(0, 4)).readUInt32LE();
  return stamp(value, bytes.length).equals(bytes) ? value : -1;
}
